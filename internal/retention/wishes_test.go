package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// eraseRequest has something removed, and fails when that is refused.
func (x *lone) eraseRequest(w eraseRequest) event.Erasure {
	x.t.Helper()
	e, _, err := x.w.execute(x.t.Context(), &w)
	if err != nil {
		x.t.Fatal(err)
	}
	return e
}

// TestWishBesideWork deletes a stream while what was to go before is being removed: the note of that is no answer to the second wish.
func TestWishBesideWork(t *testing.T) {
	x := newLone(t)
	x.put("a", "1", "x", 10, nil)
	x.eraseRequest(eraseRequest{Topic: "a", Key: "1"})
	e := x.w.eraseJob
	if err := e.readRequests(t.Context()); err != nil {
		t.Fatal(err)
	}
	hide, _ := e.due()
	x.put("a", "1", "y", 10, nil)
	x.eraseRequest(eraseRequest{Topic: "a", Key: "1"})
	if err := e.remove(t.Context(), hide, false); err != nil {
		t.Fatal(err)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); !slices.Equal(got, []uint64{4}) {
		t.Errorf("%v are left", got)
	}
	if last, _, err := x.w.erasure(t.Context(), "a/1"); err != nil || last.End != 4 || !last.Removed {
		t.Errorf("it stands as %+v, %v", last, err)
	}
}

// TestErasedAndDeleted deletes a stream that went on behind its erasure, or erases it again: the time stays that was set for what it had before.
func TestErasedAndDeleted(t *testing.T) {
	for _, erase := range []bool{false, true} {
		x := newLone(t)
		x.put("a", "1", "x", 10, nil)
		due := x.eraseRequest(eraseRequest{Topic: "a", Key: "1", Erase: true}).Due
		x.round(12 * time.Hour)
		x.put("a", "1", "y", 10, nil)
		if again := x.eraseRequest(eraseRequest{Topic: "a", Key: "1", Erase: erase}).Due; !again.Equal(due) {
			t.Errorf("files are rewritten by %s, and not by %s", again, due)
		}
		x.round(13 * time.Hour)
		if last, _, err := x.w.erasure(t.Context(), "a/1"); err != nil || last.Removal == 0 {
			t.Errorf("it stands as %+v, %v", last, err)
		}
	}
}

// refused says why an event is not erased; it fails when it is.
func (x *lone) refused(key, id string, reads *event.States) string {
	x.t.Helper()
	_, _, err := x.w.execute(x.t.Context(), &eraseRequest{Topic: "orders", Key: key, Event: id, Erase: true, Reads: reads})
	if errs.CodeOf(err) != errs.Conflict {
		x.t.Fatalf("event %s of %s: %v", id, key, err)
	}
	return err.Error()
}

// TestEventsThatStatesStandFor erases an event of an entity when its handlers read a state that stands for it, and no other one.
func TestEventsThatStatesStandFor(t *testing.T) {
	x := newLone(t)
	order := func(version uint32) *event.State {
		return &event.State{Version: version, Payload: event.Payload{Type: "order", Data: []byte("{}")}}
	}
	for i, s := range []*event.State{nil, nil, order(3), nil, order(5), nil} {
		x.put("orders", "a", fmt.Sprint(i+1), 10, s)
		x.put("orders", "plain", fmt.Sprint(i+1), 10, nil)
	}
	reads := &event.States{Type: "order", Versions: []uint32{4, 3}}
	for _, id := range []string{"3", "4"} {
		if why := x.refused("a", id, reads); !strings.Contains(why, "order/4 or order/3") || !strings.Contains(why, "order/5 at revision 5") {
			t.Error(why)
		}
	}
	if why := x.refused("a", "1", nil); !strings.Contains(why, "start the handler and retry") {
		t.Error(why)
	}
	if why := x.refused("plain", "1", reads); !strings.Contains(why, "has no snapshot") {
		t.Error(why)
	}
	x.eraseRequest(eraseRequest{Topic: "orders", Key: "a", Event: "1", Reads: reads})
	x.eraseRequest(eraseRequest{Topic: "orders", Key: "plain", Event: "2"})
	x.round(time.Minute)
	if got := x.revisions("orders", "a"); !slices.Equal(got, []uint64{2, 3, 4, 5, 6}) {
		t.Errorf("%v are left", got)
	}

	x.eraseRequest(eraseRequest{Topic: "orders", Key: "plain"})
	x.put("orders", "plain", "7", 10, nil)
	x.put("orders", "plain", "8", 10, nil)
	x.eraseRequest(eraseRequest{Topic: "orders", Key: "plain", Event: "7"}) // the tombstone before it makes no entity of the stream
}

// TestEventsOfUnservedEntities erases no event of an entity without states while no handler is attached: it could not be loaded any more.
func TestEventsOfUnservedEntities(t *testing.T) {
	x := newLone(t)
	for _, key := range []string{"a", "own"} {
		for i := range 3 {
			command := fmt.Sprint("c", i)
			e := event.Event{ID: command + "/0", Type: "put", Metadata: map[string]string{event.CausationID: "elsewhere"}}
			if key == "own" {
				e.ID, e.Metadata[event.CausationID] = fmt.Sprint(i), command
			}
			c := event.NewSystem("orders", key, event.Expect{}, &e, nil)
			c.CommandID, c.Request = []byte(command), &[32]byte{1}
			x.append(c)
		}
	}
	x.refused("a", "c1/0", nil)
	x.refused("own", "1", nil)
	end := event.NewSystem("orders", "a", event.Expect{}, &event.Event{ID: "c3/0", Type: event.Tombstone}, &event.State{Payload: event.Payload{Type: event.Tombstone}})
	end.CommandID, end.Request = []byte("c3"), &[32]byte{1}
	x.append(end)
	x.eraseRequest(eraseRequest{Topic: "orders", Key: "a", Event: "c1/0"}) // nothing is loaded from what was before an entity's end
	for i := range 3 {
		x.append(event.NewSystem("orders", "plain", event.Expect{}, &event.Event{ID: fmt.Sprintf("c1/%d", i), Type: "put", Metadata: map[string]string{event.CausationID: "c1"}}, nil))
	}
	x.eraseRequest(eraseRequest{Topic: "orders", Key: "plain", Event: "c1/0"})
}

// TestErasedWithItsRepeats erases an id that came again after it was forgotten: all events that have it go, from files too, and what stands between them stays.
func TestErasedWithItsRepeats(t *testing.T) {
	x := newLone(t)
	for _, id := range []string{"x", "other", "x", "last"} {
		x.put("a", "1", id, 10, nil)
		x.clock.Advance(25 * time.Hour)
	}
	if e := x.eraseRequest(eraseRequest{Topic: "a", Key: "1", Event: "x", Dry: true}); e.Events != 2 {
		t.Errorf("%d events would go", e.Events)
	}
	if e := x.eraseRequest(eraseRequest{Topic: "a", Key: "1", Event: "x", Erase: true}); e.Events != 2 {
		t.Errorf("%d events go", e.Events)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); !slices.Equal(got, []uint64{2, 4}) {
		t.Errorf("%v are left", got)
	}
	x.put("a", "1", "x", 10, nil)
	if _, _, err := x.w.execute(t.Context(), &eraseRequest{Topic: "a", Key: "1", Event: "x"}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("the newest event goes: %v", err)
	}
}

// together is a log that takes no commit before another one is there.
type together struct {
	Log
	first atomic.Bool
	both  chan struct{}
}

func (l *together) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	if l.first.CompareAndSwap(false, true) {
		select {
		case <-l.both:
		case <-ctx.Done():
			return event.Outcome{}, ctx.Err()
		}
	} else {
		l.both <- struct{}{}
	}
	return l.Log.Append(ctx, c)
}

// TestWishesOfOneCall removes several streams side by side, and of several events either all or none.
func TestWishesOfOneCall(t *testing.T) {
	x := newLone(t)
	defer x.w.parent.workers.add(x.w)()
	place := Place{ShardOf: func(string) uint32 { return 1 }}
	s := NewErasures(x.w.parent, ErasureOptions{Topic: func(context.Context, string) (Place, error) { return place, nil }})
	for _, id := range []string{"1", "2", "3"} {
		x.put("a", "1", id, 10, nil)
		x.put("a", "2", id, 10, nil)
	}
	if _, err := s.handleRequests(t.Context(), []eraseRequest{{Topic: "a", Key: "1", Event: "1"}, {Topic: "a", Key: "1", Event: "3"}}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("the newest event goes: %v", err)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); len(got) != 3 {
		t.Errorf("%v are left where one of two events must stay", got)
	}
	x.w.Log = &together{Log: x.s, both: make(chan struct{})}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if all, err := s.executeLocal(ctx, &place, []eraseRequest{{Topic: "a", Key: "1"}, {Topic: "a", Key: "2"}}); err != nil || len(all) != 2 {
		t.Errorf("%+v, %v", all, err)
	}
}
