package router

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// retryInterval is how long appends rest that found no leader before they look for one again.
	retryInterval = 10 * time.Millisecond
	// recallInterval is how often the leader is compared, while appends are under way to another node, with who has
	// them: a fraction of an election.
	recallInterval = 50 * time.Millisecond
)

// queue keeps the appends of this node to one shard in their order, wherever the leader is.
//
// An append that ends with no_leader was not written, so it waits for the next leader within its deadline. Its order is
// kept: from the first such end on, everything that comes is parked, nothing is sent before all that was sent has
// ended, and what comes while the parked ones are sent waits until they are.
//
// One that ends with unknown_outcome may have been written; it is sent again too, because its events have ids, and the
// log answers a repeat with the first outcome.
type queue struct {
	mu        sync.Mutex
	sequence  uint64
	sent      int   // calls that were sent and have not ended
	bytes     int64 // of what has no outcome yet, sent or parked
	parked    []*forwardedCall
	scheduled bool // a timer runs that sends what is parked
	retries   int  // those under way; another may begin before one has returned
	retried   sync.Cond
	asked     uint64 // the node that has calls of ours; 0: none, or the replica here
	watching  bool   // a timer runs that recalls them when another one leads
}

// forwardedCall is a call on its way to the leader.
type forwardedCall struct {
	shard    *Shard
	call     *event.Call
	done     func(*event.Call)
	user     any
	sequence uint64
	unsure   bool // an earlier try may have been written
}

// Submit brings calls to the leader in their order.
func (s *Shard) Submit(calls []*event.Call) {
	if l := s.r.o.Cluster.Replica(s.number); l != nil && s.r.o.Cluster.Alone() {
		l.Submit(calls) // nobody else can lead
		return
	}
	s.recall()
	q := &s.queue
	q.mu.Lock()
	for q.retries > 0 {
		q.retried.Wait()
	}
	calls, refused := s.admit(calls)
	store := make([]forwardedCall, len(calls))
	for i, c := range calls {
		f := &store[i]
		q.sequence++
		*f = forwardedCall{shard: s, call: c, done: c.Done, user: c.User, sequence: q.sequence}
		c.Done, c.User = ended, f
	}
	parks := len(q.parked) > 0
	if parks {
		for i := range store {
			q.parked = append(q.parked, &store[i])
		}
	} else {
		q.sent += len(calls)
	}
	q.mu.Unlock()
	if !parks {
		s.send(calls)
	}
	s.refuse(refused)
}

// admit bounds what waits here, as the leader does with what waits there: without one nobody else would. Behind the
// first call that finds no room none is taken, so that none overtakes it. The queue is locked.
func (s *Shard) admit(calls []*event.Call) (taken, refused []*event.Call) {
	for i, c := range calls {
		if s.queue.bytes+int64(c.Commit.Bytes) > s.r.o.Limits.UncommittedBytes {
			return calls[:i], calls[i:]
		}
		s.queue.bytes += int64(c.Commit.Bytes)
	}
	return calls, nil
}

func (s *Shard) refuse(calls []*event.Call) {
	const why = "%d MiB of appends are queued on this node for the leader of shard %d; nothing was written, retry later"
	for _, c := range calls {
		c.Err = errs.New(errs.Busy, why, s.r.o.Limits.UncommittedBytes>>20, s.number).With("limit", "uncommitted_bytes")
		c.Done(c)
	}
}

// send hands calls to the leader. Without one that is known, they come back with no_leader.
func (s *Shard) send(calls []*event.Call) {
	leader := s.r.o.Cluster.Leader(s.number)
	if leader == 0 || leader == s.r.o.Self {
		if l := s.local(); l != nil {
			l.Submit(calls)
			return
		}
		s.turnAway(calls, "shard %d has no known leader; nothing was written, retry")
		return
	}
	if s.remote == nil {
		s.turnAway(calls,
			"shard %d is led by another node, but this node has no peer listener; nothing was written. Start it with --peer-listen")
		return
	}
	s.asks(leader)
	s.r.o.Transport.Submit(leader, s.number, calls)
}

func (s *Shard) turnAway(calls []*event.Call, why string) {
	for _, c := range calls {
		c.Err = errs.New(errs.NoLeader, why, s.number)
		c.Done(c)
	}
}

// asks notes which node has calls of ours, and has somebody watch whether it still leads.
func (s *Shard) asks(leader uint64) {
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.asked = leader; !q.watching {
		q.watching = true
		time.AfterFunc(recallInterval, s.watch)
	}
}

// watch goes on while calls are under way.
func (s *Shard) watch() {
	s.recall()
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.watching = q.sent > 0 && !s.r.closed.Load(); q.watching {
		time.AfterFunc(recallInterval, s.watch)
	}
}

// recall takes back what was sent to a leader that was followed by another one since. It may be out of reach, and all
// that comes later would wait for its answers.
func (s *Shard) recall() {
	leader, q := s.r.o.Cluster.Leader(s.number), &s.queue
	q.mu.Lock()
	asked := q.asked
	stale := leader != 0 && asked != 0 && leader != asked
	if stale {
		q.asked = 0
	}
	q.mu.Unlock()
	if stale {
		s.r.o.Transport.Recall(asked, s.number)
	}
}

// ended is the Done of every call that was sent.
func ended(c *event.Call) {
	f := c.User.(*forwardedCall)
	s, retry := f.shard, false
	switch errs.CodeOf(c.Err) {
	case errs.NoLeader:
		retry = true
	case errs.UnknownOutcome:
		retry, f.unsure = true, true
	}
	retry = retry && !s.late(c) && !s.r.closed.Load()
	q := &s.queue
	q.mu.Lock()
	if q.sent--; retry {
		q.parked = append(q.parked, f)
	} else {
		q.bytes -= int64(c.Commit.Bytes)
	}
	s.scheduleRetry()
	q.mu.Unlock()
	if !retry {
		f.end()
	}
}

func (s *Shard) late(c *event.Call) bool {
	return !c.Deadline.IsZero() && !s.r.o.Clock.Now().Before(c.Deadline)
}

// scheduleRetry has what is parked sent after a rest, once all that was sent has ended. The queue is locked.
func (s *Shard) scheduleRetry() {
	if q := &s.queue; q.sent == 0 && len(q.parked) > 0 && !q.scheduled {
		q.scheduled = true
		time.AfterFunc(retryInterval, s.retry)
	}
}

// retry sends what is parked. Submit waits meanwhile.
func (s *Shard) retry() {
	calls, late := s.takeParked()
	if len(calls) > 0 {
		s.send(calls)
	}
	q := &s.queue
	q.mu.Lock()
	q.retries--
	q.mu.Unlock()
	q.retried.Broadcast()
	for _, f := range late {
		if f.call.Err == nil {
			f.call.Err = errs.New(errs.NoLeader,
				"deadline exceeded before shard %d elected a leader; nothing was written, retry", s.number)
		}
		f.end()
	}
}

// takeParked returns what is parked in its order, and apart what is not sent any more: nobody waits for what is late,
// and its caller may have asked elsewhere since.
func (s *Shard) takeParked() (calls []*event.Call, late []*forwardedCall) {
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	parked := q.parked
	q.parked, q.scheduled = nil, false
	slices.SortFunc(parked, func(a, b *forwardedCall) int { return cmp.Compare(a.sequence, b.sequence) })
	for _, f := range parked {
		if s.late(f.call) {
			q.bytes -= int64(f.call.Commit.Bytes)
			late = append(late, f)
			continue
		}
		f.call.Err, f.call.Outcome = nil, event.Outcome{}
		calls = append(calls, f.call)
	}
	q.sent += len(calls)
	q.retries++
	return calls, late
}

// end gives the call back as it came. Who asked once does not learn that it was repeated on the way. But for a command
// that is said: the log may have it from long ago, with other events than those decided now, and who decided must know
// that these were not written.
func (f *forwardedCall) end() {
	c := f.call
	if f.unsure && c.Err == nil && c.Commit.Request == nil {
		c.Outcome.Repeated = false
	}
	if f.unsure && c.Err != nil && !final(c.Err) {
		c.Err = errs.New(errs.UnknownOutcome,
			"the leader of shard %d did not respond to an earlier attempt, which may still be committed; retry with the same IDs (%w)", f.shard.number, c.Err)
	}
	c.Done, c.User = f.done, f.user
	c.Done(c)
}

// final reports that no try of an append was written, nor will be. An earlier one that was sent and not answered may
// lie, unjudged, on the wire or with a leader that was deposed, and be judged yet: then the log's ids decide when this
// one was written, and when this one was refused, only a refusal that holds for ever answers for both. It is one if an
// expectation of the append can never be met again, or if an id is taken by another content. What an earlier leader had
// judged and proposed is not in question: a refusal is confirmed by its leader's later quorum, so what of earlier terms
// is not in its log by then is lost. Any other refusal, a full queue or disk, or a revision that is not reached yet,
// speaks of the last try alone.
func final(err error) bool {
	e := errs.As(err)
	return e.Code == errs.Invalid || e.Code == errs.Conflict && e.Details["lasting"] != ""
}
