package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// mustErase executes a request and fails the test if it is rejected.
func (x *fixture) mustErase(w eraseRequest) event.Erasure {
	x.t.Helper()
	e, _, err := x.w.execute(x.t.Context(), &w)
	if err != nil {
		x.t.Fatal(err)
	}
	return e
}

// TestRequestDuringRemoval deletes a stream again while its earlier deletion is in progress. The progress record of the
// first must not complete the second.
func TestRequestDuringRemoval(t *testing.T) {
	x := newFixture(t)
	x.put("a", "1", "x", 10, nil)
	x.mustErase(eraseRequest{Topic: "a", Key: "1"})
	e := x.w.eraseJob
	if err := e.readRequests(t.Context()); err != nil {
		t.Fatal(err)
	}
	hide, _ := e.due()
	x.put("a", "1", "y", 10, nil)
	x.mustErase(eraseRequest{Topic: "a", Key: "1"})
	if err := e.remove(t.Context(), hide, false); err != nil {
		t.Fatal(err)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); !slices.Equal(got, []uint64{4}) {
		t.Errorf("%v are left", got)
	}
	if last, _, err := x.w.erasure(t.Context(), "a/1"); err != nil || last.End != 4 || !last.Removed {
		t.Errorf("erasure = %+v, %v", last, err)
	}
}

// TestEarlierErasureDeadlineIsKept deletes or erases a stream that received events after an erasure. The original
// deadline must not move.
func TestEarlierErasureDeadlineIsKept(t *testing.T) {
	for _, erase := range []bool{false, true} {
		x := newFixture(t)
		x.put("a", "1", "x", 10, nil)
		due := x.mustErase(eraseRequest{Topic: "a", Key: "1", Erase: true}).Due
		x.round(12 * time.Hour)
		x.put("a", "1", "y", 10, nil)
		if again := x.mustErase(eraseRequest{Topic: "a", Key: "1", Erase: erase}).Due; !again.Equal(due) {
			t.Errorf("rewrite deadline = %s, want %s", again, due)
		}
		x.round(13 * time.Hour)
		if last, _, err := x.w.erasure(t.Context(), "a/1"); err != nil || last.Removal == 0 {
			t.Errorf("erasure = %+v, %v", last, err)
		}
	}
}

// eraseMustFail returns the error for erasing an event, and fails the test if the erasure succeeds.
func (x *fixture) eraseMustFail(key, id string, reads *event.SnapshotSelector) string {
	x.t.Helper()
	_, _, err := x.w.execute(x.t.Context(), &eraseRequest{Topic: "orders", Key: key, Event: id, Erase: true, Reads: reads})
	if errs.CodeOf(err) != errs.Conflict {
		x.t.Fatalf("event %s of %s: %v", id, key, err)
	}
	return err.Error()
}

// TestEraseEventCoveredBySnapshot checks that an entity's event can be erased only if a snapshot that its handlers can
// read covers it.
func TestEraseEventCoveredBySnapshot(t *testing.T) {
	x := newFixture(t)
	order := func(version uint32) *event.State {
		return &event.State{Version: version, Payload: event.Payload{Type: "order", Data: []byte("{}")}}
	}
	for i, s := range []*event.State{nil, nil, order(3), nil, order(5), nil} {
		x.put("orders", "a", fmt.Sprint(i+1), 10, s)
		x.put("orders", "plain", fmt.Sprint(i+1), 10, nil)
	}
	reads := &event.SnapshotSelector{Type: "order", Versions: []uint32{4, 3}}
	for _, id := range []string{"3", "4"} {
		if reason := x.eraseMustFail("a", id, reads); !strings.Contains(reason, "order/4 or order/3") || !strings.Contains(reason, "order/5 at revision 5") {
			t.Error(reason)
		}
	}
	if reason := x.eraseMustFail("a", "1", nil); !strings.Contains(reason, "start the handler and retry") {
		t.Error(reason)
	}
	if reason := x.eraseMustFail("plain", "1", reads); !strings.Contains(reason, "has no snapshot") {
		t.Error(reason)
	}
	x.mustErase(eraseRequest{Topic: "orders", Key: "a", Event: "1", Reads: reads})
	x.mustErase(eraseRequest{Topic: "orders", Key: "plain", Event: "2"})
	x.round(time.Minute)
	if got := x.revisions("orders", "a"); !slices.Equal(got, []uint64{2, 3, 4, 5, 6}) {
		t.Errorf("%v are left", got)
	}

	x.mustErase(eraseRequest{Topic: "orders", Key: "plain"})
	x.put("orders", "plain", "7", 10, nil)
	x.put("orders", "plain", "8", 10, nil)
	// the earlier tombstone does not make the stream an entity
	x.mustErase(eraseRequest{Topic: "orders", Key: "plain", Event: "7"})
}

// TestEraseEventOfUnservedEntity checks that an event of an entity without snapshots cannot be erased while no handler
// is attached, since the entity could no longer be loaded.
func TestEraseEventOfUnservedEntity(t *testing.T) {
	x := newFixture(t)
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
	x.eraseMustFail("a", "c1/0", nil)
	x.eraseMustFail("own", "1", nil)
	end := event.NewSystem("orders", "a", event.Expect{}, &event.Event{ID: "c3/0", Type: event.Tombstone}, &event.State{Payload: event.Payload{Type: event.Tombstone}})
	end.CommandID, end.Request = []byte("c3"), &[32]byte{1}
	x.append(end)
	// events before an entity's tombstone are never loaded
	x.mustErase(eraseRequest{Topic: "orders", Key: "a", Event: "c1/0"})
	for i := range 3 {
		x.append(event.NewSystem("orders", "plain", event.Expect{}, &event.Event{ID: fmt.Sprintf("c1/%d", i), Type: "put", Metadata: map[string]string{event.CausationID: "c1"}}, nil))
	}
	x.mustErase(eraseRequest{Topic: "orders", Key: "plain", Event: "c1/0"})
}

// TestEraseReusedID erases an ID that was reused after the deduplication window. All events with that ID are erased,
// also from the files, and the events between them stay.
func TestEraseReusedID(t *testing.T) {
	x := newFixture(t)
	for _, id := range []string{"x", "other", "x", "last"} {
		x.put("a", "1", id, 10, nil)
		x.clock.Advance(25 * time.Hour)
	}
	if e := x.mustErase(eraseRequest{Topic: "a", Key: "1", Event: "x", Dry: true}); e.Events != 2 {
		t.Errorf("a dry run reports %d events", e.Events)
	}
	if e := x.mustErase(eraseRequest{Topic: "a", Key: "1", Event: "x", Erase: true}); e.Events != 2 {
		t.Errorf("%d events were erased", e.Events)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); !slices.Equal(got, []uint64{2, 4}) {
		t.Errorf("%v are left", got)
	}
	x.put("a", "1", "x", 10, nil)
	if _, _, err := x.w.execute(t.Context(), &eraseRequest{Topic: "a", Key: "1", Event: "x"}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("erasing the newest event: got %v, want conflict", err)
	}
}

// pairingLog blocks each commit until another one arrives.
type pairingLog struct {
	Log
	first atomic.Bool
	both  chan struct{}
}

func (l *pairingLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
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

// TestBatchedEraseRequests checks that several streams are removed concurrently, and that several events are removed
// either all or not at all.
func TestBatchedEraseRequests(t *testing.T) {
	x := newFixture(t)
	defer x.w.parent.workers.add(x.w)()
	info := TopicInfo{ShardOf: func(string) uint32 { return 1 }}
	s := NewErasures(x.w.parent, ErasureOptions{Topic: func(context.Context, string) (TopicInfo, error) { return info, nil }})
	for _, id := range []string{"1", "2", "3"} {
		x.put("a", "1", id, 10, nil)
		x.put("a", "2", id, 10, nil)
	}
	if _, err := s.handleRequests(t.Context(), []eraseRequest{{Topic: "a", Key: "1", Event: "1"}, {Topic: "a", Key: "1", Event: "3"}}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("erasing the newest event: got %v, want conflict", err)
	}
	x.round(time.Minute)
	if got := x.revisions("a", "1"); len(got) != 3 {
		t.Errorf("%v are left, although one of the two erasures was invalid", got)
	}
	x.w.Log = &pairingLog{Log: x.s, both: make(chan struct{})}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if all, err := s.executeLocal(ctx, &info, []eraseRequest{{Topic: "a", Key: "1"}, {Topic: "a", Key: "2"}}); err != nil || len(all) != 2 {
		t.Errorf("%+v, %v", all, err)
	}
}
