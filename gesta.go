// Package gesta runs a node of Gesta inside of a Go program.
//
//	n, err := gesta.Open(ctx, gesta.Options{Data: "data"})
//	…
//	defer n.Close(context.Background())
//	err = n.Handle(ctx, client.Service{Name: "bank", Kinds: []client.Kind{account.Entity}})
//	…
//	out, err := account.Entity.Send(ctx, n.Client(), "ann", account.Deposit{Amount: 10}, "")
//
// It is the node that `gesta serve` runs: the same data folder, settings, promises and doors, so that other programs, the command
// line and other nodes of a cluster reach it as any other. What is decided by [Node.Handle] is decided in the process: the
// dispatcher calls the entities' functions with the states that it keeps, as Go values. They are the entities that client.Serve attaches,
// and whatever one does wrong is contained in the same way; only what ends the process (a fatal error of the runtime, os.Exit) ends
// the node with it.
//
// The program's own pages stay its own: a node serves its profiles, metrics and API at its own addresses, not on http.DefaultServeMux. Of the
// libraries in it, gRPC puts /debug/requests and /debug/events there, for callers on the machine itself, and Prometheus's client /debug/vars, as
// in every program that has them: serve pages that others reach with a mux of your own.
//
// The package knows the house and the client; nothing else knows it but programs.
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
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/node"
)

// Options says what a node is made of.
type Options struct {
	// Data is the folder of the log. It is made when there is none.
	Data string
	// GRPC and HTTP are where the node listens, HOST:PORT; by default at free ports of this machine alone.
	GRPC, HTTP string
	// Settings are others by their names in docs/reference/configuration.md, for instance "limits.entity_cache_bytes": "64MiB".
	// They win over the fields above. Nothing is read from the environment or from a file.
	Settings map[string]string
	// Logger gets what the node logs; by default nobody does.
	Logger *slog.Logger
}

// loopback is where a node listens unless told otherwise: at a free port.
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
	if err := node.CheckAliases(o.Settings); err != nil {
		return c, err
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
	node   *node.Node
	client *client.Client
	log    *slog.Logger

	life    context.Context // of the handlers
	stop    context.CancelFunc
	mu      sync.Mutex
	closed  bool
	serving sync.WaitGroup
	failed  chan error

	closing sync.Once
	drain   context.Context // what is under way may finish until it ends
	hurry   context.CancelFunc
	gone    chan struct{} // closed when the node is, after err
	err     error
}

// Open opens the data folder and starts the node. It returns when appends are taken, or with the first thing that is wrong, and has
// then left nothing open. Errors are [*client.Error]: CodeInvalid for options, CodeUnavailable when an address or the folder is in
// use, CodeCorrupt for damage that cannot be repaired.
func Open(ctx context.Context, o Options) (*Node, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c, err := o.config()
	if err != nil {
		return nil, told(err)
	}
	running, err := node.Start(ctx, c, node.WithLogger(o.Logger), node.WithVersion(version()))
	if err != nil {
		return nil, told(err)
	}
	n := &Node{node: running, log: o.Logger, failed: make(chan error, 1), gone: make(chan struct{})}
	n.drain, n.hurry = context.WithCancel(context.Background())
	n.life, n.stop = context.WithCancel(context.Background())
	if n.client, err = inside(&c, running); err != nil {
		return nil, errors.Join(err, n.Close(ctx))
	}
	n.serving.Go(func() {
		select {
		case err := <-running.Failed():
			n.fail(told(err))
		case <-n.life.Done():
		}
	})
	return n, nil
}

// version is the one of this module in the program.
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

// inside makes the client of a node. Its calls reach the node within the process; the other nodes of its cluster are dialled.
func inside(c *node.Config, n *node.Node) (*client.Client, error) {
	security, err := c.ClientTLS()
	if err != nil {
		return nil, told(err)
	}
	return client.Inside(n.Connect(), client.Options{Addrs: []string{n.Addr()}, TLS: security, UserAgent: "gesta-embedded"})
}

// Client is a client of this node, and of its cluster. Its calls reach the node without a connection. Close closes it.
func (n *Node) Client() *client.Client { return n.client }

// Addr is where the node listens for gRPC, HTTPAddr for HTTP: HOST:PORT.
func (n *Node) Addr() string { return n.node.Addr() }

// HTTPAddr is where the node listens for HTTP.
func (n *Node) HTTPAddr() string { return n.node.HTTPAddr() }

// ID is the node's name.
func (n *Node) ID() string { return n.node.ID() }

// Failed gives an error when the node, or a service that was taken, cannot go on by itself: Close is what is left to do.
func (n *Node) Failed() <-chan error { return n.failed }

func (n *Node) fail(err error) {
	select {
	case n.failed <- err:
	default: // the first one is enough
	}
}

// Handle lets the node's own process decide about entities, from its return until Close. It waits until the node has taken them, or
// ctx ends; that may be called for several services, each for kinds of its own. Errors are those with which [client.Client.Serve] ends, and
// CodeUnavailable when ctx ended first or the node was closed. What ends a service later is told by [Node.Failed].
func (n *Node) Handle(ctx context.Context, s client.Service) error {
	attached, own := make(chan struct{}), s.OnAttach
	var once sync.Once
	s.OnAttach = func(id string) {
		if own != nil {
			own(id)
		}
		once.Do(func() { close(attached) })
	}
	if s.Logger == nil {
		s.Logger = n.log.With("service", s.Name)
	}
	life, stop := context.WithCancel(n.life)
	ended := make(chan error, 1)
	if !n.begin(func() {
		err := error(&client.Error{Code: client.CodeInternal, Message: "OnAttach of service " + s.Name + " called runtime.Goexit"})
		defer func() { stop(); ended <- err }() // also then
		err = n.serve(life, s, attached)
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

// begin starts what Close waits for; false: it was closed.
func (n *Node) begin(work func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed {
		n.serving.Go(work)
	}
	return !n.closed
}

func (n *Node) serve(life context.Context, s client.Service, attached <-chan struct{}) error {
	err := client.ServeLocal(life, n.attach, s)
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
		return nil, nil, told(err)
	}
	return link{l}, w, nil
}

// link tells errors in the client's words.
type link struct{ handling.Link }

func (l link) Receive(f *handling.Frame) error {
	err := l.Link.Receive(f)
	if err == nil || err == io.EOF {
		return err
	}
	return told(err)
}

// told makes an error of the client of one of the house.
func told(err error) error {
	e := errs.As(err)
	return (&client.Error{Code: client.Code(e.Code), Message: forPrograms(e.Message), Details: e.Details}).Because(err)
}

// lastSteps is how long Close goes on after its context has ended: what was cut off ends at once, and the log is closed well.
const lastSteps = 2 * time.Second

// Close drains and closes the node: new work is refused, what is under way finishes within the setting drain_timeout or until ctx
// ends, whichever is first, and is cut off then. The folder can be opened again afterwards. The error tells what went wrong with
// closing the log.
//
// It may be called by anyone, also by a handler of the node, and by several at once: the first context that ends cuts off for all. Where even
// that does not end what is under way, because a handler hangs, or waits for Close, it returns CodeUnavailable soon after ctx has ended, and the
// node closes when it can.
func (n *Node) Close(ctx context.Context) error {
	n.closing.Do(func() { go n.close() })
	defer context.AfterFunc(ctx, n.hurry)()
	select {
	case <-n.gone:
		return n.err
	case <-ctx.Done():
	}
	late := time.NewTimer(lastSteps)
	defer late.Stop()
	select {
	case <-n.gone:
		return n.err
	case <-late.C:
		e := &client.Error{Code: client.CodeUnavailable, Message: "the node is still closing (" + ctx.Err().Error() + "); a handler may be blocked or waiting for Close, or the disk may be slow"}
		return e.Because(ctx.Err())
	}
}

func (n *Node) close() {
	defer close(n.gone)
	defer n.hurry()
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	if err := n.node.Close(n.drain); err != nil {
		n.err = told(err)
	}
	if n.client != nil {
		_ = n.client.Close() // has nothing to tell
	}
	n.stop()
	n.serving.Wait()
}
