package retention

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// Reapply repeats the erasures that apply to the restored logs, with their derived copies. They are due immediately,
// and it returns once readers no longer receive the events. A second call with the same id erases nothing more. Streams
// of one topic are erased together if they are adjacent in all.
func (s *Erasures) Reapply(ctx context.Context, id string, all []datadir.Repetition) error {
	ctx = event.WithCaller(ctx, event.Caller{Subject: event.ServerSubject, Via: event.ViaRestore})
	requests, err := s.selectRepetitions(ctx, id, all)
	for err == nil && len(requests) > 0 {
		first, n := requests[0], 1
		joins := func(q *eraseRequest) bool { return first.Event == "" && q.Event == "" && q.Topic == first.Topic }
		for n < min(len(requests), maxErasuresPerCall) && joins(&requests[n]) {
			n++
		}
		err = retryTemporary(ctx, func() error { return s.repeat(ctx, requests[:n]) })
		requests = requests[n:]
	}
	return err
}

// selectRepetitions returns one request for each stream or event to which an erasure applies.
func (s *Erasures) selectRepetitions(ctx context.Context, id string, all []datadir.Repetition) ([]eraseRequest, error) {
	var requests []eraseRequest
	selected := map[datadir.UndoneErasure]bool{}
	for _, e := range all {
		if selected[e.UndoneErasure] {
			continue
		}
		err := retryTemporary(ctx, func() (err error) {
			selected[e.UndoneErasure], err = s.o.Lineage.applies(ctx, &e)
			return err
		})
		if err != nil {
			return nil, err
		}
		if e.Requested.IsZero() {
			e.Requested = s.r.o.Clock.Now().UTC()
		}
		if selected[e.UndoneErasure] {
			requests = append(requests, eraseRequest{
				Topic: e.Topic, Key: e.Key, Event: e.Event, Erase: true, Now: true, ID: id, Cause: e.Cause, Repeats: e.Requested,
			})
		}
	}
	return requests, nil
}

// applies reports whether the restored stream has the events for which an erasure was recorded.
func (l *Lineage) applies(ctx context.Context, e *datadir.Repetition) (bool, error) {
	switch e.Cause {
	case event.CauseOwner:
		return l.hasAnchor(ctx, e)
	case event.CauseCopy:
		return l.awaitsTombstone(ctx, e)
	}
	return true, nil
}

// hasAnchor reports whether a stream has the event that the erasure's anchor identifies.
func (l *Lineage) hasAnchor(ctx context.Context, e *datadir.Repetition) (bool, error) {
	spec := streamSpec(e.Topic, e.Key)
	if e.Event != "" {
		spec.From = event.Point{Kind: event.AtTime, Time: e.Anchor}
	}
	found, err := l.find(ctx, spec, func(r *eventwire.Recorded) bool { return r.Offset >= e.AnchorOffset })
	// Both must match. Suppose that Bob used the key at offset 7, and Ann reused it at offset 9 and was erased.
	// Recorded time stalls after the clock was ahead, so both events can have the same time. By time alone, a
	// restore to offset 8 would erase Bob. The offset alone fails too: another timeline has another event at offset 9.
	return found != nil && found.Offset == e.AnchorOffset && found.RecordedTime.Equal(e.Anchor), ignoreTrimmed(err)
}

// awaitsTombstone reports whether the tombstone of a copy's input is restored, and has not been propagated yet. Another
// timeline has other events at the same offsets, and a rebuilt source propagates a tombstone a second time.
func (l *Lineage) awaitsTombstone(ctx context.Context, e *datadir.Repetition) (bool, error) {
	at, _ := event.InputOf(e.Tombstone)
	spec := event.ReadSpec{
		Scope: event.ScopeAll, Shard: at.Shard, From: event.Point{Kind: event.Number, Number: at.Offset}, Limit: 1,
	}
	tombstone, err := l.find(ctx, spec, func(r *eventwire.Recorded) bool {
		return r.Offset == at.Offset && r.Key == e.Key && removesHistory(r)
	})
	if tombstone == nil {
		return false, ignoreTrimmed(err)
	}
	propagated, err := l.find(ctx, streamSpec(e.Topic, e.Key), func(r *eventwire.Recorded) bool {
		input, derived := event.InputOf(r.ID)
		return derived && input.Shard == at.Shard && input.Offset >= at.Offset
	})
	return propagated == nil, err
}

// ignoreTrimmed returns nil for the error of a read whose first event no longer exists.
func ignoreTrimmed(err error) error {
	if errs.CodeOf(err) == errs.Trimmed {
		return nil
	}
	return err
}

// repeat executes requests of one topic. It returns a temporary error while their events are readable.
func (s *Erasures) repeat(ctx context.Context, requests []eraseRequest) error {
	response, err := s.erase(ctx, requests)
	if errs.CodeOf(err) == errs.Conflict {
		response, err = s.acceptingAnySnapshot().erase(ctx, requests)
	}
	if errs.CodeOf(err) == errs.NotFound { // derived topics outlive their input
		_, err = s.eraseCopies(ctx, requests, s.erasableCopies(ctx, requests, omissions{}))
	}
	if slices.ContainsFunc(response.GetErasures(), func(e *gestav1.Erasure) bool { return e.GetState() == receipt.StateRequested }) {
		return errNotHidden(requests[0].Topic)
	}
	return err
}

func errNotHidden(topic string) error {
	return errs.New(errs.Busy, "the erased events of topic %s are not hidden yet", topic)
}

// IsTemporary reports whether an idempotent erasure or a read may succeed if it is repeated after err.
func IsTemporary(err error) bool {
	return slices.Contains([]errs.Code{errs.Busy, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome}, errs.CodeOf(err))
}

// retryTemporary repeats an operation until it succeeds or fails permanently.
func retryTemporary(ctx context.Context, operation func() error) error {
	for {
		if err := operation(); !IsTemporary(err) {
			return err
		}
		if err := retry.Sleep(ctx, leaderRetryInterval); err != nil {
			return err
		}
	}
}

// acceptingAnySnapshot returns a service for which any later snapshot covers an entity's event. No handler can be
// attached yet to report which snapshots it reads.
func (s *Erasures) acceptingAnySnapshot() *Erasures {
	o := s.o
	o.Topic = func(ctx context.Context, name string) (TopicInfo, error) {
		info, err := s.o.Topic(ctx, name)
		info.Reads = &event.SnapshotSelector{All: true}
		return info, err
	}
	return NewErasures(s.r, o)
}
