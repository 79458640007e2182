package router

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// If an earlier attempt may still be written, a rejection is reported as an unknown outcome unless it is permanent.
func TestRejectionAfterUnknownOutcome(t *testing.T) {
	for _, code := range []errs.Code{
		errs.Busy, errs.NoSpace, errs.NoLeader, errs.Unavailable, errs.Conflict, errs.Conflict + " permanently", errs.Invalid,
	} {
		for _, again := range []bool{false, true} {
			refusal := errs.New(code, "refused")
			if code == errs.Conflict+" permanently" {
				refusal = errs.New(errs.Conflict, "refused").With("lasting", "true")
			}
			want := refusal.Code
			if again && code != errs.Conflict+" permanently" && code != errs.Invalid {
				want = errs.UnknownOutcome
			}
			var got error
			c := &event.Call{Err: refusal}
			p := &forwardedCall{shard: &Shard{number: 1}, call: c, done: func(c *event.Call) { got = c.Err }, maybeWritten: again}
			p.complete()
			if errs.CodeOf(got) != want {
				t.Errorf("%s, tried before: %v: got %v", code, again, got)
			}
		}
	}
}

// A duplicate command is reported as such even if the router sent it twice, because the newly decided events are not in
// the log.
func TestDuplicateCommandIsReportedAfterRetry(t *testing.T) {
	for _, command := range []*[32]byte{nil, {1}} {
		var got bool
		commit := &event.Commit{CommandID: []byte("c1"), Request: command}
		c := &event.Call{Commit: commit, Outcome: event.Outcome{Duplicate: true}}
		f := &forwardedCall{shard: &Shard{number: 1}, call: c, maybeWritten: true}
		f.done = func(c *event.Call) { got = c.Outcome.Duplicate }
		f.complete()
		if got != (command != nil) {
			t.Errorf("a command %v: repeated is %v", command != nil, got)
		}
	}
}

// remoteCluster is a cluster without local replicas, and the transport to some of its nodes.
type remoteCluster struct {
	Cluster
	Transport
	leader  uint64
	reached []uint64
}

func (remoteCluster) HasFixedLeader(uint32) bool    { return false }
func (remoteCluster) Shards() []uint32              { return []uint32{FirstShard} }
func (remoteCluster) Replica(uint32) Replica        { return nil }
func (e remoteCluster) Leader(uint32) uint64        { return e.leader }
func (remoteCluster) OtherReplicas(uint32) []uint64 { return []uint64{2, 3} }
func (e remoteCluster) Connected(to uint64) bool    { return slices.Contains(e.reached, to) }

func (remoteCluster) RemoteShard(uint32, func() (uint64, bool)) event.Log { return nil }

// Queries go to the leader, unless it is unreachable and another replica is reachable.
func TestRemoteTarget(t *testing.T) {
	for _, c := range []struct {
		leader, want uint64
		reached      []uint64
	}{{2, 2, []uint64{2, 3}}, {2, 3, []uint64{3}}, {0, 3, []uint64{3}}, {2, 2, nil}, {0, 0, nil}} {
		way := remoteCluster{leader: c.leader, reached: c.reached}
		s, err := New(Options{Cluster: way, Transport: way}).Shard(FirstShard)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := s.remoteTarget(); got != c.want || ok != (c.want != 0) {
			t.Errorf("%+v: got %d, %v", c, got, ok)
		}
	}
}

// slowLog has no leader at first, and then performs slow lookups.
type slowLog struct {
	Replica
	led       atomic.Bool
	begun     atomic.Bool
	accepting chan struct{} // closed when it starts to accept a call
	mu        sync.Mutex
	taken     []int
}

func (*slowLog) Running() bool { return true }

func (l *slowLog) Submit(calls []*event.Call) {
	if l.led.Load() && !l.begun.Swap(true) {
		close(l.accepting)
		time.Sleep(time.Second)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range calls {
		if c.Err = nil; !l.led.Load() {
			c.Err = errs.New(errs.NoLeader, "there is none")
		} else {
			l.taken = append(l.taken, c.Commit.Bytes)
		}
		c.Done(c)
	}
}

// localCluster is a cluster whose shards have a local replica.
type localCluster struct {
	remoteCluster
	log    *slowLog
	single bool
}

func (h localCluster) Replica(uint32) Replica     { return h.log }
func (h localCluster) HasFixedLeader(uint32) bool { return h.single && h.log.led.Load() }

// New appends do not overtake those that are being resent, also on a single node whose shard has just been rescued.
func TestResentAppendsStayInOrder(t *testing.T) {
	for _, single := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { testResentAppendsStayInOrder(t, single) })
	}
}

func testResentAppendsStayInOrder(t *testing.T, single bool) {
	log := &slowLog{accepting: make(chan struct{})}
	cluster := localCluster{log: log, single: single}
	s, err := New(Options{Cluster: cluster, Self: 1, Limits: &limits.Limits{UncommittedBytes: 100}}).Shard(FirstShard)
	if err != nil {
		t.Fatal(err)
	}
	var ended sync.WaitGroup
	submit := func(size int) {
		ended.Add(1)
		s.Submit([]*event.Call{{Commit: &event.Commit{Bytes: size}, Done: func(*event.Call) { ended.Done() }}})
	}
	submit(1)
	submit(2)
	log.led.Store(true)
	<-log.accepting
	submit(3)
	ended.Wait()
	if want := []int{1, 2, 3}; !slices.Equal(log.taken, want) {
		t.Errorf("single node %v: calls were accepted in the order %v, want %v", single, log.taken, want)
	}
}

// The queue is bounded without a leader too. A call beyond the limit fails immediately with busy, and expired calls
// free their space. Virtual time is needed because in real time, two calls may expire in either order.
func TestQueueIsBoundedWithoutLeader(t *testing.T) {
	synctest.Test(t, testQueueIsBoundedWithoutLeader)
}

func testQueueIsBoundedWithoutLeader(t *testing.T) {
	way := remoteCluster{}
	r := New(Options{Cluster: way, Transport: way, Self: 1, Limits: &limits.Limits{UncommittedBytes: 100}})
	s, err := r.Shard(FirstShard)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan *event.Call, 8)
	submit := func(sizes ...int) {
		var calls []*event.Call
		for _, size := range sizes {
			c := &event.Call{Commit: &event.Commit{Bytes: size}, Deadline: time.Now().Add(300 * time.Millisecond)}
			c.Done = func(c *event.Call) { ended <- c }
			calls = append(calls, c)
		}
		s.Submit(calls)
	}
	expect := func(size int, code errs.Code) {
		t.Helper()
		if c := <-ended; c.Commit.Bytes != size || errs.CodeOf(c.Err) != code {
			t.Errorf("the append of %d bytes failed with %v, want %s for the append of %d bytes", c.Commit.Bytes, c.Err, code, size)
		}
	}
	submit(60, 50, 1)
	expect(50, errs.Busy)
	expect(1, errs.Busy) // it must not overtake the rejected call
	submit(41)
	expect(41, errs.Busy)
	submit(40)
	expect(60, errs.NoLeader)
	expect(40, errs.NoLeader)
	submit(100)
	expect(100, errs.NoLeader)
}
