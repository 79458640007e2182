package retention

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/test/testkit"
)

const expiredMarker = "ann@example.com"

// newExpiredFixture returns a shard on which the event "note" of a stream of beats has expired but is still on disk.
func newExpiredFixture(t *testing.T, key string) *fixture {
	x := newFixture(t)
	x.append(event.NewSystem("beats", key, event.Expect{}, &event.Event{ID: "note", Type: "put", Data: []byte(expiredMarker)}, nil))
	x.share(2, 3000, 10).expire()
	if x.s.ExpiredUpTo("beats") == 0 || !x.hasMarker() {
		t.Fatal("the event has not expired, or is no longer on disk")
	}
	return x
}

// hasMarker reports whether any file of the shard contains expiredMarker.
func (x *fixture) hasMarker() (found bool) {
	x.t.Helper()
	for {
		err := filepath.WalkDir(x.o.Dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data, err := readUnpacked(path)
			found = found || bytes.Contains(data, []byte(expiredMarker))
			return err
		})
		if err == nil {
			return found
		}
		if !errors.Is(err, fs.ErrNotExist) { // files are replaced concurrently
			x.t.Fatal(err)
		}
	}
}

// awaitMarkerErased waits until no file contains expiredMarker, and checks that the retained events are intact.
func (x *fixture) awaitMarkerErased() {
	x.t.Helper()
	x.round(time.Hour)
	x.round(time.Hour)
	testkit.Eventually(x.t, "the expired event leaves the disk", func() bool { return !x.hasMarker() })
	if got := x.revisions("orders", "a"); len(got) != 2 {
		x.t.Errorf("revisions %v of orders are left", got)
	}
}

// TestErasureReachesExpiredEvents erases expired events that take too little of their segment to cause a rewrite.
func TestErasureReachesExpiredEvents(t *testing.T) {
	for name, q := range map[string]eraseRequest{
		"stream":              {Topic: "beats", Key: "b", Erase: true},
		"event":               {Topic: "beats", Key: "b", Event: "note", Erase: true},
		"event without a key": {Topic: "beats", Event: "note", Erase: true},
	} {
		t.Run(name, func(t *testing.T) {
			x := newExpiredFixture(t, q.Key)
			unknown := eraseRequest{Topic: q.Topic, Key: q.Key, Event: "misspelled", Erase: true}
			if _, _, err := x.w.execute(t.Context(), &unknown); errs.CodeOf(err) != errs.NotFound {
				t.Errorf("erasing an unknown ID: got %v, want not found", err)
			}
			x.remove(q)
			x.awaitMarkerErased()
			if again := x.mustErase(q); again.Removal == 0 {
				t.Errorf("a repeated request returned %+v", again)
			}
		})
	}
}

// TestErasureReachesHiddenEvents erases an event that is unreadable but still on disk, and then repeats that with Now.
func TestErasureReachesHiddenEvents(t *testing.T) {
	note := eraseRequest{Topic: "beats", Key: "b", Event: "note", Erase: true}
	for name, hide := range map[string]func(*fixture){
		"compacted": func(x *fixture) {
			x.w.Rules["beats"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
			x.expire()
		},
		"deleted": func(x *fixture) { x.remove(eraseRequest{Topic: "beats", Key: "b"}) },
		"erased":  func(x *fixture) { x.remove(note) },
	} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			x.append(event.NewSystem("beats", "b", event.Expect{}, &event.Event{ID: "note", Type: "put", Data: []byte(expiredMarker)}, nil))
			x.put("beats", "b", "last", 10, nil)
			for _, key := range "abcdefgh" { // so that too few events are removed to cause a rewrite
				x.put("other", string(key), "1", 10, nil)
			}
			hide(x.share(2, 3000, 10))
			x.round(time.Minute)
			x.round(time.Minute)
			if left := x.revisions("beats", "b"); len(left) != 1 || !x.hasMarker() {
				t.Fatalf("revisions %v are readable, or the event is no longer on disk", left)
			}
			// A compacted event is due at once, so it may have left the disk before a second request.
			e := x.mustErase(note)
			deferred := e.Due.After(x.clock.Now())
			if e.Events != 1 || deferred == (name == "compacted") {
				t.Errorf("erasure = %+v", e)
			}
			if deferred {
				now := note
				now.Now = true
				if e := x.mustErase(now); e.Events != 1 || e.Due.After(x.clock.Now()) {
					t.Errorf("immediate erasure = %+v", e)
				}
			}
			x.awaitMarkerErased()
		})
	}
}

// TestErasureCoversHiddenUseOfID erases an ID whose first use was deleted. The receipt must cover both events.
func TestErasureCoversHiddenUseOfID(t *testing.T) {
	x := newFixture(t)
	began := x.clock.Now()
	x.append(event.NewSystem("beats", "b", event.Expect{}, &event.Event{ID: "note", Type: "put", Data: []byte(expiredMarker)}, nil))
	for _, key := range "abcdefgh" { // so that too few events are removed to cause a rewrite
		x.put("other", string(key), "1", 10, nil)
	}
	x.share(2, 3000, 10).remove(eraseRequest{Topic: "beats", Key: "b"})
	x.round(25 * time.Hour)
	x.put("beats", "b", "note", 10, nil)
	x.put("beats", "b", "last", 10, nil)
	if e := x.mustErase(eraseRequest{Topic: "beats", Key: "b", Event: "note", Erase: true, Now: true}); e.Events != 2 || !e.Since.Equal(began) {
		t.Errorf("erasure = %+v", e)
	}
	x.awaitMarkerErased()
}

// interruptedLog calls a function before or after it opens a read, as the given step. Each read has two steps.
type interruptedLog struct {
	Log
	step      int
	interrupt func()
}

func (l *interruptedLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	l.advance()
	defer l.advance()
	return l.Log.Read(ctx, spec)
}

func (l *interruptedLog) advance() {
	if l.step--; l.step == 0 {
		l.interrupt()
	}
}

// TestErasureDuringExpiry lets a stream expire at each step of an erasure, which must still reach the files.
func TestErasureDuringExpiry(t *testing.T) {
	for _, id := range []string{"note", ""} {
		for step, interrupted := 1, true; interrupted; step++ {
			x := newFixture(t)
			x.append(event.NewSystem("beats", "b", event.Expect{}, &event.Event{ID: "note", Type: "put", Data: []byte(expiredMarker)}, nil))
			x.put("beats", "b", "last", 10, nil)
			x.share(2, 3000, 10)
			log := &interruptedLog{Log: x.w.Log, step: step, interrupt: x.expire}
			x.w.Log = log
			e, offset, err := x.w.execute(t.Context(), &eraseRequest{Topic: "beats", Key: "b", Event: id, Erase: true})
			if err != nil || offset == 0 {
				t.Fatalf("event %q, step %d: %+v, %v", id, step, e, err)
			}
			interrupted, x.w.Log = log.step <= 0, log.Log
			x.round(day)
			x.awaitMarkerErased()
		}
	}
}

// TestErasureReachesExpiredCopies erases a stream whose copy in another topic has expired, so that nothing links the two.
func TestErasureReachesExpiredCopies(t *testing.T) {
	t.Run("same shard", func(t *testing.T) {
		x := newExpiredFixture(t, "b")
		x.put("people", "b", "1", 10, nil)
		x.remove(eraseRequest{Topic: "people", Key: "b", Erase: true, Now: true})
		x.awaitMarkerErased()
	})
	t.Run("other shard", func(t *testing.T) {
		x := newExpiredFixture(t, "b")
		defer x.w.parent.workers.add(x.w)()
		s := NewErasures(x.w.parent, ErasureOptions{
			CallPeers: func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil },
			Replicas:  func() map[uint32][]string { return map[uint32][]string{x.w.Number: nil} },
		})
		other, before := x.w.Number+1, x.s.LastRemoval()
		for _, e := range []receipt.Record{{Shard: other}, {Shard: other, Asked: true, Dry: true}, {Shard: x.w.Number, Asked: true}} {
			if err := s.eraseExpired(t.Context(), []receipt.Record{e}); err != nil || x.s.LastRemoval() != before {
				t.Fatalf("%+v caused a removal: %v", e, err)
			}
		}
		if err := s.eraseExpired(t.Context(), []receipt.Record{{Shard: other, Asked: true}}); err != nil {
			t.Fatal(err)
		}
		x.awaitMarkerErased()
	})
}
