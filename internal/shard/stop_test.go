package shard

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestDeadlineErrors lets deadlines expire. A queued call was not and will never be written, whereas one in flight may
// be.
func TestDeadlineErrors(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	g := r.holdSyncs()
	defer g.open()
	soon := r.clock.Now().Add(time.Second)
	var flying []<-chan *event.Call
	for i := range pipelineDepth { // fill the write pipeline
		flying = append(flying, r.submit(one("a", "1", event.Expect{}, fmt.Sprint("flying", i)), soon))
		if i == 0 {
			<-g.held
		}
		r.waitForLoop() // wait until it is proposed
	}
	queued := r.submit(one("a", "1", event.Expect{}, "queued"), soon)
	noDeadline := r.submit(one("a", "1", event.Expect{}, "patient"), time.Time{})
	r.waitForLoop()
	r.clock.Advance(2 * time.Second)
	wantCode(t, await(t, queued).Err, errs.Busy)
	for _, got := range flying {
		wantCode(t, await(t, got).Err, errs.UnknownOutcome)
	}
	wantNoResult(t, noDeadline, "a call without a deadline")
	g.open()
	if err := await(t, noDeadline).Err; err != nil {
		t.Fatal(err)
	}
	if got, want := r.ids(), []string{"flying0", "flying1", "patient"}; !slices.Equal(got, want) {
		t.Fatalf("%v, want %v", got, want)
	}
}

// TestQueueIsBounded fills the shard's queue. The next call fails immediately with busy, and succeeds once there is
// room.
func TestQueueIsBounded(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.UncommittedBytes = 2 << 10
	r.open().mustServe()
	defer r.close()
	g := r.holdSyncs()
	defer g.open()
	var waiting []<-chan *event.Call
	for i, bytes := 0, 0; ; i++ {
		c := one("a", "1", event.Expect{}, fmt.Sprint(i))
		got := r.submit(c, time.Time{})
		if bytes += c.Bytes; int64(bytes) > r.o.Limits.UncommittedBytes {
			wantCode(t, await(t, got).Err, errs.Busy)
			break
		}
		waiting = append(waiting, got)
	}
	g.open()
	for i, got := range waiting {
		if err := await(t, got).Err; err != nil {
			t.Fatalf("call %d: %v", i, err)
		}
	}
	r.mustAppend(one("a", "1", event.Expect{}, "room again"))
	if n := r.s.Status().Queued; n != 0 {
		t.Fatalf("%d bytes count as queued when nothing is", n)
	}
}

// TestSealingHangs blocks the disk while a segment is sealed. Appends continue until four segments wait, then fail
// immediately with busy, and resume when the disk recovers.
func TestSealingHangs(t *testing.T) {
	r := newFixture(t)
	opened := make(chan struct{})
	var once sync.Once
	// sealing truncates the preallocated space
	r.faults.Fail(faultfs.Rule{Op: faultfs.Truncate, Block: func() { <-opened }})
	r.open().mustServe()
	defer r.close()
	defer once.Do(func() { close(opened) })
	var busy error
	for i := 0; busy == nil; i++ {
		if _, busy = r.s.Append(t.Context(), one("a", "1", event.Expect{}, fmt.Sprint(i))); i > 10_000 {
			t.Fatal("appends were never rejected")
		}
	}
	wantCode(t, busy, errs.Busy)
	if n := r.s.Status().UnsealedSegments; n != maxUnsealed+1 {
		t.Fatalf("%d segments wait, want %d", n-1, maxUnsealed)
	}
	if ready, reason := r.s.Ready(); ready || !strings.Contains(strings.Join(reason, " "), "sealed") {
		t.Fatalf("ready %v: %v", ready, reason)
	}
	once.Do(func() { close(opened) })
	r.mustAppend(one("a", "1", event.Expect{}, "again"))
}

// eventually waits for a condition that a background goroutine brings about.
func eventually(t *testing.T, ok func() bool) {
	t.Helper()
	testkit.Eventually(t, "a condition", ok)
}

// TestDiskFull fills the disk at many different sizes. Acknowledged events must survive, the error must give a remedy,
// and the shard must resume by itself once there is space.
func TestDiskFull(t *testing.T) {
	for free := uint64(0); free < 40<<10; free += 5 << 10 {
		r := newFixture(t).open().mustServe()
		acked := []string{"first"}
		r.mustAppend(one("a", "1", event.Expect{}, "first"))
		used := r.used()
		r.disk.SetCapacity(used + free)
		var full error
		var lost <-chan *event.Call
		for i := 0; full == nil; i++ {
			id := fmt.Sprint(i)
			got := r.submit(one("a", "1", event.Expect{}, id), time.Time{})
			eventually(t, func() bool { return len(got) > 0 || r.isWaitingForSpace() })
			if len(got) == 0 {
				lost, acked, full = got, append(acked, id), r.s.admission.rejection.Load()
			} else if full = (<-got).Err; full == nil {
				acked = append(acked, id)
			} else if r.awaitSealingBacklog(full) {
				full = nil
			}
		}
		wantCode(t, full, errs.NoSpace)
		if !strings.Contains(full.Error(), "free space") {
			t.Fatalf("%v has no remedy", full)
		}
		if ready, _ := r.s.Ready(); ready && r.s.Status().Rejection != nil { // sealing may have freed enough space since
			t.Fatal("a shard without space reports that it is ready")
		}
		r.disk.SetCapacity(1 << 40)
		if lost != nil {
			if err := await(t, lost).Err; err != nil {
				t.Fatalf("the append that waited for space: %v", err)
			}
		}
		eventually(t, func() bool {
			r.s.maint.wake() // skip the retry interval
			_, err := r.append(one("a", "1", event.Expect{}, "after"))
			return err == nil
		})
		acked = append(acked, "after")
		if got := r.ids(); !slices.Equal(got, acked) {
			t.Fatalf("%d bytes free:\ngot  %v\nwant %v", free, got, acked)
		}
		r.close()
		r.use(r.disk.Crash())
		if got := r.open().ids(); !slices.Equal(got, acked) {
			t.Fatalf("%d bytes free, after a power failure:\ngot  %v\nwant %v", free, got, acked)
		}
		r.close()
	}
}

// used returns the disk space in use.
func (r *fixture) used() uint64 {
	free, err := r.disk.Free(".")
	if err != nil {
		r.t.Fatal(err)
	}
	return 1<<40 - free
}

// isWaitingForSpace reports whether a write in flight is waiting for space.
func (r *fixture) isWaitingForSpace() bool {
	r.s.admission.mu.Lock()
	defer r.s.admission.mu.Unlock()
	return r.s.admission.rejections["storing"] != nil
}

// TestFailedSyncStops fails one sync. The shard must stop and report it, calls in flight get an unknown outcome, queued
// calls are not written, and the next open finds every acknowledged event.
func TestFailedSyncStops(t *testing.T) {
	for _, op := range []faultfs.Op{faultfs.Write, faultfs.SyncData} {
		r := newFixture(t)
		reported := make(chan error, 1)
		r.o.Listener.Stopped = func(err error) { reported <- err }
		r.open().mustServe()
		r.mustAppend(one("a", "1", event.Expect{}, "acked"))
		if err := errors.Join(r.s.disk.Log.Preallocate(), r.s.disk.Mark(r.s.disk.Log.Last())); err != nil {
			t.Fatal(err)
		}
		hold := make(chan struct{})
		held := make(chan struct{}, 10)
		r.faults.Fail(faultfs.Rule{Op: op, Err: errors.New("injected disk error"), Block: func() { held <- struct{}{}; <-hold }})
		var flying, queued []<-chan *event.Call
		for i := range pipelineDepth {
			flying = append(flying, r.submit(one("a", "1", event.Expect{}, fmt.Sprint("flying", i)), time.Time{}))
			if i == 0 {
				<-held
			}
			r.waitForLoop()
		}
		for i := range 5 {
			queued = append(queued, r.submit(one("a", "2", event.Expect{}, fmt.Sprint("queued", i)), time.Time{}))
		}
		r.waitForLoop()
		close(hold)
		for _, got := range flying {
			wantCode(t, await(t, got).Err, errs.UnknownOutcome)
		}
		for _, got := range queued {
			wantCode(t, await(t, got).Err, errs.Unavailable)
		}
		if err := <-reported; !strings.Contains(err.Error(), "injected disk error") {
			t.Fatalf("stopped because of %v", err)
		}
		ready, reason := r.s.Ready()
		if ready || !strings.Contains(strings.Join(reason, " "), "injected disk error") {
			t.Fatalf("ready %v: %v", ready, reason)
		}
		_, err := r.append(one("a", "1", event.Expect{}, "later"))
		wantCode(t, err, errs.Unavailable)
		for _, got := range append(flying, queued...) {
			wantNoResult(t, got, "a call that was answered already")
		}
		r.close()
		r.use(r.disk.Crash())
		got := r.open().ids()
		r.close()
		if want := []string{"acked", "flying0", "flying1"}; len(got) == 0 || !slices.Equal(got, want[:len(got)]) {
			t.Fatalf("%v, want %v or its beginning", got, want)
		}
	}
}

// TestLookupFails fails the disk reads of one call. Only that call fails, and the shard keeps running.
func TestLookupFails(t *testing.T) {
	testkit.PlainSegments(t, "a cached frame hides the fault")
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x"))
	r.fill("filler", 3)
	r.s.tail.limit = 0
	r.mustAppend(one("a", "2", event.Expect{}, "y")) // drops the tail
	// A read error during sealing would stop the log.
	until(t, "the segments are sealed", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
	r.faults.Fail(faultfs.Rule{Op: faultfs.Read, Err: errors.New("injected disk error")})
	if _, err := r.append(one("a", "1", event.Expect{}, "x")); err == nil || !strings.Contains(err.Error(), "injected disk error") {
		t.Fatalf("a repeat that cannot be compared: %v", err)
	}
	if _, err := r.read(event.ReadSpec{Scope: event.ScopeAll}); err == nil {
		t.Fatal("a read succeeded despite disk errors")
	}
	r.faults.Heal()
	if o := r.mustAppend(one("a", "1", event.Expect{}, "x")); !o.Duplicate {
		t.Fatalf("%+v", o)
	}
}

// TestNoLeaderErrors runs one of three replicas alone. Reads and appends must time out, and must not report that
// something is full.
func TestNoLeaderErrors(t *testing.T) {
	r := newFixture(t)
	r.o.Voters, r.o.ReadTimeout = []uint64{1, 2, 3}, 20*time.Millisecond
	r.open()
	defer r.close()
	_, err := r.s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll})
	wantCode(t, err, errs.NoLeader)
	_, err = r.s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll, ReportEnd: true})
	wantCode(t, err, errs.NoLeader)
	_, _, err = r.s.Head(t.Context(), []byte("a"), nil)
	wantCode(t, err, errs.NoLeader)
	_, err = r.s.Counts(t.Context(), nil, time.Unix(0, 0), time.Unix(9, 0), 1)
	wantCode(t, err, errs.NoLeader)
	stale, err := r.s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll, Stale: true})
	if err != nil {
		t.Fatal(err)
	}
	stale.Close()
	late := r.submit(one("a", "1", event.Expect{}, "late"), r.clock.Now().Add(time.Second))
	r.waitForLoop()
	r.clock.Advance(2 * time.Second)
	wantCode(t, await(t, late).Err, errs.NoLeader)
}

// TestSlowSoleVoter reads while the only voter's disk hangs. The error must not blame the quorum or an election.
func TestSlowSoleVoter(t *testing.T) {
	r := newFixture(t)
	r.o.ReadTimeout = 20 * time.Millisecond
	r.open().mustServe()
	defer r.close()
	gate := r.holdSyncs()
	defer gate.open()
	r.submit(one("a", "1", event.Expect{}, "slow"), time.Time{})
	<-gate.held
	_, _, err := r.s.Head(t.Context(), []byte("a"), []byte("1"))
	wantCode(t, err, errs.NoLeader)
	if want := "in time: this node is overloaded, or its disk is slow;"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %q, want it to contain %q", err, want)
	}
}

// TestRaftInvariantStopsShard checks that a violated Raft invariant, here an applied index beyond the log, stops only
// that shard, which reports the reason.
func TestRaftInvariantStopsShard(t *testing.T) {
	r := newFixture(t)
	r.o.Voters = []uint64{1, 2, 3}
	stopped := make(chan error, 1)
	r.o.Listener.Stopped = func(err error) { stopped <- err }
	r.open()
	defer r.close()
	r.s.Deliver([]*pb.Message{{Type: pb.MsgStorageApplyResp.Enum(), From: new(raft.LocalApplyThread), To: new(uint64(1)), Entries: []*pb.Entry{{Index: new(uint64(100))}}}})
	wantCode(t, <-stopped, errs.Internal)
	if ready, reason := r.s.Ready(); ready || !strings.Contains(reason[0], "inconsistent") {
		t.Fatalf("ready %v: %v", ready, reason)
	}
}
