package router

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// An append of which an earlier try may be written yet is never told that nothing was, unless what it was refused for
// holds for ever.
func TestALaterRefusalIsNoFailure(t *testing.T) {
	for _, code := range []errs.Code{
		errs.Busy, errs.NoSpace, errs.NoLeader, errs.Unavailable, errs.Conflict, errs.Conflict + " for ever", errs.Invalid,
	} {
		for _, again := range []bool{false, true} {
			refusal := errs.New(code, "refused")
			if code == errs.Conflict+" for ever" {
				refusal = errs.New(errs.Conflict, "refused").With("lasting", "true")
			}
			want := refusal.Code
			if again && code != errs.Conflict+" for ever" && code != errs.Invalid {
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

// Who decided a command learns that the log had it before, also when the append was sent twice: what was decided now is
// not in the log.
func TestARepeatedCommandIsToldAfterAnotherTry(t *testing.T) {
	for _, command := range []*[32]byte{nil, {1}} {
		var got bool
		commit := &event.Commit{CommandID: []byte("c1"), Request: command}
		c := &event.Call{Commit: commit, Outcome: event.Outcome{Repeated: true}}
		f := &forwardedCall{shard: &Shard{number: 1}, call: c, maybeWritten: true}
		f.done = func(c *event.Call) { got = c.Outcome.Repeated }
		f.complete()
		if got != (command != nil) {
			t.Errorf("a command %v: repeated is %v", command != nil, got)
		}
	}
}

// elsewhere is a cluster whose shards have no replica here, and the way to some of its nodes.
type elsewhere struct {
	Cluster
	Transport
	leader  uint64
	reached []uint64
}

func (elsewhere) Alone() bool                { return false }
func (elsewhere) Shards() []uint32           { return []uint32{FirstShard} }
func (elsewhere) Replica(uint32) Replica     { return nil }
func (e elsewhere) Leader(uint32) uint64     { return e.leader }
func (elsewhere) OthersOf(uint32) []uint64   { return []uint64{2, 3} }
func (e elsewhere) Connected(to uint64) bool { return slices.Contains(e.reached, to) }

func (elsewhere) RemoteShard(uint32, func() (uint64, bool)) event.Log { return nil }

// Who leads is asked about a shard, unless it cannot be reached and another replica can.
func TestWhoAnswers(t *testing.T) {
	for _, c := range []struct {
		leader, want uint64
		reached      []uint64
	}{{2, 2, []uint64{2, 3}}, {2, 3, []uint64{3}}, {0, 3, []uint64{3}}, {2, 2, nil}, {0, 0, nil}} {
		way := elsewhere{leader: c.leader, reached: c.reached}
		s, err := New(Options{Cluster: way, Transport: way}).Shard(FirstShard)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := s.remoteTarget(); got != c.want || ok != (c.want != 0) {
			t.Errorf("%+v: got %d, %v", c, got, ok)
		}
	}
}

// slowLog has no leader at first, and then takes its time for what it looks up.
type slowLog struct {
	Replica
	led    atomic.Bool
	begun  atomic.Bool
	taking chan struct{} // closed when it begins to take something
	mu     sync.Mutex
	taken  []int
}

func (*slowLog) Running() bool { return true }

func (l *slowLog) Submit(calls []*event.Call) {
	if l.led.Load() && !l.begun.Swap(true) {
		close(l.taking)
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

// here is a cluster whose shards have a replica here.
type here struct {
	elsewhere
	log *slowLog
}

func (h here) Replica(uint32) Replica { return h.log }

// What comes while appends are sent again does not overtake them.
func TestAppendsStayInOrderWhenTheyAreSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &slowLog{taking: make(chan struct{})}
		s, err := New(Options{Cluster: here{log: log}, Self: 1, Limits: &limits.Limits{UncommittedBytes: 100}}).Shard(FirstShard)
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
		<-log.taking
		submit(3)
		ended.Wait()
		if want := []int{1, 2, 3}; !slices.Equal(log.taken, want) {
			t.Errorf("they were taken in the order %v, want %v", log.taken, want)
		}
	})
}

// What waits for a leader is bounded as what waits with one: past the limit the answer is busy at once, and there is
// room again when the deadlines have passed.
func TestWhatWaitsForALeaderIsBounded(t *testing.T) {
	way := elsewhere{}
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
			t.Errorf("the append of %d bytes ended with %v, want %s of that of %d", c.Commit.Bytes, c.Err, code, size)
		}
	}
	submit(60, 50, 1)
	expect(50, errs.Busy)
	expect(1, errs.Busy) // it does not overtake
	submit(41)
	expect(41, errs.Busy)
	submit(40)
	expect(60, errs.NoLeader)
	expect(40, errs.NoLeader)
	submit(100)
	expect(100, errs.NoLeader)
}
