package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// Service describes a handler process and the entity kinds that it serves.
type Service struct {
	// Name is the name of the service, which all of its processes share. It has 1 to 128 bytes of [a-z0-9._-]. Each
	// kind is served by only one service.
	Name string
	// Build is the program's version, for display.
	Build string
	// Process identifies this process within the service. By default, the server assigns a name.
	Process string
	// Kinds lists the entity kinds to serve.
	Kinds []Kind
	// Credit is the maximum number of commands in flight to this process from one node. The default is 1,024.
	Credit int
	// CacheBytes limits the estimated size of the states kept in memory. Evicted states are reloaded on demand. The
	// default is 256 MiB.
	CacheBytes int64
	// Workers is the number of commands that are decided concurrently. The default is 1. A slow command never blocks
	// the others: after 50 ms without progress, an additional worker takes them over.
	Workers int
	// DrainTimeout is how long Serve may continue after its context is done, to finish the commands in progress and let
	// its entities move to other processes. The default is 10 seconds.
	DrainTimeout time.Duration
	// Logger receives panics, faults, warnings about this build and reconnects. By default, only those warnings are
	// logged, to [slog.Default]: that a value changes, that snapshots are not stored, or that a command of pending
	// timers or actions is missing.
	Logger *slog.Logger
	// OnAttach is called with the node's ID each time a server accepts the handler, but not for the further
	// nodes to which that server invites it.
	OnAttach func(node string)
	// Strict has the effect of [Entity.Strict] on all kinds.
	Strict bool

	started bool // set by Start
}

// Defaults of a Service.
const (
	defaultCredit       = 1024
	defaultCacheBytes   = 256 << 20
	defaultDrainTimeout = 10 * time.Second
)

func (s Service) withDefaults() Service {
	if s.Credit <= 0 {
		s.Credit = defaultCredit
	}
	if s.CacheBytes <= 0 {
		s.CacheBytes = defaultCacheBytes
	}
	if s.Workers <= 0 {
		s.Workers = 1
	}
	if s.DrainTimeout <= 0 {
		s.DrainTimeout = defaultDrainTimeout
	}
	if s.Logger == nil {
		s.Logger = unsetLogger
	}
	return s
}

// unsetLogger is the Logger of a Service or Client that has none.
var unsetLogger = slog.New(slog.DiscardHandler)

// warningLogger returns the logger for warnings about a build, given the Logger of its Service. They are never discarded
// by default, because the problems have no other symptom until much later.
func warningLogger(l *slog.Logger) *slog.Logger {
	if l == nil || l == unsetLogger {
		return slog.Default()
	}
	return l
}

// protocolVersion is the version of the gesta.v1.Runtime protocol.
const protocolVersion = 1

// maxTypedHelloBytes is the size above which a handler omits its types, so that they cannot keep it from attaching.
// A started build always sends them.
const maxTypedHelloBytes = 1 << 20

// hello returns the first message of an attachment.
func (s *Service) hello() (*gestav1.Hello, error) {
	h, err := s.declare()
	if err != nil {
		return nil, err
	}
	for _, k := range s.Kinds {
		if _, unlisted := k.commandFields(); len(unlisted) > 0 {
			warningLogger(s.Logger).Warn("cannot list the fields of commands, so a deployment can drop one unnoticed; "+
				"use structs without their own UnmarshalJSON", "kind", k.kindName(), "commands", unlisted)
		}
	}
	h.Started = s.started
	if !s.started && proto.Size(h) > maxTypedHelloBytes {
		removeSchemas(h.GetKinds())
	}
	return h, nil
}

func removeSchemas(kinds []*gestav1.EntityKind) {
	for _, k := range kinds {
		k.State.Schema = ""
		for _, c := range k.GetCommands() {
			c.Schema = ""
		}
		for _, e := range k.GetEvents() {
			e.Schemas = nil
		}
	}
}

// declare describes the service and its kinds.
func (s *Service) declare() (*gestav1.Hello, error) {
	h := &gestav1.Hello{Service: s.Name, Build: s.Build, Process: s.Process, Protocol: protocolVersion, Credit: uint32(s.Credit)}
	for _, k := range s.Kinds {
		described, err := k.describe()
		if err != nil {
			return nil, err
		}
		described.Strict = described.Strict || s.Strict
		h.Kinds = append(h.Kinds, described)
	}
	var err error
	h.Descriptors, err = descriptorSet(s.Kinds)
	return h, err
}

// Serve attaches to a server and serves entities until ctx is done. It then finishes the commands in progress and
// returns nil. If the connection breaks or the node drains, it reattaches to the next node, retrying indefinitely. It
// also waits for a server that has not started yet. In a cluster, the handler also attaches to the other replicas that
// it can reach, so that entities run on their shard's leader.
//
// New programs should use [Start], which also checks the build's types and resources.
//
// It returns an error if a server rejects the handler:
//   - CodeInvalid, CodeTooLarge, CodeUnauthenticated or CodeForbidden.
//   - CodeExists if another service serves the kind.
//   - CodeUnsupported if the log has events that the handler cannot read (the message lists them), or if the server
//     does not support the protocol version.
func (c *Client) Serve(ctx context.Context, s Service) error {
	s = s.withDefaults()
	s.Strict = s.Strict || c.opts.Strict
	h, err := s.hello()
	if err != nil {
		return err
	}
	h.AcceptsInvitations = c.acceptsInvitations()
	first, err := proto.Marshal(&gestav1.HandlerFrame{Hello: h})
	if err != nil {
		return encodingError(err)
	}
	build := c.addLocalBuild(s.Kinds)
	defer build.remove()
	var n *node
	var token *secret
	var refused authFailures
	accepted := false
	renewed := func(e *Error, welcomed bool) bool {
		if welcomed {
			refused, accepted = 0, true
		}
		return refused.shouldRetry(ctx, c, e, token, accepted)
	}
	open := func(ctx context.Context) (handlerConn, *gestav1.Welcome, string, error) {
		if n != nil {
			c.nodes.markFailed(n)
			c.tokens.refresh(ctx) // the server may have drained the handler because its token expires soon
		}
		n, token = c.nodes.current(), c.tokens.ensure(ctx)
		ctx, cancel := context.WithCancel(ctx)
		context.AfterFunc(ctx, c.health.watch(n, cancel))
		return attachTo(ctx, n, first, build)
	}
	connect := connector{primary: open, renewed: renewed}
	if h.AcceptsInvitations {
		connect.secondary = func(invitation handling.Invitation) connectFunc { return c.connectInvited(invitation, first) }
	}
	return s.attach(ctx, c.ctx, h, connect)
}

// restartDelay is how long a service that StartServing has started waits after a failure.
const restartDelay = 5 * time.Second

// StartServing is like [Client.Serve], but serves in the background, and returns once a server has accepted the handler.
// Call it during startup, so that a build that the server refuses fails to start. ctx limits only that wait. Later
// failures are logged and retried; the default for s.Logger is [slog.Default].
//
// stop finishes the commands in progress and then returns. Closing the client also ends the service.
//
// Errors: those of Serve, and CodeUnavailable if ctx is done first.
func (c *Client) StartServing(ctx context.Context, s Service) (stop func(), err error) {
	s.Logger = cmp.Or(s.Logger, slog.Default())
	return c.serveInBackground(ctx, s, c.Serve)
}

// serveFunc serves entities until ctx is done, like Client.Serve.
type serveFunc func(ctx context.Context, s Service) error

// serveInBackground implements StartServing.
func (c *Client) serveInBackground(ctx context.Context, s Service, serve serveFunc) (stop func(), err error) {
	accepted, accept := context.WithCancel(context.Background())
	defer accept()
	onAttach := s.OnAttach
	s.OnAttach = func(node string) {
		if onAttach != nil {
			onAttach(node)
		}
		accept()
	}
	serving, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	failure := error(&Error{Code: CodeInternal, Message: "OnAttach of service " + s.Name + " called runtime.Goexit"})
	go func() {
		defer close(done)
		for {
			err := serve(serving, s)
			if err == nil || accepted.Err() == nil || c.ctx.Err() != nil {
				failure = err
				return
			}
			warningLogger(s.Logger).Error("handler failed; retrying", "service", s.Name, "error", err, "delay", restartDelay)
			select {
			case <-time.After(restartDelay):
			case <-serving.Done():
				return
			}
		}
	}()
	stop = func() { cancel(); <-done }
	select {
	case <-accepted.Done():
		return stop, nil
	case <-done:
		cancel()
		return nil, failure
	case <-ctx.Done():
		stop()
		e := &Error{Code: CodeUnavailable, Message: "no server accepted service " + s.Name + " (" + interruptionText(ctx.Err()) + "); check the address and the server"}
		return nil, e.Because(ctx.Err())
	}
}

// connector opens the attachments of a service.
type connector struct {
	primary   connectFunc
	secondary func(handling.Invitation) connectFunc // nil if invitations are ignored
	// renewed is called after an error of the primary. It refreshes a rejected token and reports whether to retry.
	// welcomed is true if the failed attachment had completed its handshake.
	renewed func(e *Error, welcomed bool) bool
}

// attach keeps the service attached until ctx or lifetimeCtx, the client's lifetime, is done.
func (s *Service) attach(ctx, lifetimeCtx context.Context, h *gestav1.Hello, connect connector) error {
	w, err := newWorker(s.Kinds, s.CacheBytes)
	if err != nil {
		return err
	}
	limits := newGates(s, h.GetKinds())
	var running sync.WaitGroup
	defer running.Wait()
	var outageState outage
	for {
		a := &attachment{service: s, worker: w, gates: limits}
		err := a.runPrimary(ctx, lifetimeCtx, connect, &running)
		w.reset()
		if ctx.Err() != nil {
			return nil
		}
		if lifetimeCtx.Err() != nil {
			return closedError("")
		}
		if e := (*Error)(nil); errors.As(err, &e) && connect.renewed(e, a.welcomed) {
			continue
		}
		if err != nil && !a.shouldRetry(err) {
			return err
		}
		if outageState.wait(ctx, s.Logger, "handler detached; reconnecting", err) != nil {
			return nil
		}
	}
}

// reasonOf describes why a connection ended, for the log. A nil err means that the server closed it.
func reasonOf(err error) string {
	if err == nil {
		return "requested by the server"
	}
	return err.Error()
}

// shouldRetry reports whether the error that ended an attachment is transient.
func (a *attachment) shouldRetry(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return false
	}
	return e.retryable() || a.welcomed && e.Code == CodeInternal
}
