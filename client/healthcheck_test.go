package client

import (
	"context"
	"io"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// relay is a TCP proxy that can be frozen. Its connections then stay open but carry no data, like those of a suspended
// process.
type relay struct {
	listener net.Listener
	to       string
	dial     func(context.Context, string) (net.Conn, error)
	mu       sync.Mutex
	frozen   chan struct{} // freezes the connections that are accepted from now on
	wg       sync.WaitGroup
}

// freeze silences all current and future connections.
func (r *relay) freeze() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.frozen)
}

// blackhole silences the current connections, like a firewall that has dropped them. New connections work.
func (r *relay) blackhole() {
	r.freeze()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frozen = make(chan struct{})
}

func newRelay(t *testing.T, to *fake) *relay {
	t.Helper()
	l := testkit.Listen(t, "")
	r := &relay{listener: l, to: to.addr, dial: testkit.Dialer(t), frozen: make(chan struct{})}
	ctx, end := context.WithCancel(context.Background())
	r.wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			r.mu.Lock()
			frozen := r.frozen
			r.mu.Unlock()
			r.wg.Go(func() { r.forward(ctx, conn, frozen) })
		}
	})
	t.Cleanup(func() { _ = l.Close(); end(); r.wg.Wait() })
	return r
}

func (r *relay) forward(ctx context.Context, in net.Conn, frozen <-chan struct{}) {
	defer in.Close()
	out, err := r.dial(ctx, r.to)
	if err != nil {
		return
	}
	defer out.Close()
	defer context.AfterFunc(ctx, func() { _, _ = in.Close(), out.Close() })()
	var wg sync.WaitGroup
	for _, rpc := range [][2]net.Conn{{in, out}, {out, in}} {
		wg.Go(func() {
			buffer := make([]byte, 32<<10)
			for {
				n, err := rpc[0].Read(buffer)
				select {
				case <-frozen:
					<-ctx.Done()
					return
				default:
				}
				if _, werr := rpc[1].Write(buffer[:n]); err != nil || werr != nil {
					_, _ = in.Close(), out.Close()
					return
				}
			}
		})
	}
	wg.Wait()
}

// within limits the virtual time that the client may take to detect a frozen node.
const within = 8 * time.Second

func TestFollowerFailsOverFromFrozenNode(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		first, second := newFake(t), newFake(t)
		r := newRelay(t, first)
		c := newClient(t, Options{Addrs: []string{r.listener.Addr().String()}}, second)
		for _, f := range []*fake{first, second} {
			f.put(t, "a", "b")
		}
		reader := c.Read(t.Context(), ShardScope(1), ReadOptions{Follow: true})
		defer reader.Close()
		next := func(want string) {
			t.Helper()
			if e, err := reader.Next(); err != nil || e.ID != want {
				t.Fatalf("%+v %v, not %s", e, err, want)
			}
		}
		next("a")
		next("b")
		began := time.Now()
		r.freeze()
		second.put(t, "c")
		next("c")
		if took := time.Since(began); took > within {
			t.Errorf("failover from the frozen node took %v", took)
		}
	})
}

func TestIdleReaderStaysOnHealthyNode(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newFake(t)
		f.put(t, "a")
		c := newClient(t, Options{}, f)
		live := make(chan struct{}, 8)
		reader := c.Read(t.Context(), ShardScope(1), ReadOptions{Follow: true, OnLive: func() { live <- struct{}{} }})
		defer reader.Close()
		ended := make(chan error, 1)
		go func() {
			for {
				if _, err := reader.Next(); err != nil {
					ended <- err
					return
				}
			}
		}()
		<-live
		select {
		case <-live:
			t.Error("the reader reconnected")
		case err := <-ended:
			t.Error(err)
		case <-time.After(healthCheckInterval + healthCheckTimeout + healthCheckInterval/2): // two health checks
		}
		_ = c.Close()
		<-ended
	})
}

func TestReadCallIsHedged(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		first, second := newFake(t), newFake(t)
		second.topics = []string{"orders"}
		r := newRelay(t, first)
		c := newClient(t, Options{Addrs: []string{r.listener.Addr().String()}}, second)
		for range c.Topics(t.Context(), "") {
			t.Error("the first node has no topics")
		}
		r.freeze()
		began, found := time.Now(), 0
		for topic, err := range c.Topics(t.Context(), "") {
			if err != nil || topic.Name != "orders" {
				t.Errorf("%+v %v", topic, err)
			}
			found++
		}
		if took := time.Since(began); found != 1 || took > within {
			t.Errorf("%d topics after %v", found, took)
		}
		if c.nodes.current().addr != second.addr {
			t.Error("the frozen node is still in use")
		}
	})
}

func TestSuccessfulReadIsNotHedged(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		first, second := newFake(t), newFake(t)
		c := newClient(t, Options{}, first, second)
		for range c.Topics(t.Context(), "") {
			t.Error("the first node has no topics")
		}
		<-time.After(2 * hedgeDelay)
		if got := c.nodes.current().addr; got != first.addr {
			t.Errorf("the client uses %s, want the node that responded, %s", got, first.addr)
		}
	})
}

func TestWriteCallIsNotHedged(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		first, second := newFake(t), newFake(t)
		r := newRelay(t, first)
		c := newClient(t, Options{Addrs: []string{r.listener.Addr().String()}, Timeout: 2 * time.Second}, second)
		for range c.Topics(t.Context(), "") {
			t.Error("the first node has no topics")
		}
		r.freeze()
		if _, err := c.CreateTopic(t.Context(), "orders"); CodeOf(err) != CodeUnknownOutcome {
			t.Errorf("%v", err)
		}
		if len(second.topics) > 0 {
			t.Error("the write was also sent to the second node")
		}
	})
}

// put appends events through a separate client.
func (f *fake) put(t *testing.T, ids ...string) {
	t.Helper()
	c := newClient(t, Options{}, f)
	for _, id := range ids {
		if _, err := c.Append(t.Context(), Append{Topic: "t", Events: oneEvent(id)}); err != nil {
			t.Fatal(err)
		}
	}
}

// fakeRuntime accepts every handler and reports each attachment.
type fakeRuntime struct {
	gestav1.UnimplementedRuntimeServer
	attached chan string
	name     string
}

func (a *fakeRuntime) Attach(s grpc.BidiStreamingServer[gestav1.HandlerFrame, gestav1.ServerFrame]) error {
	if _, err := s.Recv(); err != nil {
		return err
	}
	if err := s.Send(&gestav1.ServerFrame{Welcome: &gestav1.Welcome{NodeId: a.name}}); err != nil {
		return err
	}
	a.attached <- a.name
	_, err := s.Recv()
	if err == io.EOF {
		return nil
	}
	return err
}

func TestHandlerFailsOverFromFrozenNode(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		came := make(chan string, 8)
		serve := func(name string) func(*grpc.Server) {
			return func(s *grpc.Server) { gestav1.RegisterRuntimeServer(s, &fakeRuntime{attached: came, name: name}) }
		}
		first, second := newFakeWith(t, serve("first")), newFakeWith(t, serve("second"))
		r := newRelay(t, first)
		c := newClient(t, Options{Addrs: []string{r.listener.Addr().String()}}, second)
		ctx, cancel := context.WithCancel(t.Context())
		served := make(chan error, 1)
		go func() { served <- c.Serve(ctx, Service{Name: "s", DrainTimeout: time.Millisecond}) }()
		if at := <-came; at != "first" {
			t.Errorf("attached to the %s", at)
		}
		r.freeze()
		select {
		case at := <-came:
			if at != "second" {
				t.Errorf("attached to the %s", at)
			}
		case <-time.After(within):
			t.Error("the handler stays at the frozen node")
		}
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}

// Calls are queued during a migration until the old node has answered everything. They must be sent even if that node's
// session breaks instead.
func TestQueuedCallsSurviveBrokenMigration(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		first, second := newFake(t), newFake(t)
		arrived := make(chan struct{})
		first.script = func(int, *gestav1.AppendCall) action { close(arrived); return action{skip: true} }
		c := newClient(t, Options{}, first, second)
		outcome := make(chan error, 3)
		send := func(key string) {
			_, err := c.Append(t.Context(), Append{Topic: "t", Key: key, Events: oneEvent(key)})
			outcome <- err
		}
		go send("a")
		<-arrived
		c.nodes.mu.Lock()
		c.nodes.leader = c.nodes.all[1]
		c.nodes.mu.Unlock()
		c.nodes.onLeaderChange()
		for _, key := range []string{"b", "c"} {
			go send(key)
		}
		for queued := 0; queued < 2; {
			c.appends.defaultLane.mu.Lock()
			queued = len(c.appends.defaultLane.queue)
			c.appends.defaultLane.mu.Unlock()
			runtime.Gosched()
		}
		first.server.Stop()
		for range 3 {
			if err := <-outcome; err != nil {
				t.Error(err)
			}
		}
	})
}
