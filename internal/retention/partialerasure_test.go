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
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// hookedLog calls a function before each read and each append, with their number so far.
type hookedLog struct {
	Log
	reads, appends atomic.Int32
	onRead         func(n int32)
	onAppend       func(n int32) error
}

func (l *hookedLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if l.onRead != nil {
		l.onRead(l.reads.Add(1))
	}
	return l.Log.Read(ctx, spec)
}

func (l *hookedLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	if l.onAppend != nil {
		if err := l.onAppend(l.appends.Add(1)); err != nil {
			return event.Outcome{}, err
		}
	}
	return l.Log.Append(ctx, c)
}

// failAppend makes the worker's n-th append from now on fail.
func (x *fixture) failAppend(n int32) {
	x.w.Log = &hookedLog{Log: x.w.Log, onAppend: func(at int32) error {
		if at == n {
			return errs.New(errs.NoSpace, "the disk is full")
		}
		return nil
	}}
}

// service returns the erasure service of a single node. It does not wait for the erase job.
func (x *fixture) service() *Erasures {
	x.t.Cleanup(x.w.parent.workers.add(x.w))
	x.w.eraseJob.hiddenUpTo = 1 << 60
	info := TopicInfo{ShardOf: func(string) uint32 { return 1 }}
	return NewErasures(x.w.parent, ErasureOptions{
		Topic:  func(context.Context, string) (TopicInfo, error) { return info, nil },
		Limits: &x.o.Limits,
	})
}

// eraseIDs erases events of the stream beats/b in one request, and returns the number of recorded erasures.
func (x *fixture) eraseIDs(ids ...string) (recorded int, err error) {
	var requests []eraseRequest
	for _, id := range ids {
		requests = append(requests, eraseRequest{Topic: "beats", Key: "b", Event: id, Erase: true})
	}
	_, err = x.service().handleRequests(x.t.Context(), requests)
	all, _, failed := x.s.Streams([]byte(event.Erasures), nil, nil, false, 1000)
	if failed != nil {
		x.t.Fatal(failed)
	}
	return len(all), err
}

// removeRevision hides an event without recording an erasure. With rewrite, it waits until the event has left the disk.
func (x *fixture) removeRevision(topic, key string, revision uint64, rewrite bool) {
	span := shard.Span{Topic: []byte(topic), Key: []byte(key), First: revision, End: revision + 1}
	var selected shard.Selection
	_, err := x.s.SelectSpan(&selected, span, maxSelected)
	if err == nil {
		err = x.s.RemoveSelected(x.t.Context(), &selected, rewrite)
	}
	if err != nil {
		x.t.Error(err)
	}
	testkit.Eventually(x.t, "the file is rewritten", func() bool {
		stored, err := x.s.StoredExtent(span)
		return !rewrite || (err == nil && stored.Events == 0)
	})
}

// putMarker appends an event with expiredMarker, and enough others that its removal does not cause a rewrite.
func (x *fixture) putMarker(topic, key string) {
	x.append(event.NewSystem(topic, key, event.Expect{}, &event.Event{ID: "note", Type: "put", Data: []byte(expiredMarker)}, nil))
	for _, other := range "abcdefgh" {
		x.put("other", string(other), "1", 10, nil)
	}
}

// TestEventLeavesFilesDuringErasure drops one of two events from its file before each read of their erasure.
func TestEventLeavesFilesDuringErasure(t *testing.T) {
	for step := int32(1); ; step++ {
		x := newFixture(t)
		for _, id := range []string{"1", "2", "last"} {
			x.put("beats", "b", id, 10, nil)
		}
		log := &hookedLog{Log: x.w.Log, onRead: func(n int32) {
			if n == step {
				x.removeRevision("beats", "b", 1, true)
			}
		}}
		x.w.Log = log
		if recorded, err := x.eraseIDs("1", "2"); (err == nil && recorded != 2) || (err != nil && recorded != 0) {
			t.Errorf("step %d: %d erasures were recorded, and the error is %v", step, recorded, err)
		}
		if log.reads.Load() < step {
			return
		}
	}
}

func TestFailedCommitOfSeveralEvents(t *testing.T) {
	x := newFixture(t)
	var ids []string
	for i := range 2 * x.o.Limits.CommitEvents {
		ids = append(ids, fmt.Sprint(i))
		x.put("beats", "b", ids[i], 10, nil)
	}
	x.put("beats", "b", "last", 10, nil)
	x.failAppend(1)
	if recorded, err := x.eraseIDs(ids[:3]...); recorded != 0 || errs.CodeOf(err) != errs.NoSpace {
		t.Fatalf("a request that fits in a commit recorded %d erasures: %v", recorded, err)
	}
	x.failAppend(2)
	if recorded, err := x.eraseIDs(ids...); !strings.Contains(fmt.Sprint(err), fmt.Sprint(recorded, " of ", len(ids))) {
		t.Errorf("a larger request recorded %d erasures: %v", recorded, err)
	}
	if _, err := x.eraseIDs(ids...); err != nil {
		t.Fatal(err)
	}
	x.round(time.Minute)
	if left := x.revisions("beats", "b"); len(left) != 1 {
		t.Errorf("revisions %v are left", left)
	}
}

func TestFailedErasureOfSeveralStreams(t *testing.T) {
	x := newFixture(t)
	x.put("a", "1", "x", 10, nil)
	x.put("a", "2", "x", 10, nil)
	x.failAppend(2)
	_, err := x.service().execute(t.Context(), []eraseRequest{{Topic: "a", Key: "1"}, {Topic: "a", Key: "2"}})
	if errs.CodeOf(err) != errs.NoSpace || !strings.Contains(err.Error(), "may have been erased") {
		t.Errorf("got %v", err)
	}
}

// TestErasureBySourceCompletes changes the stream before the erase job has seen the erasure.
func TestErasureBySourceCompletes(t *testing.T) {
	hide := func(x *fixture, rewrite bool) {
		x.removeRevision("beats", "b", 1, false)
		x.put("beats", "b", "later", 10, nil)
		x.removeRevision("beats", "b", 2, rewrite)
	}
	for name, c := range map[string]struct {
		change func(*fixture)
		left   []uint64
	}{
		"tombstone expired": {func(x *fixture) {
			all := x.jobs
			x.jobs = slices.DeleteFunc(slices.Clone(all), func(j *job) bool { return j.name == "erasure" })
			x.expire()
			x.jobs = all
		}, nil},
		"tombstone hidden":  {func(x *fixture) { hide(x, false) }, []uint64{3}},
		"tombstone dropped": {func(x *fixture) { hide(x, true) }, []uint64{3}},
		"stream deleted":    {func(x *fixture) { x.remove(eraseRequest{Topic: "beats", Key: "b"}) }, []uint64{2}},
		"topic deleted": {func(x *fixture) {
			if err := x.s.CloseTopic(x.t.Context(), []byte("beats"), maxSelected); err != nil {
				x.t.Fatal(err)
			}
			x.awaitMarkerErased()
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			x.putMarker("beats", "b")
			if err := x.share(2, 3000, 10).s.Remove(t.Context(), emptyRemoval); err != nil {
				t.Fatal(err)
			}
			tombstone := event.NewErasureTombstone("beats", "b", "gone", event.Expect{}, x.clock.Now())
			x.append(tombstone.With(event.NewErasure("e", &event.Erasure{Topic: "beats", Key: "b", First: 1, Tombstone: "gone"})))
			c.change(x)
			x.round(day)
			if e, _, err := x.w.erasure(t.Context(), "beats/b"); err != nil || e.Removal == 0 {
				t.Fatalf("erasure = %+v, %v", e, err)
			}
			x.awaitMarkerErased()
			if left := x.revisions("beats", "b"); !slices.Equal(left, c.left) {
				t.Errorf("revisions %v are left, want %v", left, c.left)
			}
		})
	}
}

func TestErasureProgressIsRetried(t *testing.T) {
	x := newFixture(t)
	x.put("a", "1", "x", 10, nil)
	x.remove(eraseRequest{Topic: "a", Key: "1"})
	x.failAppend(1)
	if err := x.w.eraseJob.run(t.Context()); errs.CodeOf(err) != errs.NoSpace {
		t.Fatalf("got %v", err)
	}
	x.round(time.Minute)
	if e, _, err := x.w.erasure(t.Context(), "a/1"); err != nil || !e.Removed {
		t.Errorf("erasure = %+v, %v", e, err)
	}
}

// TestReplicaChecksItsOwnFiles records a completed erasure without a removal record, as a leader does whose own files
// lack the events. The replica must rewrite its file although no client asks for a receipt.
func TestReplicaChecksItsOwnFiles(t *testing.T) {
	hidden := func(t *testing.T, topic, key string) *fixture {
		x := newFixture(t)
		x.putMarker(topic, key)
		x.put(topic, key, "last", 10, nil)
		x.removeRevision(topic, key, 1, false)
		return x
	}
	timer := action.TimerKey(action.Entity{Kind: "people", Key: "b"}, "remind")
	for name, open := range map[string]func(*testing.T) *fixture{
		"event":        func(t *testing.T) *fixture { return hidden(t, "people", "b") },
		"timer":        func(t *testing.T) *fixture { return hidden(t, event.Timers, timer) },
		"expired copy": func(t *testing.T) *fixture { return newExpiredFixture(t, "b") },
	} {
		t.Run(name, func(t *testing.T) {
			x := open(t)
			x.append(event.NewErasure("e", &event.Erasure{
				Topic: "people", Key: "b", First: 1, End: 2, Offset: 2, Due: x.clock.Now(), Removed: true, Removal: x.s.LastRemoval(),
			}))
			if err := x.s.Close(); err != nil {
				t.Fatal(err)
			}
			x.open()
			testkit.Eventually(t, "the event leaves the disk", func() bool { return !x.hasMarker() })
		})
	}
}
