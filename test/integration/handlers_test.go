package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// registerState is the state of the entity kind used to test every handler transport. Its commands select the failure to
// simulate.
type registerState struct {
	N   int    `json:"n"`
	Pad string `json:"pad,omitempty"`
}

type order struct {
	By   int    `json:"by,omitempty"`
	What string `json:"what,omitempty"`
}

type sold struct {
	By  int    `json:"by"`
	Pad string `json:"pad,omitempty"`
}

// registerHandler is the handler for tills. It asks for a retry the first time that it sees each "later" command.
type registerHandler struct {
	hang chan struct{}
	mu   sync.Mutex
	late map[string]bool
}

const oversizedBytes = 300 << 10 // exceeds the reply and state limits

func (d *registerHandler) decide(s registerState, o order, id string) (events []sold, reply any, end bool, err error) {
	switch o.What {
	case "no":
		return nil, nil, false, client.Reject("sold_out", "none is left").With("n", fmt.Sprint(s.N))
	case "later":
		d.mu.Lock()
		defer d.mu.Unlock()
		if !d.late[id] {
			d.late[id] = true
			return nil, nil, false, client.RetryAfter(time.Millisecond, "not yet")
		}
	case "fail":
		return nil, nil, false, errors.New("a fault")
	case "panic":
		panic("requested by the test")
	case "hang":
		<-d.hang
	case "large reply":
		return nil, strings.Repeat("x", oversizedBytes), false, nil
	case "large state":
		return []sold{{By: 1, Pad: strings.Repeat("x", oversizedBytes)}}, nil, false, nil
	case "end":
		return nil, nil, true, nil
	case "look":
		return nil, s.N, false, nil
	}
	return []sold{{By: o.By}}, s.N + o.By, false, nil
}

func fold(s registerState, e sold) registerState {
	s.N += e.By
	s.Pad += e.Pad
	return s
}

func (d *registerHandler) entity() *client.Entity[registerState, order, sold] {
	return &client.Entity[registerState, order, sold]{
		Kind: "till", StateType: "till", SnapshotEvery: 2, Timeout: 4 * time.Second, Fold: fold,
		Decide: func(s registerState, o order, about *client.About) (client.Decision[sold], error) {
			events, reply, end, err := d.decide(s, o, about.ID)
			return client.Decision[sold]{Events: events, Reply: reply, Delete: end}, err
		},
		Commands: client.Commands[order]{"Sell": {}}, Events: client.Events[sold]{"Sold": {0: {}}},
	}
}

// ServeHTTP serves the handler as a webhook, which is stateless between requests.
func (d *registerHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct {
		State    *struct{ Data registerState }
		Events   []struct{ Data sold }
		Commands []struct {
			ID   string
			Data order
		}
		WantState bool `json:"want_state"`
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s := registerState{}
	if q.State != nil {
		s = q.State.Data
	}
	for _, e := range q.Events {
		s = fold(s, e.Data)
	}
	state := func() any { return map[string]any{"type": "till", "data": s} }
	decisions := []any{}
	for _, c := range q.Commands {
		events, reply, end, err := d.decide(s, c.Data, c.ID)
		var no *client.Rejection
		var later *client.Retry
		switch {
		case errors.As(err, &no):
			decisions = append(decisions, map[string]any{"reject": map[string]any{"code": no.Code, "message": no.Message, "details": no.Details}})
			continue
		case errors.As(err, &later):
			decisions = append(decisions, map[string]any{"retry": map[string]any{"after_ms": 1, "message": later.Message}})
			continue
		case err != nil:
			decisions = append(decisions, map[string]any{"failure": err.Error()})
			continue
		}
		written := []any{}
		for _, e := range events {
			written = append(written, map[string]any{"type": "Sold", "data": e})
			s = fold(s, e)
		}
		one := map[string]any{"events": written, "state": state(), "delete": end}
		if reply != nil {
			one["reply"] = map[string]any{"data": reply}
		}
		decisions = append(decisions, one)
	}
	resp := map[string]any{"decisions": decisions}
	if q.WantState {
		resp["state"] = state()
	}
	_ = json.NewEncoder(w).Encode(resp)
}

// handlerTransports returns, for each handler transport, a function that starts a node with the handler attached.
func handlerTransports(d *registerHandler) map[string]func(t *testing.T) *testcluster.Node {
	serve := func(t *testing.T, run func(ctx context.Context, s client.Service) error) {
		ctx, stop := context.WithCancel(context.Background())
		attached, served := make(chan struct{}, 1), make(chan error, 1)
		go func() {
			served <- run(ctx, client.Service{Name: "tills", Kinds: []client.Kind{d.entity()}, DrainTimeout: time.Millisecond, OnAttach: func(string) { attached <- struct{}{} }})
		}()
		t.Cleanup(func() {
			stop()
			if err := <-served; err != nil {
				t.Error(err)
			}
		})
		select {
		case <-attached:
		case err := <-served:
			t.Fatal(err)
		}
	}
	return map[string]func(t *testing.T) *testcluster.Node{
		"attached": func(t *testing.T) *testcluster.Node {
			n := testcluster.StartNode(t)
			c := n.Client()
			serve(t, c.Serve)
			return n
		},
		"in process": func(t *testing.T) *testcluster.Node {
			n := testcluster.StartNode(t)
			serve(t, func(ctx context.Context, s client.Service) error {
				return client.ServeLocal(ctx, func(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
					return n.Attach(ctx, hello)
				}, s)
			})
			return n
		},
		"webhook": func(t *testing.T) *testcluster.Node {
			hook := testcluster.ServeHTTP(t, d)
			file := filepath.Join(t.TempDir(), "webhooks.json")
			text := fmt.Sprintf(`{"handlers":[{"url":%q,"service":"tills","timeout":"8s","kinds":[{"name":"till","timeout":"4s","commands":[{"name":"Sell"}],"events":[{"name":"Sold"}],"state":{"name":"till"},"snapshots":{"every":2}}]}]}`, hook.URL)
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			c := testcluster.DefaultConfig(t)
			c.Webhooks = file
			return start(t, c)
		},
	}
}

// Every handler transport gives the same results for the same commands, and contains handler faults in the same way.
func TestEveryHandlerTransport(t *testing.T) {
	for _, name := range []string{"attached", "in process", "webhook"} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				d := &registerHandler{hang: make(chan struct{}), late: map[string]bool{}}
				n := handlerTransports(d)[name](t)
				release := sync.OnceFunc(func() { close(d.hang) })
				t.Cleanup(release)
				w := &transportTest{T: t, client: n.Client(), conn: connect(t, n)}
				w.testDecisions()
				w.testRejections()
				w.testFaultIsolation()
				w.testHang(release)
				w.testDeletion()
			})
		})
	}
}

// transportTest runs the checks against one handler transport.
type transportTest struct {
	*testing.T
	client *client.Client
	conn   *grpc.ClientConn // for calls that must not be retried
}

func (t *transportTest) send(key string, o order, opts ...func(*client.Command)) (client.Outcome, error) {
	t.Helper()
	data, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	c := client.Command{Kind: "till", Key: key, Name: "Sell", Payload: client.Payload{Data: data}}
	for _, set := range opts {
		set(&c)
	}
	return t.client.Execute(t.Context(), c)
}

func (t *transportTest) mustSucceed(key string, o order, reply string, revision uint64, opts ...func(*client.Command)) client.Outcome {
	t.Helper()
	out, err := t.send(key, o, opts...)
	if err != nil || string(out.Reply.Data) != reply || out.Revision != revision {
		t.Fatalf("%+v: %s at %d, %v; want %s at %d", o, out.Reply.Data, out.Revision, err, reply, revision)
	}
	return out
}

// mustFail sends a command that must fail with the given code.
func (t *transportTest) mustFail(key string, o order, code client.Code, opts ...func(*client.Command)) *client.Error {
	t.Helper()
	_, err := t.send(key, o, opts...)
	var e *client.Error
	if !errors.As(err, &e) || e.Code != code {
		t.Fatalf("%+v: %v; want %s", o, err, code)
	}
	return e
}

func withCommandID(id string) func(*client.Command) { return func(c *client.Command) { c.ID = id } }

func (t *transportTest) testDecisions() {
	t.Helper()
	for i := 1; i <= 5; i++ {
		t.mustSucceed("a", order{By: 2}, fmt.Sprint(2*i), uint64(i), withCommandID(fmt.Sprint("c", i)))
	}
	if out := t.mustSucceed("a", order{By: 2}, "4", 2, withCommandID("c2")); !out.Repeated {
		t.Error("a duplicate was not reported as such")
	}
	t.mustSucceed("a", order{What: "later", By: 1}, "11", 6)
	t.mustSucceed("a", order{What: "look"}, "11", 6)
	out := t.mustSucceed("a", order{By: 1}, "12", 7, func(c *client.Command) { c.ReturnState = true })
	var s registerState
	if out.State == nil || out.State.Into(&s) != nil || s.N != 12 {
		t.Errorf("the state afterwards is %+v", out.State)
	}
	for revision, n := range map[uint64]int{1: 2, 4: 8, 7: 12} {
		got, err := t.client.State(t.Context(), "till", "a", client.AtRevision(revision))
		if s = (registerState{}); err != nil || got.Into(&s) != nil || s.N != n {
			t.Errorf("at %d: %+v %v", revision, s, err)
		}
	}
}

func (t *transportTest) testRejections() {
	t.Helper()
	if no := t.mustFail("a", order{What: "no"}, client.CodeRejected); no.Details["rejection_code"] != "sold_out" || no.Details["n"] != "12" || no.Message != "none is left" {
		t.Errorf("the rejection is %+v", no)
	}
	if e := t.mustFail("a", order{By: 1}, client.CodeConflict, func(c *client.Command) { c.Expect = client.Revision(3) }); e.Details["actual_revision"] != "7" {
		t.Errorf("the conflict is %+v", e)
	}
	t.mustFail("a", order{By: 1}, client.CodeInvalid, func(c *client.Command) { c.Name = "Steal" })
}

// testFaultIsolation triggers each handler fault for one entity, and checks that it and another entity keep working.
func (t *transportTest) testFaultIsolation() {
	t.Helper()
	for _, what := range []string{"fail", "panic"} {
		if e := t.mustFail("a", order{What: what}, client.CodeInternal); e.Details["reason"] != "handler_failed" {
			t.Errorf("%s: %+v", what, e)
		}
		t.mustSucceed("b", order{What: "look"}, "0", 0)
	}
	t.mustFail("a", order{What: "large reply"}, client.CodeTooLarge)
	t.mustFail("a", order{What: "large state"}, client.CodeTooLarge)
	t.mustSucceed("a", order{By: 1}, "13", 8)
}

// testHang blocks a decision indefinitely. Its caller must get a timely error, and other entities must not be blocked.
func (t *transportTest) testHang(release func()) {
	t.Helper()
	var other sync.WaitGroup
	other.Go(func() {
		_, err := gestav1.NewEntitiesClient(t.conn).Execute(t.Context(), &gestav1.ExecuteRequest{Kind: "till", Key: "hangs", Command: "Sell", Payload: &gestav1.Payload{Data: []byte(`{"what":"hang"}`)}})
		if code, details := codeOf(t.T, err); code != "unavailable" && code != "internal" || code == "unavailable" && details["reason"] != "handler_timeout" {
			t.Error(err)
		}
	})
	for i := 1; i <= 3; i++ {
		t.mustSucceed("b", order{By: 1}, fmt.Sprint(i), uint64(i))
	}
	other.Wait()
	release()
	t.mustSucceed("hangs", order{By: 1}, "1", 1) // the late decision was discarded
}

func (t *transportTest) testDeletion() {
	t.Helper()
	t.mustSucceed("b", order{What: "end"}, "", 4)
	t.mustFail("b", order{By: 1}, client.CodeGone)
	topic, err := t.client.Topic(t.Context(), "till")
	if err != nil || topic.Events != 13 { // eight for a, three and a tombstone for b, one for hangs
		t.Errorf("the log has %d events: %v", topic.Events, err)
	}
}
