package client

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fake is a server with an in-memory log. It validates appends like the real server, and a script can inject faults.
type fake struct {
	gestav1.UnimplementedLogServer
	gestav1.UnimplementedTopicsServer
	gestav1.UnimplementedNodeServer
	addr     string
	server   *grpc.Server
	listener net.Listener
	extra    func(*grpc.Server) // registers additional services

	mu       sync.Mutex
	log      []*gestav1.RecordedEvent
	heads    map[string]uint64
	ids      map[string]uint64 // stream and ID → offset
	seen     []string          // first event ID of each call, in order of arrival
	timeouts []*durationpb.Duration
	opened   int
	meta     metadata.MD
	// script, if set, chooses the action for each call before it is processed.
	script func(n int, call *gestav1.AppendCall) action
	// frames is the number of events per Read frame. Each entry of breakAfter breaks one Read after that many events.
	frames     int
	breakAfter []int
	reads      []*gestav1.ReadRequest
	rejectRead []error
	refused    func(left int) // optional; called for each error from rejectRead
	appended   chan struct{}  // closed and replaced when the log grows
	topics     []string
	before     *gestav1.AppendReply
	after      *gestav1.AppendReply
}

// action is a fault to inject into a call.
type action struct {
	reject         string // reject with this code, without processing
	unknownOutcome bool   // process, but answer with unknown_outcome
	skip           bool   // neither process nor answer
	silent         bool   // process, but do not answer
	hang           bool   // break the stream, after processing unless skip is set
	last           bool   // answer after the other calls of the frame
	before         bool   // answer just before the stream's next call
	after          bool   // answer just after the stream's next call
}

func newFake(t testing.TB) *fake { return newFakeWith(t, nil) }

// replyLatency is how long a scripted reply travels. In virtual time, it would otherwise arrive exactly at a deadline.
const replyLatency = time.Millisecond

// An atomicTime that was never set must lie in the past, also in virtual time, which starts in the year 2000.
func init() { monotonicEpoch = time.Unix(0, 0) }

// newFakeWith is like newFake, with additional services.
func newFakeWith(t testing.TB, extra func(*grpc.Server)) *fake {
	f := &fake{heads: map[string]uint64{}, ids: map[string]uint64{}, frames: 2, appended: make(chan struct{}), extra: extra}
	f.serve(t, testkit.Listen(t, ""))
	return f
}

func (f *fake) serve(t testing.TB, l net.Listener, opts ...grpc.ServerOption) {
	f.addr = l.Addr().String()
	f.server = grpc.NewServer(append(opts, grpc.MaxRecvMsgSize(maxRequest+frameTarget))...)
	gestav1.RegisterLogServer(f.server, f)
	gestav1.RegisterTopicsServer(f.server, f)
	gestav1.RegisterNodeServer(f.server, f)
	if f.extra != nil {
		f.extra(f.server)
	}
	served, server := make(chan struct{}), f.server // f.server may be replaced later
	f.listener = l
	go func() {
		defer close(served)
		_ = server.Serve(l) // returns on Stop
	}()
	t.Cleanup(func() { server.Stop(); <-served })
}

// newClient returns a client for the given fakes.
func newClient(t testing.TB, o Options, fakes ...*fake) *Client {
	for _, f := range fakes {
		o.Addrs = append(o.Addrs, f.addr)
	}
	if testkit.IsVirtual(t) {
		o.Dial = testkit.Dialer(t)
	} else if o.Timeout == 0 {
		o.Timeout = longTimeout
	}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func failure(code codes.Code, reason, message string, details map[string]string) error {
	st, err := status.New(code, message).WithDetails(&errdetails.ErrorInfo{Reason: reason, Domain: "gesta", Metadata: details})
	if err != nil {
		panic(err)
	}
	return st.Err()
}

func (f *fake) AppendStream(s grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse]) error {
	f.mu.Lock()
	f.opened++
	f.meta, _ = metadata.FromIncomingContext(s.Context())
	f.mu.Unlock()
	for {
		in, err := s.Recv()
		if err != nil {
			return nil // the client disconnected
		}
		out, broken := f.frame(in)
		if len(out.GetReplies()) > 0 {
			if err := s.Send(out); err != nil {
				return err
			}
		}
		if broken {
			return status.Error(codes.Unavailable, "the wire was cut")
		}
	}
}

func (f *fake) frame(in *gestav1.AppendStreamRequest) (*gestav1.AppendStreamResponse, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := &gestav1.AppendStreamResponse{}
	var late []*gestav1.AppendReply
	for _, call := range in.GetCalls() {
		a := action{}
		if f.script != nil {
			a = f.script(len(f.seen), call)
		}
		f.timeouts = append(f.timeouts, call.GetTimeout())
		f.seen = append(f.seen, firstID(call))
		reply := &gestav1.AppendReply{CallId: call.GetCallId()}
		switch {
		case a.skip:
		case a.reject != "":
			reply.Outcome = &gestav1.AppendReply_Error{Error: &gestav1.Error{Code: a.reject, Message: "so says the script"}}
		default:
			f.process(call.GetRequest(), reply)
		}
		if a.unknownOutcome {
			reply.Outcome = &gestav1.AppendReply_Error{Error: &gestav1.Error{Code: "unknown_outcome", Message: "who knows"}}
		}
		if a.hang {
			return out, true
		}
		waited := f.after
		if f.before != nil {
			out.Replies = append(out.Replies, f.before)
		}
		f.before, f.after = nil, nil
		switch {
		case a.before:
			f.before = reply
		case a.after:
			f.after = reply
		case a.last:
			late = append(late, reply)
		case !a.silent && !a.skip:
			out.Replies = append(out.Replies, reply)
		}
		if waited != nil {
			out.Replies = append(out.Replies, waited)
		}
	}
	out.Replies = append(out.Replies, late...)
	return out, false
}

func firstID(call *gestav1.AppendCall) string {
	for _, s := range call.GetRequest().GetStreams() {
		for _, e := range s.GetEvents() {
			return e.GetId()
		}
	}
	return ""
}

func nameOf(s *gestav1.StreamAppend) string { return s.GetTopic() + "/" + s.GetKey() }

// process imitates the real server: it checks for duplicate IDs, then checks expectations, then appends.
func (f *fake) process(r *gestav1.AppendRequest, reply *gestav1.AppendReply) {
	refuse := func(code string, details map[string]string) {
		reply.Outcome = &gestav1.AppendReply_Error{Error: &gestav1.Error{Code: code, Message: "the log says no", Details: details}}
	}
	res := &gestav1.AppendResponse{}
	for _, s := range r.GetStreams() {
		if len(s.GetEvents()) == 0 {
			refuse("invalid", map[string]string{"field": "streams[0].events"})
			return
		}
		if off, ok := f.ids[nameOf(s)+"\x00"+s.GetEvents()[0].GetId()]; ok {
			res.Repeated = true
			rev := f.log[off-1].GetRevision()
			n := uint64(len(s.GetEvents()))
			res.Streams = append(res.Streams, &gestav1.StreamOutcome{FirstRevision: rev, LastRevision: rev + n - 1, FirstOffset: off, LastOffset: off + n - 1})
		}
	}
	if res.Repeated {
		res.Position = position.Position{Shard: 1, History: 7, Offset: res.Streams[len(res.Streams)-1].GetLastOffset()}.String()
		reply.Outcome = &gestav1.AppendReply_Response{Response: res}
		return
	}
	for _, s := range r.GetStreams() {
		if !satisfies(s.GetExpectation(), f.heads[nameOf(s)]) {
			refuse("conflict", map[string]string{"actual_revision": "9"})
			return
		}
	}
	for _, s := range r.GetStreams() {
		res.Streams = append(res.Streams, f.write(s))
	}
	res.Position = position.Position{Shard: 1, History: 7, Offset: uint64(len(f.log))}.String()
	reply.Outcome = &gestav1.AppendReply_Response{Response: res}
}

func satisfies(x *gestav1.Expectation, head uint64) bool {
	switch rule := x.GetRule().(type) {
	case *gestav1.Expectation_Revision:
		return head == rule.Revision
	case *gestav1.Expectation_State:
		return rule.State == gestav1.StreamState_STREAM_STATE_NONE && head == 0 || rule.State == gestav1.StreamState_STREAM_STATE_EXISTS && head > 0
	}
	return true
}

func (f *fake) write(s *gestav1.StreamAppend) *gestav1.StreamOutcome {
	name := nameOf(s)
	o := &gestav1.StreamOutcome{FirstRevision: f.heads[name] + 1, FirstOffset: uint64(len(f.log)) + 1}
	for _, e := range s.GetEvents() {
		f.heads[name]++
		f.log = append(f.log, &gestav1.RecordedEvent{
			Event: e, Offset: uint64(len(f.log)) + 1, Revision: f.heads[name], Topic: s.GetTopic(), Key: s.GetKey(), RecordedUnixNanos: 1e18,
		})
		f.ids[name+"\x00"+e.GetId()] = uint64(len(f.log))
	}
	o.LastRevision, o.LastOffset = f.heads[name], uint64(len(f.log))
	close(f.appended)
	f.appended = make(chan struct{})
	return o
}

// stream returns the IDs of a stream's events in order.
func (f *fake) stream(name string) (ids []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range f.log {
		if e.GetTopic()+"/"+e.GetKey() == name {
			ids = append(ids, e.GetEvent().GetId())
		}
	}
	return ids
}

// receivedIDs returns the first event ID of each call received.
func (f *fake) receivedIDs() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.seen)
}

// fill appends n events to a stream without a client.
func (f *fake) fill(topic, key string, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for range n {
		f.write(&gestav1.StreamAppend{Topic: topic, Key: key, Events: []*gestav1.Event{{Id: NewID(), Type: "T", Data: []byte("data")}}})
	}
}

// restartFake restarts a stopped server at its previous address.
func restartFake(t *testing.T, f *fake) {
	t.Helper()
	f.serve(t, relisten(t, f))
}

// relisten listens on the address of a stopped server.
func relisten(t testing.TB, f *fake) net.Listener {
	t.Helper()
	_ = f.listener.Close() // Stop misses it if Serve has not started yet
	return testkit.Listen(t, f.addr)
}
