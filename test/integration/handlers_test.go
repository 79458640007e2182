package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// till is the state of the entity kind used to test every handler transport. Its commands select the failure to
// simulate.
type till struct {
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

// tillHandler is the handler for tills. It asks for a retry the first time that it sees each "later" command.
type tillHandler struct {
	hang chan struct{}
	mu   sync.Mutex
	late map[string]bool
}

const tooMuch = 300 << 10 // exceeds the reply and state limits

func (d *tillHandler) decide(s till, o order, id string) (events []sold, reply any, end bool, err error) {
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
		return nil, strings.Repeat("x", tooMuch), false, nil
	case "large state":
		return []sold{{By: 1, Pad: strings.Repeat("x", tooMuch)}}, nil, false, nil
	case "end":
		return nil, nil, true, nil
	case "look":
		return nil, s.N, false, nil
	}
	return []sold{{By: o.By}}, s.N + o.By, false, nil
}

func fold(s till, e sold) till {
	s.N += e.By
	s.Pad += e.Pad
	return s
}

func (d *tillHandler) entity() *client.Entity[till, order, sold] {
	return &client.Entity[till, order, sold]{
		Kind: "till", StateType: "till", SnapshotEvery: 2, Timeout: 4 * time.Second, Fold: fold,
		Decide: func(s till, o order, about *client.About) (client.Decision[sold], error) {
			events, reply, end, err := d.decide(s, o, about.ID)
			return client.Decision[sold]{Events: events, Reply: reply, Delete: end}, err
		},
		Commands: client.Commands[order]{"Sell": {}}, Events: client.Events[sold]{"Sold": {0: {}}},
	}
}

// ServeHTTP serves the handler as a webhook, which is stateless between requests.
func (d *tillHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct {
		State    *struct{ Data till }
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
	s := till{}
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
	answer := map[string]any{"decisions": decisions}
	if q.WantState {
		answer["state"] = state()
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// handlerTransports returns, for each handler transport, a function that starts a node with the handler attached.
func handlerTransports(d *tillHandler) map[string]func(t *testing.T) *node.Node {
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
	return map[string]func(t *testing.T) *node.Node{
		"attached": func(t *testing.T) *node.Node {
			n := start(t, testConfig(t, t.TempDir()))
			c := clientOf(t, n)
			serve(t, c.Serve)
			return n
		},
		"in process": func(t *testing.T) *node.Node {
			n := start(t, testConfig(t, t.TempDir()))
			serve(t, func(ctx context.Context, s client.Service) error {
				return client.ServeLocal(ctx, func(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
					return n.Attach(ctx, hello)
				}, s)
			})
			return n
		},
		"webhook": func(t *testing.T) *node.Node {
			hook := httptest.NewUnstartedServer(d)
			hook.Config.ErrorLog = log.New(io.Discard, "", 0) // silence the logged panics
			hook.Start()
			t.Cleanup(hook.Close)
			file := filepath.Join(t.TempDir(), "webhooks.json")
			text := fmt.Sprintf(`{"handlers":[{"url":%q,"service":"tills","timeout":"8s","kinds":[{"name":"till","timeout":"4s","commands":[{"name":"Sell"}],"events":[{"name":"Sold"}],"state":{"name":"till"},"snapshots":{"every":2}}]}]}`, hook.URL)
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			c := testConfig(t, t.TempDir())
			c.Webhooks = file
			return start(t, c)
		},
	}
}

// Every handler transport gives the same results for the same commands, and contains handler faults in the same way.
func TestEveryHandlerTransport(t *testing.T) {
	for _, name := range []string{"attached", "in process", "webhook"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the test waits for a handler timeout
			d := &tillHandler{hang: make(chan struct{}), late: map[string]bool{}}
			n := handlerTransports(d)[name](t)
			release := sync.OnceFunc(func() { close(d.hang) })
			t.Cleanup(release)
			w := &transportTest{T: t, client: clientOf(t, n), conn: connect(t, n)}
			w.decides()
			w.refuses()
			w.contains()
			w.hangs(release)
			w.ends()
		})
	}
}

// transportTest runs the checks against one handler transport.
type transportTest struct {
	*testing.T
	client *client.Client
	conn   *grpc.ClientConn // for calls that must not be retried
}

func (t *transportTest) send(key string, o order, with ...func(*client.Command)) (client.Outcome, error) {
	t.Helper()
	data, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	c := client.Command{Kind: "till", Key: key, Name: "Sell", Payload: client.Payload{Data: data}}
	for _, set := range with {
		set(&c)
	}
	return t.client.Execute(t.Context(), c)
}

func (t *transportTest) sells(key string, o order, reply string, revision uint64, with ...func(*client.Command)) client.Outcome {
	t.Helper()
	out, err := t.send(key, o, with...)
	if err != nil || string(out.Reply.Data) != reply || out.Revision != revision {
		t.Fatalf("%+v: %s at %d, %v; want %s at %d", o, out.Reply.Data, out.Revision, err, reply, revision)
	}
	return out
}

// fails sends a command that must fail with the given code.
func (t *transportTest) fails(key string, o order, code client.Code, with ...func(*client.Command)) *client.Error {
	t.Helper()
	_, err := t.send(key, o, with...)
	var e *client.Error
	if !errors.As(err, &e) || e.Code != code {
		t.Fatalf("%+v: %v; want %s", o, err, code)
	}
	return e
}

func named(id string) func(*client.Command) { return func(c *client.Command) { c.ID = id } }

func (t *transportTest) decides() {
	t.Helper()
	for i := 1; i <= 5; i++ {
		t.sells("a", order{By: 2}, fmt.Sprint(2*i), uint64(i), named(fmt.Sprint("c", i)))
	}
	if out := t.sells("a", order{By: 2}, "4", 2, named("c2")); !out.Repeated {
		t.Error("a duplicate was not reported as such")
	}
	t.sells("a", order{What: "later", By: 1}, "11", 6)
	t.sells("a", order{What: "look"}, "11", 6)
	out := t.sells("a", order{By: 1}, "12", 7, func(c *client.Command) { c.ReturnState = true })
	var s till
	if out.State == nil || out.State.Into(&s) != nil || s.N != 12 {
		t.Errorf("the state afterwards is %+v", out.State)
	}
	for revision, n := range map[uint64]int{1: 2, 4: 8, 7: 12} {
		got, err := t.client.State(t.Context(), "till", "a", client.AtRevision(revision))
		if s = (till{}); err != nil || got.Into(&s) != nil || s.N != n {
			t.Errorf("at %d: %+v %v", revision, s, err)
		}
	}
}

func (t *transportTest) refuses() {
	t.Helper()
	if no := t.fails("a", order{What: "no"}, client.CodeRejected); no.Details["rejection_code"] != "sold_out" || no.Details["n"] != "12" || no.Message != "none is left" {
		t.Errorf("the rejection is %+v", no)
	}
	if e := t.fails("a", order{By: 1}, client.CodeConflict, func(c *client.Command) { c.Expect = client.Revision(3) }); e.Details["actual_revision"] != "7" {
		t.Errorf("the conflict is %+v", e)
	}
	t.fails("a", order{By: 1}, client.CodeInvalid, func(c *client.Command) { c.Name = "Steal" })
}

// contains triggers each handler fault for one entity, and checks that it and another entity keep working.
func (t *transportTest) contains() {
	t.Helper()
	for _, what := range []string{"fail", "panic"} {
		if e := t.fails("a", order{What: what}, client.CodeInternal); e.Details["reason"] != "handler_failed" {
			t.Errorf("%s: %+v", what, e)
		}
		t.sells("b", order{What: "look"}, "0", 0)
	}
	t.fails("a", order{What: "large reply"}, client.CodeTooLarge)
	t.fails("a", order{What: "large state"}, client.CodeTooLarge)
	t.sells("a", order{By: 1}, "13", 8)
}

// hangs blocks a decision indefinitely. Its caller must get a timely error, and other entities must not be blocked.
func (t *transportTest) hangs(release func()) {
	t.Helper()
	var other sync.WaitGroup
	other.Go(func() {
		_, err := gestav1.NewEntitiesClient(t.conn).Execute(t.Context(), &gestav1.ExecuteRequest{Kind: "till", Key: "hangs", Command: "Sell", Payload: &gestav1.Payload{Data: []byte(`{"what":"hang"}`)}})
		if code, details := codeOf(t.T, err); code != "unavailable" && code != "internal" || code == "unavailable" && details["reason"] != "handler_timeout" {
			t.Error(err)
		}
	})
	for i := 1; i <= 3; i++ {
		t.sells("b", order{By: 1}, fmt.Sprint(i), uint64(i))
	}
	other.Wait()
	release()
	t.sells("hangs", order{By: 1}, "1", 1) // the late decision was discarded
}

func (t *transportTest) ends() {
	t.Helper()
	t.sells("b", order{What: "end"}, "", 4)
	t.fails("b", order{By: 1}, client.CodeGone)
	topic, err := t.client.Topic(t.Context(), "till")
	if err != nil || topic.Events != 13 { // eight for a, three and a tombstone for b, one for hangs
		t.Errorf("the log has %d events: %v", topic.Events, err)
	}
}
