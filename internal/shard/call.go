package shard

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Submit queues appends for validation in the given order, and returns without waiting for them. Each call's Done
// function receives its outcome. The disk lookups that validation needs run here, in the caller's goroutine.
func (s *Shard) Submit(calls []*event.Call) {
	if s.o.Divert != nil {
		if calls = s.o.Divert(calls); len(calls) == 0 {
			return
		}
	}
	tasks := make([]*task, 0, len(calls))
	store := make([]task, len(calls))
	for i, call := range calls {
		t := &store[i]
		t.call, call.Shard = call, t
		if err := s.prefetch(t); err != nil {
			call.Err = err
			call.Done(call)
			continue
		}
		tasks = append(tasks, t)
	}
	s.mail.post(func(in *inbox) { in.tasks = append(in.tasks, tasks...) })
}

// prefetch reserves queue space for a task and performs its disk lookups. On error, no space remains reserved.
func (s *Shard) prefetch(t *task) error {
	if err := s.applyAuditPolicy(t); err != nil {
		return err
	}
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	if err := s.admission.admit(t.call); err != nil {
		return err
	}
	if err := s.resolver.resolve(t); err != nil {
		s.admission.release(t.call)
		return s.reportCorruption(err)
	}
	return nil
}

// Append writes a commit and waits for its outcome.
func (s *Shard) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	got := make(chan *event.Call, 1)
	call := &event.Call{Commit: c, Done: func(c *event.Call) { got <- c }}
	if d, ok := ctx.Deadline(); ok {
		call.Deadline = d
	}
	s.Submit([]*event.Call{call})
	select {
	case c := <-got:
		return c.Outcome, c.Err
	case <-ctx.Done():
		return event.Outcome{}, errs.New(errs.UnknownOutcome, "stopped waiting for the append (%w); it may have been committed, so retry with the same IDs", ctx.Err())
	}
}

// Barrier waits until every write acknowledged before the call is readable on this replica. A follower asks its leader
// for the commit index.
func (s *Shard) Barrier(ctx context.Context) error {
	if s.isCurrent() {
		return nil
	}
	got := make(chan error, 1)
	q := &readBarrier{done: func(err error) { got <- err }}
	if d, ok := ctx.Deadline(); ok {
		q.deadline = d
	}
	s.mail.postBarrier(q)
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
	}
}

// isCurrent reports whether a barrier has nothing to confirm or wait for, so that it need not pass through the main
// loop. The loop publishes its status before it acknowledges an append, and before it can hear from a new member.
func (s *Shard) isCurrent() bool {
	select {
	case <-s.mail.halted:
		return false
	default:
		return s.admission.queued.Load() == 0 && s.status.Load().settled
	}
}

// Head returns a stream's head and a position that includes it. It is linearizable.
func (s *Shard) Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error) {
	if err := s.barrierWithTimeout(ctx); err != nil {
		return event.Head{}, position.Position{}, err
	}
	if err := s.acquire(); err != nil {
		return event.Head{}, position.Position{}, err
	}
	defer s.release()
	last, _, _ := s.tail.end()
	h, err := s.removed.load().head(s.ix, topic, key)
	return event.Head(h), s.position(max(last, h.Offset)), err
}

// Streams lists up to limit of a topic's streams whose keys start with prefix, in the byte order of the keys. If
// hasAfter is set, it starts after the key after. The boolean result reports whether more streams may follow.
func (s *store) Streams(topic, prefix, after []byte, hasAfter bool, limit int) ([]event.StreamHead, bool, error) {
	if err := s.acquire(); err != nil {
		return nil, false, err
	}
	defer s.release()
	found, more, err := s.streams(topic, prefix, after, hasAfter, limit)
	out := make([]event.StreamHead, len(found))
	for i, f := range found {
		out[i] = event.StreamHead{Key: f.Key, Head: event.Head(f.Head)}
	}
	return out, more, err
}

// TopicEvents returns the number of events in a topic.
func (s *store) TopicEvents(topic []byte) (uint64, error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	return s.topicEvents(topic)
}
