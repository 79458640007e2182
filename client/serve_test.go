package client

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/wrapperspb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/test/testkit"
)

type counter struct{ N int }

type add struct{ N int }

type added struct{ N int }

// counterKind returns a counter kind. Special command values make it panic, fail, retry, block or delete.
func counterKind(block <-chan struct{}) *Entity[counter, add, added] {
	return &Entity[counter, add, added]{
		Kind: "counter",
		Decide: func(s counter, c add, about *About) (Decision[added], error) {
			switch c.N {
			case -1:
				panic("decide")
			case -2:
				return Decision[added]{}, errors.New("a fault")
			case -3:
				return Decision[added]{}, RetryAfter(1500*time.Millisecond, "soon")
			case -4:
				<-block
			case -5:
				return Decision[added]{Delete: true}, nil
			}
			return Decision[added]{Events: []added{{c.N}}, Reply: s.N + c.N}, nil
		},
		Fold: func(s counter, e added) counter {
			if e.N == 13 {
				panic("fold")
			}
			s.N += e.N
			return s
		},
		Commands: Commands[add]{"Add": add{}}, Events: Events[added]{"Added": {0: added{}}},
	}
}

// serveScript runs a script against a service and returns the service's log.
func serveScript(t *testing.T, s Service, script string, serve func(ctx context.Context, c *Client, addr string, s Service) error) string {
	t.Helper()
	parsed, err := conformance.Parse("script", script)
	if err != nil {
		t.Fatal(err)
	}
	server, err := conformance.New()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.Timeout = longTimeout
	c, err := New(Options{Addrs: []string{server.Addr()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.health = newHealthChecker(c) // never runs; on a busy machine, a late probe would end the script's stream
	var log lockedText
	s.Name, s.Logger = "test", slog.New(slog.NewTextHandler(&log, nil))
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- serve(ctx, c, server.Addr(), s) }()
	if err := server.Play(t.Context(), parsed); err != nil {
		t.Error(err)
	}
	stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
	return log.String()
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// addTask returns a cold task that adds numbers to a new counter.
func addTask(id int, key string, numbers ...int) string {
	var commands []string
	for _, n := range numbers {
		commands = append(commands, fmt.Sprintf(`{"id":"c","name":"Add","payload":{"data":{"N":%d}}}`, n))
	}
	return fmt.Sprintf(`{"id":%d,"kind":"counter","key":%q,"session":%d,"base":"TASK_BASE_COLD","commands":[%s]}`, id, key, id, strings.Join(commands, ","))
}

func TestServeIsolatesPanics(t *testing.T) { forEachTransport(t, testIsolatesPanics) }

func testIsolatesPanics(t *testing.T, play scriptRunner) {
	log := play(t, Service{Kinds: []Kind{counterKind(nil)}}, `
# a panic in Decide fails only that command
> {"tasks":[`+addTask(1, "a", 1, -1, -2, -3, 2)+`]}
< {"task_id":1,"kept":true,"revision":2,"decisions":[{"acceptance":{"events":["*"]}},{"failure":{"message":"*"}},{"failure":{"message":"a fault"}},{"retry":{"after":"1.500s","message":"soon"}},{"acceptance":{"events":["*"],"reply":{"data":3}}}]}
# a panic in Fold invalidates the state
> {"tasks":[`+addTask(2, "b", 1, 13, 2)+`]}
< {"task_id":2,"kept":false,"decisions":[{"acceptance":{"events":["*"]}},{"failure":{"message":"*"}},{"retry":{"after":"0.001s"}}]}
# after a deletion, the remaining commands return to the server
> {"tasks":[`+addTask(3, "c", -5, 2)+`]}
< {"task_id":3,"kept":false,"decisions":[{"acceptance":{"delete":true}},{"retry":{"after":"0.001s"}}]}
> {"tasks":[{"id":4,"kind":"counter","key":"d","session":9,"revision":1,"base":"TASK_BASE_COLD","events":[{"revision":1,"event":{"type":"Added","data":{"N":13}}}],"commands":[{"name":"Add"}]}]}
< {"task_id":4,"failure":{"message":"*"}}
credit 11
`)
	if strings.Count(log, "handler panicked") != 3 {
		t.Error(log)
	}
}

// A hanging command blocks neither the rest of its frame nor later frames.
func TestServeHangs(t *testing.T) { forEachTransport(t, testHangs) }

func testHangs(t *testing.T, play scriptRunner) {
	block := make(chan struct{})
	var released atomic.Bool
	kind := counterKind(block)
	decide := kind.Decide
	kind.Decide = func(s counter, c add, about *About) (Decision[added], error) {
		if c.N == 99 && released.CompareAndSwap(false, true) {
			close(block)
		}
		return decide(s, c, about)
	}
	play(t, Service{Kinds: []Kind{kind}}, `
> {"tasks":[`+addTask(1, "before", 1)+`,`+addTask(2, "hangs", -4)+`,`+addTask(3, "also", -4)+`,`+addTask(4, "behind", 1)+`]}
< {"task_id":1,"kept":true}
< {"task_id":4,"kept":true}
> {"tasks":[`+addTask(5, "later", 1)+`,`+addTask(6, "hangs, too", -4)+`]}
< {"task_id":5,"kept":true}
> {"tasks":[`+addTask(7, "last", 99)+`]}
< {"task_id":7,"kept":true}
< {"task_id":2,"kept":true}
< {"task_id":3,"kept":true}
< {"task_id":6,"kept":true}
credit 7
drain
`)
}

// Entities over the cache budget are evicted, least recently used first, and then reported as missing.
func TestServeBudget(t *testing.T) { forEachTransport(t, testBudget) }

func testBudget(t *testing.T, play scriptRunner) {
	var script strings.Builder
	for i := range 8 {
		fmt.Fprintf(&script, "> {\"tasks\":[%s]}\n< {\"task_id\":%d,\"kept\":true}\n", addTask(i+1, fmt.Sprint("k", i), 1), i+1)
	}
	hot := `{"id":%d,"kind":"counter","key":"k%d","session":%d,"revision":1,"base":"TASK_BASE_HOT","commands":[{"name":"Add","payload":{"data":{"N":1}}}]}`
	fmt.Fprintf(&script, "> {\"tasks\":["+hot+","+hot+"]}\n", 20, 0, 1, 21, 7, 8)
	script.WriteString("< {\"task_id\":20,\"missing\":true}\n< {\"task_id\":21,\"missing\":false,\"kept\":true,\"revision\":2}\n")
	play(t, Service{Kinds: []Kind{counterKind(nil)}, CacheBytes: 4 * 270}, script.String())
}

func TestServeProtobuf(t *testing.T) { forEachTransport(t, testProtobuf) }

func testProtobuf(t *testing.T, play scriptRunner) {
	kind := &Entity[*wrapperspb.Int64Value, *wrapperspb.Int64Value, *wrapperspb.Int64Value]{
		Kind: "number",
		Decide: func(s, c *wrapperspb.Int64Value, _ *About) (Decision[*wrapperspb.Int64Value], error) {
			return Decision[*wrapperspb.Int64Value]{Events: []*wrapperspb.Int64Value{c}, Reply: wrapperspb.Int64(s.GetValue() + c.GetValue())}, nil
		},
		Fold: func(s, e *wrapperspb.Int64Value) *wrapperspb.Int64Value {
			s.Value += e.GetValue()
			return s
		},
		Commands: Commands[*wrapperspb.Int64Value]{"Add": {}}, Events: Events[*wrapperspb.Int64Value]{"Added": {0: {}}},
		Replies: map[string]any{"Add": &wrapperspb.Int64Value{}},
		Envelope: func(e *wrapperspb.Int64Value, about *About, into *Event) {
			into.Tags = []string{"key:" + about.Key}
		},
	}
	play(t, Service{Kinds: []Kind{kind}}, `
# 8, 5 is the field 1 with the number 5
> {"tasks":[{"id":1,"kind":"number","key":"k","session":1,"base":"TASK_BASE_COLD","state_at":2,"commands":[{"name":"Add","payload":{"content_type":"application/protobuf","data":{"base64":"CAU="}}},{"name":"Add","payload":{"content_type":"application/json","data":"7"}}]}]}
< {"task_id":1,"kept":true,"revision":2,"decisions":[{"acceptance":{"events":[{"type":"Added","content_type":"application/protobuf","data":{"base64":"CAU="},"tags":["key:k"]}],"reply":{"type":"google.protobuf.Int64Value","data":{"base64":"CAU="}}}},{"acceptance":{"reply":{"data":{"base64":"CAw="}},"state":{"type":"google.protobuf.Int64Value","content_type":"application/protobuf","data":{"base64":"CAw="}}}}]}
> {"tasks":[{"id":2,"kind":"number","key":"j","base":"TASK_BASE_COLD","want_state":true,"revision":3,"carried":{"type":"google.protobuf.Int64Value","data":{"base64":"CAw="},"revision":2,"content_type":"application/protobuf"},"events":[{"revision":3,"event":{"type":"Added","content_type":"application/protobuf","data":{"base64":"CAE="}}}]}]}
< {"task_id":2,"state":{"data":{"base64":"CA0="},"revision":3}}
`)
	s := Service{Name: "n", Kinds: []Kind{kind}}
	hello, err := s.hello()
	if err != nil || !strings.Contains(string(hello.Descriptors), "google/protobuf/wrappers.proto") || strings.Count(hello.String(), "google.protobuf.Int64Value") < 4 {
		t.Errorf("%v %v", hello, err)
	}
}

func TestOldStates(t *testing.T) { forEachTransport(t, testOldStates) }

func testOldStates(t *testing.T, play scriptRunner) {
	kind := counterKind(nil)
	kind.StateVersion = 2
	kind.OldStates = map[uint32]func([]byte) (counter, error){1: func([]byte) (counter, error) { return counter{40}, nil }}
	play(t, Service{Kinds: []Kind{kind}}, `
> {"tasks":[{"id":1,"kind":"counter","key":"k","session":1,"base":"TASK_BASE_COLD","revision":3,"carried":{"type":"counter","version":1,"revision":3,"data":"old"},"commands":[{"name":"Add","payload":{"data":{"N":2}}}]}]}
< {"task_id":1,"decisions":[{"acceptance":{"reply":{"data":42}}}]}
> {"tasks":[{"id":2,"kind":"counter","key":"k","session":2,"base":"TASK_BASE_COLD","revision":3,"carried":{"type":"counter","version":3,"revision":3,"data":"new"},"commands":[{"name":"Add","payload":{"data":{"N":2}}}]}]}
< {"task_id":2,"failure":{"message":"*"}}
> {"tasks":[{"id":3,"kind":"counter","key":"k","session":3,"base":"TASK_BASE_COLD","revision":7,"carried":{"type":"counter","version":2,"revision":3,"data":{"N":1}},"commands":[{"name":"Add"}]}]}
< {"task_id":3,"failure":{"message":"*"}}
> {"tasks":[{"id":4,"kind":"counter","key":"k","session":4,"base":"TASK_BASE_COLD","revision":4,"events":[{"revision":1,"event":{"type":"Added","data":{"N":5}}},{"revision":2,"event":{"type":"gesta.deleted"}},{"revision":4,"event":{"type":"Added","data":{"N":2}}}],"commands":[{"name":"Add","payload":{"data":{"N":2}}}]}]}
< {"task_id":4,"kept":true,"revision":5,"decisions":[{"acceptance":{"reply":{"data":4}}}]}
`)
}

// rejectingRuntime is a server that rejects one attachment for each of its errors, and then records the handler's frames.
// For a nil error, it accepts the handler, sends a warning and ends the attachment.
type rejectingRuntime struct {
	gestav1.UnimplementedRuntimeServer
	mu     sync.Mutex
	errs   []error
	frames chan *gestav1.HandlerFrame
}

func (r *rejectingRuntime) Attach(s grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error {
	if _, err := s.Recv(); err != nil {
		return err
	}
	r.mu.Lock()
	if len(r.errs) > 0 {
		err := r.errs[0]
		r.errs = r.errs[1:]
		r.mu.Unlock()
		if err == nil {
			_ = s.Send(&gestav1.ServerFrame{Welcome: &gestav1.Welcome{Protocol: 1}})
			err = s.Send(&gestav1.ServerFrame{Warnings: []*gestav1.Warning{{Message: "this build lacks a command"}}})
		}
		return err
	}
	r.mu.Unlock()
	if err := s.Send(&gestav1.ServerFrame{Welcome: &gestav1.Welcome{Protocol: 1, NodeId: "n1"}}); err != nil {
		return err
	}
	for {
		f, err := s.Recv()
		if err != nil {
			return nil
		}
		r.frames <- f
	}
}

func serveRejecting(t *testing.T, refused ...error) (*rejectingRuntime, *Client) {
	r := &rejectingRuntime{errs: refused, frames: make(chan *gestav1.HandlerFrame, 16)}
	f := newFakeWith(t, func(s *grpc.Server) { gestav1.RegisterRuntimeServer(s, r) })
	return r, newClient(t, Options{}, f)
}

// Serve retries until a server accepts it, and sends Drain and Goodbye when its context is done.
func TestServeRetriesAndDrains(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		r, c := serveRejecting(t, failure(codes.Unavailable, "unavailable", "starting", nil), failure(codes.ResourceExhausted, "busy", "too many", nil))
		ctx, stop := context.WithCancel(t.Context())
		var node string
		err := c.Serve(ctx, Service{Name: "s", Kinds: []Kind{counterKind(nil)}, OnAttach: func(n string) { node = n; stop() }})
		if err != nil || node != "n1" {
			t.Fatal(err, node)
		}
		if f := <-r.frames; f.GetDrain() == nil {
			t.Errorf("the first frame is %v", f)
		}
		if f := <-r.frames; f.GetGoodbye() == nil {
			t.Errorf("the second frame is %v", f)
		}
	})
}

func TestServeRejected(t *testing.T) {
	_, c := serveRejecting(t, failure(codes.AlreadyExists, "exists", "another service serves it", nil))
	if err := c.Serve(t.Context(), Service{Name: "s", Kinds: []Kind{counterKind(nil)}}); CodeOf(err) != CodeExists {
		t.Error(err)
	}
	for _, kinds := range [][]Kind{
		{counterKind(nil), counterKind(nil)},
		{&Entity[counter, add, added]{Kind: "k"}},
		{&Entity[any, add, added]{Kind: "k", Decide: func(any, add, *About) (d Decision[added], err error) { return }, Fold: func(s any, _ added) any { return s }}},
		{&Entity[int, any, added]{Kind: "k", Decide: func(int, any, *About) (d Decision[added], err error) { return }, Fold: func(s int, _ added) int { return s }, Commands: Commands[any]{"N": nil}}},
		{&Entity[int, add, any]{Kind: "k", Decide: func(int, add, *About) (d Decision[any], err error) { return }, Fold: func(s int, _ any) int { return s }, Events: Events[any]{"A": {0: 1}, "B": {0: 2}}}},
		{&Entity[int, add, any]{Kind: "k", Decide: func(int, add, *About) (d Decision[any], err error) { return }, Fold: func(s int, _ any) int { return s }, Events: Events[any]{"gesta.deleted": {0: 1}}}},
	} {
		if err := c.Serve(t.Context(), Service{Name: "s", Kinds: kinds}); CodeOf(err) != CodeInvalid {
			t.Error(err)
		}
	}
}

// StartServing fails if the first attachment is refused or takes too long, and retries a later refusal.
func TestStartServing(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		refusal, starting := failure(codes.AlreadyExists, "exists", "another service serves it", nil), failure(codes.Unavailable, "unavailable", "starting", nil)
		var log lockedText
		attached := make(chan string, 2)
		s := Service{Name: "s", Kinds: []Kind{counterKind(nil)}, Logger: slog.New(slog.NewTextHandler(&log, nil)), OnAttach: func(n string) { attached <- n }}
		_, c := serveRejecting(t, starting, refusal)
		if _, err := c.StartServing(t.Context(), s); CodeOf(err) != CodeExists {
			t.Errorf("refused: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, c = serveRejecting(t, slices.Repeat([]error{starting}, 1000)...)
		if _, err := c.StartServing(ctx, s); CodeOf(err) != CodeUnavailable || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("no server: %v", err)
		}
		ctx, cancel = context.WithCancel(t.Context())
		_, c = serveRejecting(t, nil, refusal)
		stop, err := c.StartServing(ctx, s)
		if cancel(); err != nil {
			t.Fatal(err)
		}
		<-attached
		<-attached
		if stop(); !strings.Contains(log.String(), "another service serves it") || !strings.Contains(log.String(), "lacks a command") {
			t.Errorf("the log is %s", log.String())
		}
	})
}

// A warning about the build reaches the default logger if the service has none.
func TestServeWarnsWithoutLogger(t *testing.T) {
	var text lockedText
	defer log.SetOutput(log.Writer())
	log.SetOutput(&text) // the default logger writes there
	testkit.VirtualTime(t, func(t *testing.T) {
		_, c := serveRejecting(t, nil, failure(codes.AlreadyExists, "exists", "another service serves it", nil))
		if err := c.Serve(t.Context(), Service{Name: "s", Kinds: []Kind{counterKind(nil)}}); CodeOf(err) != CodeExists {
			t.Errorf("got %v", err)
		}
	})
	if !strings.Contains(text.String(), "lacks a command") {
		t.Errorf("the log is %q", text.String())
	}
}
