package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Server is a scripted server for one handler. It listens on a loopback address until it is closed.
type Server struct {
	// Timeout limits each step. The default is 10 seconds.
	Timeout time.Duration
	// Patience is used if Timeout is zero.
	//
	// Deprecated: Use Timeout.
	Patience time.Duration

	addr     string
	server   *grpc.Server
	served   sync.WaitGroup
	attached chan *attachment
	onSkip   *func(Script, string) // a pointer, because Server must remain comparable
}

const defaultStepTimeout = 10 * time.Second

// New starts a server on a free port.
func New() (*Server, error) {
	l, err := listenLoopback()
	if err != nil {
		return nil, err
	}
	return NewServer(l), nil
}

// NewServer starts a server on l.
func NewServer(l net.Listener) *Server {
	s := &Server{Patience: defaultStepTimeout, addr: l.Addr().String(), server: grpc.NewServer(), attached: make(chan *attachment)}
	gestav1.RegisterRuntimeServer(s.server, &runtime{Server: s})
	gestav1.RegisterBuildsServer(s.server, builds{})
	s.served.Go(func() { _ = s.server.Serve(l) }) // returns on Close
	return s
}

// Addr returns the HOST:PORT to which the handler must attach.
func (s *Server) Addr() string { return s.addr }

// OnSkip sets a function that Play calls when it skips a script because the handler does not declare a command.
func (s *Server) OnSkip(f func(script Script, command string)) { s.onSkip = &f }

// Close stops the server.
func (s *Server) Close() {
	s.server.Stop()
	s.served.Wait()
}

// runtime implements the gRPC service, keeping its methods out of Server's API.
type runtime struct {
	gestav1.UnimplementedRuntimeServer
	*Server
}

// attachment is one stream of the handler.
type attachment struct {
	stream grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]
	hello  *gestav1.Hello
	done   chan struct{} // closed when the script has finished

	mu      sync.Mutex
	changed chan struct{} // closed and replaced with each frame
	results map[uint64]*gestav1.Result
	credit  uint64
	goodbye bool
	err     error
	ended   bool
}

// Attach accepts the handler's stream and keeps it open until its script has finished.
func (r *runtime) Attach(stream grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	a := &attachment{stream: stream, hello: first.GetHello(), done: make(chan struct{}), changed: make(chan struct{}), results: map[uint64]*gestav1.Result{}}
	select {
	case r.attached <- a:
	case <-stream.Context().Done():
		return nil
	}
	go a.receive()
	select {
	case <-a.done:
	case <-stream.Context().Done():
	}
	return nil
}

func (a *attachment) receive() {
	for {
		f, err := a.stream.Recv()
		a.mu.Lock()
		if err == nil {
			a.take(f)
		} else {
			a.ended = true
			if !errors.Is(err, io.EOF) && a.stream.Context().Err() == nil {
				a.err = err
			}
		}
		close(a.changed)
		a.changed = make(chan struct{})
		a.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (a *attachment) take(f *gestav1.HandlerFrame) {
	if f.GetHello() != nil {
		a.err = errors.New("duplicate hello; it belongs only in the first frame")
	}
	for _, r := range f.GetResults() {
		if a.results[r.GetTaskId()] != nil {
			a.err = fmt.Errorf("duplicate result for task %d", r.GetTaskId())
		}
		a.results[r.GetTaskId()] = r
	}
	a.credit += uint64(f.GetCredit())
	a.goodbye = a.goodbye || f.GetGoodbye() != nil
}

// until waits for ready to return true or an error. It calls ready with a.mu held.
func (a *attachment) until(ctx context.Context, ready func() (bool, error)) error {
	for {
		a.mu.Lock()
		ok, err := ready()
		if a.err != nil {
			err = a.err
		}
		changed, ended := a.changed, a.ended
		a.mu.Unlock()
		switch {
		case ok || err != nil:
			return err
		case ended:
			return errors.New("handler closed the stream")
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errors.New("timed out waiting for the handler")
		}
	}
}

// Play waits for the handler to attach and runs a script. An error includes the line number of the failed step.
func (s *Server) Play(ctx context.Context, script Script) error {
	a, err := s.wait(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", script.Name, err)
	}
	defer close(a.done)
	if command := script.missingCommand(a.hello); command != "" {
		if s.onSkip != nil {
			(*s.onSkip)(script, command)
		}
		return nil
	}
	if err := cmp.Or(script.checkSends(a.hello), script.checkFields(a.hello)); err != nil {
		return err
	}
	for _, st := range script.steps {
		err := s.do(ctx, a, st)
		if err != nil {
			return fmt.Errorf("%s:%d: %w", script.Name, st.line, err)
		}
	}
	return nil
}

// missingCommand returns a command that the script requires and the handler does not declare, or "".
func (s *Script) missingCommand(h *gestav1.Hello) string {
	for _, command := range s.requires {
		if !declares(h, command) {
			return command
		}
	}
	return ""
}

// checkSends returns an error if the handler does not declare a kind that the script's actions address.
func (s *Script) checkSends(h *gestav1.Hello) error {
	for _, kind := range s.sends {
		if !slices.ContainsFunc(h.GetKinds(), func(k *gestav1.EntityKind) bool { return slices.Contains(k.GetSends(), kind) }) {
			return fmt.Errorf("%s: none of the handler's kinds has %q in sends", s.Name, kind)
		}
	}
	return nil
}

// checkFields returns an error if the handler does not declare exactly the fields that the script lists.
func (s *Script) checkFields(h *gestav1.Hello) error {
	for _, words := range s.fields {
		want := slices.Sorted(slices.Values(words[1:]))
		got, declared := declaredPaths(h, words[0])
		if !declared {
			return fmt.Errorf("%s: the handler does not declare the fields of %s", s.Name, words[0])
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s: %s declares the fields %q, want %q", s.Name, words[0], got, want)
		}
	}
	return nil
}

// declaredPaths returns the sorted paths of the fields of a command or of an event's TYPE/VERSION, without the names that
// are reserved for SDKs.
func declaredPaths(h *gestav1.Hello, name string) (paths []string, declared bool) {
	byName := map[string]*gestav1.CommandFields{}
	for _, k := range h.GetKinds() {
		for _, c := range k.GetCommands() {
			byName[c.GetName()] = cmp.Or(byName[c.GetName()], c.GetFields())
		}
		for _, e := range k.GetEvents() {
			for version, fields := range e.GetFields() {
				event := fmt.Sprintf("%s/%d", e.GetName(), version)
				byName[event] = cmp.Or(byName[event], fields)
			}
		}
	}
	paths = slices.Sorted(slices.Values(byName[name].GetPaths()))
	return slices.DeleteFunc(paths, func(path string) bool { return strings.Contains(path, "_gesta_") }), byName[name] != nil
}

// declares reports whether one of the handler's kinds lists a command.
func declares(h *gestav1.Hello, command string) bool {
	return slices.ContainsFunc(h.GetKinds(), func(k *gestav1.EntityKind) bool {
		return slices.ContainsFunc(k.GetCommands(), func(c *gestav1.CommandType) bool { return c.GetName() == command })
	})
}

// wait waits for the next attachment and sends its Welcome.
func (s *Server) wait(ctx context.Context) (*attachment, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(s.Timeout, s.Patience))
	defer cancel()
	select {
	case a := <-s.attached:
		if err := checkHello(a.hello); err != nil {
			close(a.done)
			return nil, err
		}
		return a, a.stream.Send(&gestav1.ServerFrame{Welcome: &gestav1.Welcome{Protocol: 1, NodeId: "conformance", Process: "the-handler"}})
	case <-ctx.Done():
		return nil, errors.New("timed out waiting for a handler to attach")
	}
}

func checkHello(h *gestav1.Hello) error {
	switch {
	case h == nil:
		return errors.New("the first frame has no hello")
	case h.GetService() == "":
		return errors.New("hello.service is empty")
	case h.GetProtocol() != 1:
		return fmt.Errorf("hello.protocol is %d, want 1", h.GetProtocol())
	case len(h.GetKinds()) == 0:
		return errors.New("hello.kinds is empty")
	}
	return nil
}

func (s *Server) do(ctx context.Context, a *attachment, st step) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(s.Timeout, s.Patience))
	defer cancel()
	switch st.kind {
	case stepSend:
		return a.stream.Send(st.frame)
	case stepExpect:
		return a.until(ctx, func() (bool, error) {
			got := a.results[st.task]
			if got == nil {
				return false, nil
			}
			return true, compare(st.want, got)
		})
	case stepCredit:
		return a.until(ctx, func() (bool, error) {
			if a.credit > st.credit {
				return false, fmt.Errorf("handler granted %d credits, want %d", a.credit, st.credit)
			}
			return a.credit == st.credit, nil
		})
	case stepDrain:
		if err := a.stream.Send(&gestav1.ServerFrame{Drain: &gestav1.Drain{Reason: "script finished"}}); err != nil {
			return err
		}
		return a.until(ctx, func() (bool, error) { return a.goodbye || a.ended, nil })
	}
	return nil
}
