package entity

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// slowLog is an empty log whose Submit is controlled by the test.
type slowLog struct {
	submit func(calls []*event.Call, done func(*event.Call))
}

func (l *slowLog) Submit(calls []*event.Call, done func(*event.Call)) { l.submit(calls, done) }
func (l *slowLog) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{}, nil
}
func (l *slowLog) Shard(_, _ []byte) uint32                              { return 1 }
func (l *slowLog) Lookup(context.Context, uint32, []*event.Lookup) error { return nil }
func (l *slowLog) Prepare(context.Context, string) error                 { return nil }
func (l *slowLog) Command(_, _, _ []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	return o, digest, false, nil
}
func (l *slowLog) Versions(context.Context, string, string, func([]byte, uint32, []byte)) (string, error) {
	return "", nil
}

// acceptingHandler immediately accepts every command with one event.
type acceptingHandler struct {
	received chan string // keys of the received tasks
	in       chan *Attached
}

func (h *acceptingHandler) End(error) {}
func (h *acceptingHandler) Send(f Frame) {
	a := <-h.in
	h.in <- a
	for _, t := range f.Tasks {
		r := &Result{TaskID: t.ID, Kept: true, Revision: t.Revision + uint64(len(t.Commands))}
		for range t.Commands {
			e := eventwire.AppendEvent(nil, &eventwire.Event{Type: "did", Data: []byte("1")})
			r.Decisions = append(r.Decisions, Decision{Verdict: Accepted, Events: [][]byte{e}})
		}
		a.Results([]*Result{r}, len(t.Commands))
		h.received <- t.Key
	}
}

func receiveWithTimeout[T any](t *testing.T, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(time.Minute):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

// Other entities are served while a Submit is blocked.
func TestSlowSubmitBlocksNoOtherEntity(t *testing.T) {
	submitting, found := make(chan struct{}, 2), make(chan struct{})
	find := sync.OnceFunc(func() { close(found) })
	log := &slowLog{submit: func(calls []*event.Call, done func(*event.Call)) {
		submitting <- struct{}{}
		<-found
		for _, c := range calls {
			c.Outcome.Streams = []event.StreamOutcome{{FirstRevision: 1, LastRevision: 1}}
			done(c)
		}
	}}
	d := Open(Config{Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler), IDPrefix: "t"}, log, clock.System())
	defer d.Close()
	defer find()
	h := &acceptingHandler{received: make(chan string, 2), in: make(chan *Attached, 1)}
	kind := KindConfig{Name: "k", State: "s", Timeout: time.Hour, Idle: time.Hour, Concurrency: 9, Queue: 9, EntityQueue: 9}
	a, err := d.Attach(t.Context(), &Hello{Service: "s", Credit: 9, Kinds: []KindConfig{kind}}, h)
	if err != nil {
		t.Fatal(err)
	}
	h.in <- a
	answered := make(chan *Call, 2)
	execute := func(key string) {
		now := time.Now()
		d.Execute([]*Call{{
			Request:  Request{Kind: "k", Key: key, Command: "do"},
			Received: now, Deadline: now.Add(time.Hour), Done: func(c *Call) { answered <- c },
		}})
	}
	execute("a")
	receiveWithTimeout(t, "the commit of a", submitting)
	execute("b")
	for range 2 {
		receiveWithTimeout(t, "a question to the handler", h.received)
	}
	find()
	for range 2 {
		if c := receiveWithTimeout(t, "an answer", answered); c.Err != nil {
			t.Errorf("%s: %v", c.Key, c.Err)
		}
	}
}

// An entity's commits reach the log in order, regardless of the number of submitters.
func TestCommitsStayInOrder(t *testing.T) {
	const entities, commits = 50, 100
	var mu sync.Mutex
	var all sync.WaitGroup
	got := map[*entity][]string{}
	log := &slowLog{submit: func(calls []*event.Call, _ func(*event.Call)) {
		mu.Lock()
		defer mu.Unlock()
		for _, c := range calls {
			cmd := c.User.(*write).cmd
			got[cmd.entity] = append(got[cmd.entity], cmd.id)
			all.Done()
		}
	}}
	stop := make(chan struct{})
	s := newSubmitters(3, log, nil)
	all.Add(entities * commits)
	var running sync.WaitGroup
	for _, one := range s {
		running.Go(func() { one.run(stop) })
	}
	var es []*entity
	for i := range entities {
		es = append(es, &entity{hash: hashOf(fmt.Sprint(i))})
	}
	for n := range commits {
		var step []*event.Call
		for _, e := range es {
			step = append(step, &event.Call{User: &write{cmd: &command{entity: e, id: fmt.Sprint(n)}}})
		}
		s.add(step)
	}
	all.Wait()
	close(stop)
	running.Wait()
	for i, e := range es {
		for n, id := range got[e] {
			if id != fmt.Sprint(n) {
				t.Fatalf("entity %d: commit %s came as number %d", i, id, n)
			}
		}
	}
}
