// Package gesta embeds a Gesta node in a Go program.
//
//	n, err := gesta.Open(ctx, gesta.Options{Data: "data"})
//	…
//	defer n.Close(context.Background())
//	db, err := n.Start(ctx, client.Service{Name: "bank", Kinds: []client.Kind{account.Entity}})
//	…
//	out, err := account.Entity.Send(ctx, db, "ann", account.Deposit{Amount: 10}, "")
//
// An embedded node has the same data directory format, settings, guarantees and listeners as one started by
// `gesta serve`, so other programs, the CLI and other cluster nodes can connect to it. It has no web console, secrets or
// connectors to external systems.
//
// [Node.Start] runs entity handlers in the same process, passing tasks and results as Go values. It accepts the same
// entities as [client.Start], and isolates their failures in the same way. Only a failure that ends the process,
// such as a fatal runtime error or os.Exit, also stops the node.
//
// The node serves its API, metrics and profiles on its own listeners, not on http.DefaultServeMux. However, as in any
// program that imports them, gRPC registers /debug/requests and /debug/events there (for local callers only), and the
// Prometheus client registers /debug/vars. Use your own ServeMux for public HTTP endpoints.
//
// The package is a thin layer over the node and package client. No internal package depends on it.
package gesta

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime/debug"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
)

// Options configures a node.
type Options struct {
	// Data is the data directory. It is created if it does not exist.
	Data string
	// GRPC and HTTP are the listen addresses, as HOST:PORT. The default is a free port on the loopback interface.
	GRPC, HTTP string
	// Settings holds other settings by their names in docs/reference/configuration.md, for example
	// "limits.entity_cache_bytes": "64MiB". They override the fields above. Environment variables and configuration
	// files are not read.
	Settings map[string]string
	// Logger receives the node's log. By default, only the warnings of package client about values and builds are
	// logged, to [slog.Default].
	Logger *slog.Logger
	// Views enables views and SQL queries. Set it to views.Engine(), from package github.com/gesta-db/gesta/views. By
	// default, the node has neither, and the program does not link SQLite.
	Views ViewEngine
	// Strict sets [client.Options.Strict] for the node's client, and [client.Service.Strict] for its handlers.
	Strict bool
}

// ViewEngine maintains the views of a node and runs its queries. Package views provides the only implementation.
type ViewEngine = node.ViewEngine

// loopback is the default listen address: a free port on the loopback interface.
const loopback = "127.0.0.1:0"

func (o *Options) config() (node.Config, error) {
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP = o.Data, loopback, loopback
	if o.GRPC != "" {
		c.GRPC = o.GRPC
	}
	if o.HTTP != "" {
		c.HTTP = o.HTTP
	}
	for name, value := range o.Settings {
		f, ok := node.FieldOf(name)
		if !ok {
			return c, errs.New(errs.Invalid, "unknown setting %q; see docs/reference/configuration.md", name).With("field", name)
		}
		if err := f.Set(&c, value); err != nil {
			return c, errs.New(errs.Invalid, "%s: %w", name, err).With("field", name)
		}
	}
	return c, c.Validate()
}

// Node is a running node. It is safe for concurrent use.
type Node struct {
	node          *node.Node
	client        *client.Client
	clientOptions client.Options
	log           *slog.Logger
	options       Options // as passed to Open

	handlerCtx context.Context // lifetime of the handlers
	stop       context.CancelFunc
	mu         sync.Mutex
	closed     bool
	serving    sync.WaitGroup
	failed     chan error

	closing     sync.Once
	drain       context.Context // canceled to stop waiting for work in flight
	cancelDrain context.CancelFunc
	done        chan struct{} // closed once the node has stopped and err is set
	err         error
}

// Open opens the data directory and starts a node. It returns once the node accepts appends. On failure, it releases
// all resources.
//
// Errors are of type [*client.Error]: CodeInvalid for invalid options, CodeUnavailable if an address or the directory
// is in use, CodeCorrupt for corruption that cannot be repaired.
func Open(ctx context.Context, o Options) (*Node, error) {
	given := o
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c, err := o.config()
	if err != nil {
		return nil, clientError(err)
	}
	running, err := node.Start(ctx, c, node.WithLogger(o.Logger), node.WithVersion(version()), node.WithViews(o.Views))
	if err != nil {
		return nil, clientError(err)
	}
	n := &Node{node: running, log: o.Logger, options: given, failed: make(chan error, 1), done: make(chan struct{})}
	n.drain, n.cancelDrain = context.WithCancel(context.Background())
	n.handlerCtx, n.stop = context.WithCancel(context.Background())
	if err := n.connect(&c); err != nil {
		return nil, errors.Join(err, n.Close(ctx))
	}
	n.serving.Go(func() {
		select {
		case err := <-running.Failed():
			n.fail(clientError(err))
		case <-n.handlerCtx.Done():
		}
	})
	return n, nil
}

// version returns the version of this module in the running program.
func version() string {
	const module = "github.com/gesta-db/gesta"
	b, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	for _, m := range b.Deps {
		if m.Path == module {
			return m.Version
		}
	}
	return "embedded"
}

// connect creates a client that calls the node within the process, and dials the other nodes of its cluster.
func (n *Node) connect(c *node.Config) error {
	security, err := c.ClientTLS()
	if err != nil {
		return clientError(err)
	}
	n.clientOptions = client.Options{
		Addrs: []string{n.Addr()}, TLS: security, UserAgent: "gesta-embedded",
		Logger: n.options.Logger, Strict: n.options.Strict,
	}
	n.client, err = client.Inside(n.node.Connect(), n.clientOptions)
	return err
}

// Client returns a client for this node and its cluster. Its calls to this node bypass the network. [Node.Close] closes
// it. To query the views of a build, use the client that [Node.Start] returns.
func (n *Node) Client() *client.Client { return n.client }

// Addr returns the node's gRPC address, as HOST:PORT.
func (n *Node) Addr() string { return n.node.Addr() }

// HTTPAddr returns the node's HTTP address, as HOST:PORT.
func (n *Node) HTTPAddr() string { return n.node.HTTPAddr() }

// ID returns the node's ID.
func (n *Node) ID() string { return n.node.ID() }

// Failed returns a channel that receives an error if the node or an attached service fails permanently. The caller
// should then call Close.
func (n *Node) Failed() <-chan error { return n.failed }

func (n *Node) fail(err error) {
	select {
	case n.failed <- err:
	default: // only the first error is reported
	}
}

// Start is like [client.Start], but the handler and the returned client call this node within the process. A build with
// views needs [Options.Views]. Closing the client stops the handler, and closing the node closes the client.
//
// Errors: those of [client.Start], and CodeUnavailable if the node is closed.
func (n *Node) Start(ctx context.Context, s client.Service, opts ...client.StartOption) (*client.Client, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.handlerCtx, cancel)()
	// Close waits for the start, and then closes its client.
	started := make(chan *client.Client, 1)
	defer close(started)
	isOpen := n.spawn(func() {
		if c := <-started; c != nil {
			<-n.handlerCtx.Done()
			_ = c.Close() // always returns nil
		}
	})
	if !isOpen {
		return nil, errClosed()
	}
	s.Logger = n.loggerOf(s)
	c, err := client.StartInside(ctx, n.node.Connect(), n.attach, n.clientOptions, s, opts...)
	started <- c
	return c, err
}

// loggerOf returns the logger for a service, or nil if neither it nor the node has one.
func (n *Node) loggerOf(s client.Service) *slog.Logger {
	if s.Logger == nil && n.options.Logger != nil {
		return n.log.With("service", s.Name)
	}
	return s.Logger
}

// Handle serves entities in the node's own process until the node is closed. It returns once the service is attached,
// or when ctx is done. It can be called for several services with distinct kinds. Later failures of a service are
// reported by [Node.Failed]. New programs should use [Node.Start], which also checks the build's types and resources.
//
// Errors: those of [client.Client.Serve], and CodeUnavailable if ctx is done first or the node is closed.
func (n *Node) Handle(ctx context.Context, s client.Service) error {
	attached, own := make(chan struct{}), s.OnAttach
	var once sync.Once
	s.OnAttach = func(id string) {
		if own != nil {
			own(id)
		}
		once.Do(func() { close(attached) })
	}
	s.Strict = s.Strict || n.options.Strict
	s.Logger = n.loggerOf(s)
	lifetimeCtx, stop := context.WithCancel(n.handlerCtx)
	ended := make(chan error, 1)
	if !n.spawn(func() {
		err := error(&client.Error{Code: client.CodeInternal, Message: "OnAttach of service " + s.Name + " called runtime.Goexit"})
		defer func() { stop(); ended <- err }() // also runs on runtime.Goexit
		err = n.serve(lifetimeCtx, s, attached)
	}) {
		stop()
		return errClosed()
	}
	select {
	case <-attached:
		return nil
	case err := <-ended:
		if err == nil {
			err = errClosed()
		}
		return err
	case <-ctx.Done():
		stop()
		e := &client.Error{Code: client.CodeUnavailable, Message: "timed out attaching service " + s.Name + " (" + ctx.Err().Error() + "); check the node's log, or retry with a longer timeout"}
		return e.Because(ctx.Err())
	}
}

func errClosed() error {
	return (&client.Error{Code: client.CodeUnavailable, Message: "node is closed"}).Because(net.ErrClosed)
}

// spawn runs work in a goroutine that Close waits for. It returns false if the node is closed.
func (n *Node) spawn(work func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed {
		n.serving.Go(work)
	}
	return !n.closed
}

func (n *Node) serve(lifetimeCtx context.Context, s client.Service, attached <-chan struct{}) error {
	err := client.ServeLocal(lifetimeCtx, n.attach, s)
	select {
	case <-attached:
		if err != nil {
			n.log.Error("service stopped", "service", s.Name, "error", err)
			n.fail(err)
		}
	default:
	}
	return err
}

func (n *Node) attach(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
	l, w, err := n.node.Attach(ctx, hello)
	if err != nil {
		return nil, nil, clientError(err)
	}
	return link{l}, w, nil
}

// link converts the errors of a handling.Link to client errors.
type link struct{ handling.Link }

func (l link) Receive(f *handling.Frame) error {
	err := l.Link.Receive(f)
	if err == nil || err == io.EOF {
		return err
	}
	return clientError(err)
}

// clientError converts an internal error to a *client.Error.
func clientError(err error) error {
	e := errs.As(err)
	return (&client.Error{Code: client.Code(e.Code), Message: replaceFlags(e.Message), Details: e.Details}).Because(err)
}

// closeGracePeriod is how long Close keeps waiting after its context is done, so that canceled work can exit and the
// log can be closed cleanly.
const closeGracePeriod = 2 * time.Second

// Close drains and stops the node. New requests are rejected. Requests in flight may finish until the drain_timeout
// setting elapses or ctx is done, and are then canceled. Afterwards, the data directory can be opened again. Close
// returns any error from closing the log.
//
// Close can be called concurrently, including from one of the node's handlers. The first context that is done ends the
// drain for all callers. If the node still cannot stop, because a handler hangs or is waiting for Close, Close returns
// CodeUnavailable shortly after ctx is done, and the node finishes closing in the background.
func (n *Node) Close(ctx context.Context) error {
	n.closing.Do(func() { go n.close() })
	defer context.AfterFunc(ctx, n.cancelDrain)()
	select {
	case <-n.done:
		return n.err
	case <-ctx.Done():
	}
	late := time.NewTimer(closeGracePeriod)
	defer late.Stop()
	select {
	case <-n.done:
		return n.err
	case <-late.C:
		e := &client.Error{Code: client.CodeUnavailable, Message: "the node is still closing (" + ctx.Err().Error() + "); a handler may be blocked or waiting for Close, or the disk may be slow"}
		return e.Because(ctx.Err())
	}
}

func (n *Node) close() {
	defer close(n.done)
	defer n.cancelDrain()
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	if err := n.node.Close(n.drain); err != nil {
		n.err = clientError(err)
	}
	if n.client != nil {
		_ = n.client.Close() // always returns nil
	}
	n.stop()
	n.serving.Wait()
}
