package typedshop

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

const retryInterval = 100 * time.Millisecond

// Process is a running build. It takes the steps of an SDK's start one at a time, so that a test can act between them.
type Process struct {
	Build *Build
	// Tables names the build's tables in queries.
	Tables string

	nodes []*grpc.ClientConn
	calls sync.WaitGroup
	// drain is closed to detach gracefully.
	drain, detached          chan struct{}
	cancel                   context.CancelFunc
	applied, attached, ready atomic.Bool
	mayAttach                chan struct{}
	failure                  atomic.Pointer[error]
}

// Start calls StartBuild in the background, on the first node that is available. The ownership is not part of the call,
// because an administrator applies it.
func Start(ctx context.Context, b *Build, nodes []*grpc.ClientConn) *Process {
	ctx, cancel := context.WithCancel(ctx)
	p := &Process{
		Build: b, nodes: nodes, cancel: cancel,
		drain: make(chan struct{}), detached: make(chan struct{}), mayAttach: make(chan struct{}),
	}
	p.calls.Go(func() { p.repeat(ctx, ctx.Done(), p.startBuild) })
	p.calls.Go(func() {
		defer close(p.detached)
		select {
		case <-p.mayAttach:
			p.repeat(ctx, p.drain, p.serve)
		case <-p.drain:
		}
	})
	return p
}

// Attach attaches the handlers in the background.
func (p *Process) Attach() { close(p.mayAttach) }

// IsApplied reports whether the server has applied the build's resources.
func (p *Process) IsApplied() bool { return p.applied.Load() }

// IsAttached reports whether the handlers are attached.
func (p *Process) IsAttached() bool { return p.attached.Load() }

// IsReady reports whether the handlers are attached, and the server has reported the build as ready.
func (p *Process) IsReady() bool { return p.attached.Load() && p.ready.Load() }

// Err returns the error with which the server has refused the process, if it has.
func (p *Process) Err() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Stop drains the handlers, and ends the process.
func (p *Process) Stop() {
	close(p.drain)
	<-p.detached
	p.cancel()
	p.calls.Wait()
}

// repeat makes a call on one node after another, until it is refused or done is closed.
func (p *Process) repeat(ctx context.Context, done <-chan struct{}, call func(context.Context, *grpc.ClientConn) error) {
	for attempt := 0; ; attempt++ {
		callCtx, cancel := context.WithCancel(ctx)
		err := call(callCtx, p.nodes[attempt%len(p.nodes)])
		cancel()
		if refusal, isStatus := status.FromError(err); isStatus && err != nil && refusal.Code() != codes.Unavailable {
			p.failure.Store(&err)
			return
		}
		select {
		case <-done:
			return
		case <-time.After(retryInterval):
		}
	}
}

func (p *Process) startBuild(ctx context.Context, node *grpc.ClientConn) error {
	defer p.ready.Store(false)
	declaration := &gestav1.BuildDeclaration{Service: service, Build: p.Build.Name, Kinds: p.Build.declareKinds(), Serves: true}
	for _, r := range p.Build.ResourcesOf(View, Sink, Unique) {
		declaration.Files = append(declaration.Files, &gestav1.ResourceFile{Name: r.Name + ".yaml", Text: []byte(r.Document())})
	}
	request := &gestav1.StartBuildRequest{Declaration: declaration}
	if p.IsApplied() {
		request.Resumed = &p.Tables
	}
	stream, err := gestav1.NewBuildsClient(node).StartBuild(ctx, request)
	if err != nil {
		return err
	}
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if !p.IsApplied() {
			p.Tables = response.Tables
			p.applied.Store(true)
		}
		if response.Ready {
			p.ready.Store(true)
		}
	}
}

func (p *Process) serve(ctx context.Context, node *grpc.ClientConn) error {
	defer p.attached.Store(false)
	stream, err := gestav1.NewRuntimeClient(node).Attach(ctx)
	if err != nil {
		return err
	}
	var sending sync.Mutex
	send := func(frame *gestav1.HandlerFrame) {
		sending.Lock()
		defer sending.Unlock()
		_ = stream.Send(frame) // Recv returns the error
	}
	send(&gestav1.HandlerFrame{Hello: &gestav1.Hello{
		Service: service, Build: p.Build.Name, Protocol: 1, Kinds: p.Build.declareKinds(), Started: true,
	}})
	p.calls.Go(func() {
		select {
		case <-p.drain:
			send(&gestav1.HandlerFrame{Drain: &gestav1.Drain{}})
		case <-ctx.Done():
		}
	})
	h := &handler{build: p.Build, sessions: map[sessionID]Facts{}}
	for {
		frame, err := stream.Recv()
		if err != nil {
			return err
		}
		p.attached.Store(true)
		for _, evict := range frame.Evicts {
			delete(h.sessions, sessionID{evict.Kind, evict.Key, evict.Session})
		}
		for _, task := range frame.Tasks {
			send(&gestav1.HandlerFrame{Results: []*gestav1.Result{h.run(task)}, Credit: uint32(max(len(task.Commands), 1))})
		}
		if frame.Drain != nil {
			send(&gestav1.HandlerFrame{Goodbye: &gestav1.Goodbye{}})
		}
	}
}
