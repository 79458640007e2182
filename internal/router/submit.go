package router

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// retryInterval is the pause before appends that found no leader are retried.
	retryInterval = 10 * time.Millisecond
	// recallInterval is how often the router checks that the node with its in-flight appends is still the leader. It is
	// a fraction of an election.
	recallInterval = 50 * time.Millisecond
)

// queue keeps this node's appends to one shard in order, wherever the leader is.
//
// An append that fails with no_leader was not written, so it waits for the next leader until its deadline. Three rules
// preserve the order: after the first such failure, all new appends are parked; nothing is resent until all appends in
// flight have completed; and appends that arrive while the parked ones are being resent wait for that to finish.
//
// An append that fails with unknown_outcome may have been written. It is resent too, because its events have IDs and
// the shard answers a duplicate with the original outcome.
type queue struct {
	mu        sync.Mutex
	sequence  uint64           // number of the latest call, which orders the parked calls
	sent      int              // calls in flight
	bytes     int64            // size of all incomplete calls, in flight or parked
	parked    []*forwardedCall // calls that wait to be sent again
	scheduled bool             // a timer will resend the parked calls
	retries   int              // resends in progress; one may start before another has returned
	retried   sync.Cond        // signaled when a resend has finished
	target    uint64           // the remote node that has our calls, or 0
	watching  bool             // a timer will recall them if the leader changes
}

// isEmpty reports whether all calls have completed.
func (q *queue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.sent == 0 && len(q.parked) == 0
}

// forwardedCall wraps a call on its way to the leader.
type forwardedCall struct {
	shard        *Shard
	call         *event.Call
	done         func(*event.Call) // the call's original Done
	user         any               // the call's original User
	sequence     uint64
	maybeWritten bool // an earlier attempt may have been written
}

// Submit sends calls to the leader in order.
func (s *Shard) Submit(calls []*event.Call) {
	if s.r.o.Cluster.HasFixedLeader(s.number) && s.queue.isEmpty() {
		if l := s.r.o.Cluster.Replica(s.number); l != nil {
			l.Submit(calls) // nothing will have to be resent
			return
		}
	}
	s.recall()
	q := &s.queue
	q.mu.Lock()
	for q.retries > 0 {
		q.retried.Wait()
	}
	calls, rejected := s.admit(calls)
	store := make([]forwardedCall, len(calls))
	for i, c := range calls {
		f := &store[i]
		q.sequence++
		*f = forwardedCall{shard: s, call: c, done: c.Done, user: c.User, sequence: q.sequence}
		c.Done, c.User = onCallDone, f
	}
	mustPark := len(q.parked) > 0
	if mustPark {
		for i := range store {
			q.parked = append(q.parked, &store[i])
		}
	} else {
		q.sent += len(calls)
	}
	q.mu.Unlock()
	if !mustPark {
		s.send(calls)
	}
	s.rejectBusy(rejected)
}

// Append submits one commit to this shard and waits for its outcome.
func (s *Shard) Append(ctx context.Context, commit *event.Commit) (event.Outcome, error) {
	return await(ctx, commit, s.Submit)
}

// admit limits the bytes queued on this node, since the leader's own limit does not apply while there is no leader. It
// rejects the first call that does not fit and all later ones, which preserves their order. The caller must hold the
// queue's lock.
func (s *Shard) admit(calls []*event.Call) (taken, rejected []*event.Call) {
	for i, c := range calls {
		if s.queue.bytes+int64(c.Commit.Bytes) > s.r.o.Limits.UncommittedBytes {
			return calls[:i], calls[i:]
		}
		s.queue.bytes += int64(c.Commit.Bytes)
	}
	return calls, nil
}

// rejectBusy fails the calls that admit rejected with errs.Busy.
func (s *Shard) rejectBusy(calls []*event.Call) {
	const why = "%d MiB of appends are queued on this node for the leader of shard %d; nothing was written; retry later"
	for _, c := range calls {
		c.Err = errs.New(errs.Busy, why, s.r.o.Limits.UncommittedBytes>>20, s.number).With("limit", "uncommitted_bytes")
		c.Done(c)
	}
}

// send passes calls to the leader. If none is known, they fail with no_leader.
func (s *Shard) send(calls []*event.Call) {
	leader := s.r.o.Cluster.Leader(s.number)
	if leader == 0 || leader == s.r.o.Self {
		if l := s.local(); l != nil {
			l.Submit(calls)
			return
		}
		s.failNoLeader(calls, "shard %d has no known leader; nothing was written, retry")
		return
	}
	if s.remote == nil {
		s.failNoLeader(calls,
			"shard %d is led by another node, but this node has no peer listener; nothing was written. Start it with --peer-listen")
		return
	}
	s.trackTarget(leader)
	s.r.o.Transport.Submit(leader, s.number, calls)
}

// failNoLeader fails calls with errs.NoLeader. why is a format with one verb, for the shard number.
func (s *Shard) failNoLeader(calls []*event.Call, why string) {
	for _, c := range calls {
		c.Err = errs.New(errs.NoLeader, why, s.number)
		c.Done(c)
	}
}

// trackTarget records the node that has our calls, and starts to watch whether it is still the leader.
func (s *Shard) trackTarget(leader uint64) {
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.target = leader; !q.watching {
		q.watching = true
		time.AfterFunc(recallInterval, s.watch)
	}
}

// watch calls recall periodically while calls are in flight.
func (s *Shard) watch() {
	s.recall()
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.watching = q.sent > 0 && !s.r.closed.Load(); q.watching {
		time.AfterFunc(recallInterval, s.watch)
	}
}

// recall takes back the calls sent to a deposed leader. It may be unreachable, and all later calls would wait for its
// responses.
func (s *Shard) recall() {
	leader, q := s.r.o.Cluster.Leader(s.number), &s.queue
	q.mu.Lock()
	target := q.target
	stale := leader != 0 && target != 0 && leader != target
	if stale {
		q.target = 0
	}
	q.mu.Unlock()
	if stale {
		s.r.o.Transport.Recall(target, s.number)
	}
}

// onCallDone is the Done callback of every call that was sent.
func onCallDone(c *event.Call) {
	f := c.User.(*forwardedCall)
	s, retry := f.shard, false
	switch errs.CodeOf(c.Err) {
	case errs.NoLeader:
		retry = true
	case errs.UnknownOutcome:
		retry, f.maybeWritten = true, true
	}
	retry = retry && !s.isExpired(c) && !s.r.closed.Load()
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
		f.complete()
	}
}

// isExpired reports whether the call's deadline has passed.
func (s *Shard) isExpired(c *event.Call) bool {
	return !c.Deadline.IsZero() && !s.r.o.Clock.Now().Before(c.Deadline)
}

// scheduleRetry schedules a resend of the parked calls once no call is in flight. The caller must hold the queue's
// lock.
func (s *Shard) scheduleRetry() {
	if q := &s.queue; q.sent == 0 && len(q.parked) > 0 && !q.scheduled {
		q.scheduled = true
		time.AfterFunc(retryInterval, s.retry)
	}
}

// retry resends the parked calls. Submit blocks meanwhile.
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
				"deadline exceeded while earlier appends to shard %d were being retried; "+
					"nothing was written; retry, or see gesta status for the cause", s.number)
		}
		f.complete()
	}
}

// takeParked returns the parked calls in order, and separately the expired ones. Those are not resent, because their
// callers have stopped waiting and may have retried elsewhere.
func (s *Shard) takeParked() (calls []*event.Call, late []*forwardedCall) {
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	parked := q.parked
	q.parked, q.scheduled = nil, false
	slices.SortFunc(parked, func(a, b *forwardedCall) int { return cmp.Compare(a.sequence, b.sequence) })
	for _, f := range parked {
		if s.isExpired(f.call) {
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

// complete restores the call's original callback and invokes it. A caller that sent an append once does not see the
// router's own retry as a duplicate. Commands are the exception: the log may have the command from long ago, with other
// events than were decided now, and the caller must know that the new events were not written.
func (f *forwardedCall) complete() {
	c := f.call
	if f.maybeWritten && c.Err == nil && c.Commit.Request == nil {
		c.Outcome.Duplicate = false
	}
	if f.maybeWritten && c.Err != nil && !isFinal(c.Err) {
		c.Err = errs.New(errs.UnknownOutcome,
			"the leader of shard %d did not respond to an earlier attempt, which may still be committed; retry with the same IDs (%w)", f.shard.number, c.Err)
	}
	c.Done, c.User = f.done, f.user
	c.Done(c)
}

// isFinal reports whether an error proves that no attempt of an append was or will be written.
//
// An unanswered earlier attempt may still be on the wire or queued at a deposed leader, and may be validated later. If
// the current attempt was written, ID deduplication handles that. If it was rejected, only a permanent rejection covers
// both attempts: an expectation that can never be met again, or an ID that is taken by different content. An attempt
// that an earlier leader had already proposed is no concern, because a rejection is confirmed by a later quorum, and
// entries of earlier terms that are not in the leader's log by then are lost. Any other rejection, such as a full
// queue, a full disk or a revision that is not reached yet, applies only to the last attempt.
func isFinal(err error) bool {
	e := errs.As(err)
	return e.Code == errs.Invalid || e.Code == errs.Conflict && e.Details["lasting"] != ""
}
