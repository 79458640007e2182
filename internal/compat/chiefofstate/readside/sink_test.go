package readside

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// stored returns an entity event as a subscription would deliver it.
func stored(t testing.TB, entity string) subscription.Event {
	t.Helper()
	meta := &cospb.MetaData{EntityId: entity, RevisionNumber: 7, RevisionDate: timestamppb.Now(), Headers: []*cospb.Header{
		{Key: "x-bin", Value: &cospb.Header_BytesValue{BytesValue: []byte{0, 1}}},
	}}
	what := message("test.Added", "x")
	what.TypeUrl = "example.com/test.Added"
	e := codec.EncodeEvent("1", what, meta)
	e.Metadata["traceparent"] = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	encoded, err := proto.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	state, err := codec.EncodeState(message("test.List", "wx"), meta)
	if err != nil {
		t.Fatal(err)
	}
	s := &event.State{}
	s.Type, s.ContentType, s.Data = state.Type, state.ContentType, state.Data
	return subscription.Event{View: eventwire.View{Event: encoded, Type: []byte(e.GetType()), Key: []byte(entity), Revision: 7}, State: s}
}

func open(t testing.TB, d Definition, tags int) subscription.Sink {
	t.Helper()
	r, err := Open(chiefofstate.Keepalive{})(d.Spec(tags))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Sink.Close)
	return r.Sink
}

// TestTags checks that the tag header matches Chief of State's tags, and that IDs are sanitized for use in headers.
func TestTags(t *testing.T) {
	h := &readHandler{}
	at, _ := serveRead(t, h)
	for tags, want := range map[int]map[string]int{
		9:  {"ä": 3, "日本": 0, "😀": 7, "polygenelubricants": 2},
		16: {"ä": 4, "日本": 7, "😀": 3, "polygenelubricants": 0},
	} {
		for i, tag := range map[int][]int{9: {5, 4, 3, 2, 1, 0, 8, 7, 6, 5}, 16: {7, 6, 5, 4, 3, 2, 1, 0, 15, 14}}[tags] {
			want[fmt.Sprintf("test-id-%d", i)] = tag
		}
		s := open(t, Definition{ID: "r", Handler: at}, tags)
		for entity, tag := range want {
			if err := s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, entity)}); err != nil {
				t.Fatal(err)
			}
			all := h.callsFor(entity)
			headers := all[len(all)-1].metadata
			id := map[string]string{"ä": "?", "日本": "??", "😀": "?"}[entity]
			if id == "" {
				id = entity
			}
			if got := headers.Get("x-cos-event-tag"); len(got) != 1 || got[0] != strconv.Itoa(tag) {
				t.Errorf("with %d tags, %q has tag %v, want %d", tags, entity, got, tag)
			}
			if got := headers.Get("x-cos-entity-id"); len(got) != 1 || got[0] != id {
				t.Errorf("the id %q is sent as %q", entity, got)
			}
		}
	}
}

// TestHandlerRequest compares the event, state, metadata and headers with the stored values. Proxy variables must be
// ignored.
func TestHandlerRequest(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("request went through the proxy") }))
	defer proxy.Close()
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		t.Setenv(name, proxy.URL)
	}
	h := &readHandler{}
	at, _ := serveRead(t, h)
	e := stored(t, "a")
	if err := open(t, Definition{ID: "READSIDE_1", Handler: at}, 9).Deliver(testcluster.Context(t), []subscription.Event{e}); err != nil {
		t.Fatal(err)
	}
	got := h.callsFor("a")[0]
	kept, err := codec.DecodeState(e.State.Data)
	if err != nil || !proto.Equal(got.GetMeta(), kept.GetMeta()) || !proto.Equal(got.GetState(), message("test.List", "wx")) ||
		got.GetEvent().GetTypeUrl() != "example.com/test.Added" || string(got.GetEvent().GetValue()) != "x" || got.GetReadSideId() != "READSIDE_1" {
		t.Errorf("%v %v", got, err)
	}
	if trace := got.metadata.Get("traceparent"); len(trace) != 1 || !strings.HasPrefix(trace[0], "00-4bf9") {
		t.Errorf("the trace is %v", trace)
	}
}

// faultOf returns the fault class of a sink error.
func faultOf(t *testing.T, err error) subscription.Fault {
	t.Helper()
	f, is := err.(*subscription.Failure)
	if !is {
		t.Fatalf("%v is not a subscription.Failure", err)
	}
	return f.Fault
}

// TestFailureClassification checks which failures are subject to the failure policy and which are retried indefinitely.
func TestFailureClassification(t *testing.T) {
	h := &readHandler{}
	at, handler := serveRead(t, h)
	s := open(t, Definition{ID: "r", Handler: at, Timeout: testkit.Timeout}, 9)
	deliver := func() subscription.Fault {
		t.Helper()
		return faultOf(t, s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")}))
	}
	h.reachable(func(context.Context, *cospb.HandleReadSideRequest) (bool, error) { return false, nil })
	if f := deliver(); f != subscription.FaultEvent {
		t.Errorf("successful = false: got fault %d", f)
	}
	for code := codes.Canceled; code <= codes.Unauthenticated; code++ {
		h.reachable(func(context.Context, *cospb.HandleReadSideRequest) (bool, error) {
			return false, status.Error(code, "no")
		})
		want := subscription.FaultEvent
		if code == codes.Unavailable || code == codes.Canceled || code == codes.Unimplemented {
			want = subscription.FaultTransient
		}
		if f := deliver(); f != want {
			t.Errorf("%s: got fault %d", code, f)
		}
	}
	h.reachable(func(ctx context.Context, _ *cospb.HandleReadSideRequest) (bool, error) {
		<-ctx.Done()
		return false, ctx.Err()
	})
	hasty := open(t, Definition{ID: "r", Handler: at, Timeout: 50 * time.Millisecond}, 9)
	testkit.Eventually(t, "a timeout is the event's fault", func() bool { // it is transient while the sink connects
		return faultOf(t, hasty.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")})) == subscription.FaultEvent
	})
	handler.stop()
	if f := deliver(); f != subscription.FaultTransient {
		t.Errorf("stopped handler: got fault %d", f)
	}
}

// TestFrozenHandler checks that a handler that accepts connections but never responds counts as unreachable.
func TestFrozenHandler(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	host, port, _ := net.SplitHostPort(l.Addr().String())
	number, _ := strconv.Atoi(port)
	for _, httpHandler := range []bool{false, true} {
		s := open(t, Definition{ID: "r", Handler: chiefofstate.Handler{Host: host, Port: number, HTTP: httpHandler}, Timeout: 50 * time.Millisecond}, 9)
		if f := faultOf(t, s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")})); f != subscription.FaultTransient {
			t.Errorf("HTTP=%v: got fault %d", httpHandler, f)
		}
	}
}

// TestOverHTTP checks the JSON request and the interpretation of responses.
func TestOverHTTP(t *testing.T) {
	var code int
	var resp, path string
	var headers http.Header
	var body map[string]any
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, headers = r.Method+" "+r.URL.Path, r.Header
		text, _ := io.ReadAll(r.Body)
		body = nil
		_ = json.Unmarshal(text, &body)
		w.WriteHeader(code)
		_, _ = io.WriteString(w, resp)
	}))
	defer server.Close()
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	number, _ := strconv.Atoi(port)
	s := open(t, Definition{ID: "r", Handler: chiefofstate.Handler{Host: host, Port: number, HTTP: true}}, 9)
	for _, one := range []struct {
		code   int
		answer string
		fine   bool
		fault  subscription.Fault
	}{
		{200, `{"successful":true}`, true, 0}, {200, `{"successful":"true"}`, true, 0}, {200, `{"successful":1}`, true, 0},
		{200, `{}`, false, subscription.FaultEvent}, {200, `{"successful":false}`, false, subscription.FaultEvent}, {200, `oh`, false, subscription.FaultEvent},
		{201, `{"successful":true}`, false, subscription.FaultEvent}, {500, "no", false, subscription.FaultEvent}, {302, "", false, subscription.FaultEvent},
		{502, "", false, subscription.FaultTransient}, {503, "", false, subscription.FaultTransient},
	} {
		code, resp = one.code, one.answer
		err := s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "ä")})
		if one.fine != (err == nil) || err != nil && faultOf(t, err) != one.fault {
			t.Errorf("%d %s: got %v", one.code, one.answer, err)
		}
	}
	if path != "POST /v1/readside/handle" || headers.Get("X-Cos-Entity-Id") != "?" || headers.Get("X-Cos-Event-Tag") != "3" || headers.Get("Content-Type") != "application/json" {
		t.Errorf("%s with %v", path, headers)
	}
	if meta, _ := body["meta"].(map[string]any); body["read_side_id"] != "r" || body["event"] == nil || body["state"] == nil || meta["revision_number"] != 7.0 {
		t.Errorf("the body is %v", body)
	}
	server.Close()
	if f := faultOf(t, s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")})); f != subscription.FaultTransient {
		t.Errorf("stopped handler: got fault %d", f)
	}
}

func TestConnectionsExpire(t *testing.T) {
	h, clients := &readHandler{}, make(chan string, 3)
	h.reachable(func(ctx context.Context, _ *cospb.HandleReadSideRequest) (bool, error) {
		from, _ := peer.FromContext(ctx)
		clients <- from.Addr.String()
		return true, nil
	})
	at, _ := serveRead(t, h)
	s := open(t, Definition{ID: "a", Handler: at}, 1).(*sink)
	for _, age := range []time.Duration{0, 0, 2 * subscription.MaxConnAge} {
		s.opened = time.Now().Add(-age)
		s.handler.(*grpcHandler).conn.opened = s.opened
		if err := s.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")}); err != nil {
			t.Fatal(err)
		}
	}
	if from := []string{<-clients, <-clients, <-clients}; from[0] != from[1] || from[1] == from[2] {
		t.Errorf("the calls came from %v; want a new connection only for the last", from)
	}
}
