package shard

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Submit queues calls for validation in the given order. The disk lookups that validation needs run here, in the
// caller's goroutine.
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
	s.post(func(in *inbox) { in.tasks = append(in.tasks, tasks...) })
}

// prefetch admits a task and performs its lookups. On error, it releases the task's share of the queue.
func (s *Shard) prefetch(t *task) error {
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	if err := s.admit(t.call); err != nil {
		return err
	}
	if err := s.resolver.resolve(t); err != nil {
		s.queued.Add(-int64(t.call.Commit.Bytes))
		return s.reportCorruption(err)
	}
	return nil
}

// admit limits the queued bytes. A call beyond the limit fails immediately with errs.Busy.
func (s *Shard) admit(call *event.Call) error {
	if e := s.refusal.Load(); e != nil && !(call.Commit.Frees && e.Code == errs.NoSpace) {
		return e
	}
	if n := s.queued.Add(int64(call.Commit.Bytes)); n > s.o.Limits.UncommittedBytes {
		s.queued.Add(-int64(call.Commit.Bytes))
		return errs.New(errs.Busy, "append queue for shard %d is full (%d MiB); nothing was written; retry later", s.o.Number, s.o.Limits.UncommittedBytes>>20).With("limit", "uncommitted_bytes")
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
	got := make(chan error, 1)
	q := &query{done: func(err error) { got <- err }}
	if d, ok := ctx.Deadline(); ok {
		q.deadline = d
	}
	s.post(func(in *inbox) { in.queries = append(in.queries, q) })
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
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

func (s *Shard) position(offset uint64) position.Position {
	return position.Position{Shard: s.o.Number, History: s.o.Lineage.history(s.status.Load().originalHistory), Offset: offset}
}

// Streams lists a topic's streams in the byte order of their keys.
func (s *Shard) Streams(topic, prefix, after []byte, hasAfter bool, limit int) ([]event.StreamHead, bool, error) {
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
func (s *Shard) TopicEvents(topic []byte) (uint64, error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	return s.topicEvents(topic)
}

// acquire keeps the log and the index open until release, or fails if they are closed. The caller must not block in
// between.
func (s *Shard) acquire() error {
	s.using.RLock()
	if s.ended {
		s.using.RUnlock()
		return s.errClosed()
	}
	return nil
}

func (s *Shard) release() { s.using.RUnlock() }

// errClosed returns the error for calls after Close. Another replica may have replaced this one.
func (s *Shard) errClosed() error {
	return errs.New(errs.NoLeader, "the replica of shard %d on this node is closed; retry, or use another node", s.o.Number)
}
