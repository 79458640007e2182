package shard

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// removal is a request to delete events by appending a removal record to the log. Only one is in flight at a time.
type removal struct {
	// build receives a copy of the newest removal record and adds the events to delete.
	build func(*event.Removal) error
	// deferred is set if the files need not be rewritten soon, so the active segment stays open. Otherwise many small
	// deletions would create as many small segments.
	deferred bool
	done     func(error)
	err      error
}

// finish delivers the removal's result to its caller.
func (r *removal) finish() { r.done(r.err) }

// Remove removes events. It calls build with a copy of the current removal record, to which build adds the events to
// remove. build runs in the shard's loop and must be fast. Once Remove has returned nil, the events are hidden from
// readers. It works only on the leader, and also while appends are being rejected.
func (s *Shard) Remove(ctx context.Context, build func(*event.Removal) error) error {
	return s.submitRemoval(ctx, &removal{build: build})
}

// BeforeRemoval registers a function that must succeed before each removal is proposed. It replaces the previous one.
func (s *Shard) BeforeRemoval(prepare func(context.Context) error) { s.beforeRemoval.Store(&prepare) }

// submitRemoval passes a removal to the main loop, and waits until its record is applied or it fails.
func (s *Shard) submitRemoval(ctx context.Context, r *removal) error {
	if prepare := s.beforeRemoval.Load(); prepare != nil && *prepare != nil {
		if err := (*prepare)(ctx); err != nil {
			return err
		}
	}
	got := make(chan error, 1)
	r.done = func(err error) { got <- err }
	s.mail.post(func(in *inbox) { in.removals = append(in.removals, r) })
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return errs.New(errs.UnknownOutcome, "stopped waiting for the removal (%w); the events may have been deleted", ctx.Err())
	}
}

// proposeNextRemoval takes the next queued request to delete events, and proposes the removal record that lists them.
// It does nothing while an earlier removal record is uncommitted, because each record extends the previous one. On a
// follower, it fails all queued requests.
func (c *Core) proposeNextRemoval() {
	if len(c.removals) == 0 || slices.ContainsFunc(c.inFlight, func(f *proposal) bool { return f.removal != nil }) {
		return
	}
	if !c.canValidate() {
		if !c.mayLead() {
			c.failRemovals(c.notLeader())
		}
		return
	}
	r := c.removals[0]
	c.removals = c.removals[1:]
	next := c.removed.load().Removal
	next.Settings, next.Topics, next.ListRefs = c.settings, slices.Clone(next.Topics), slices.Clone(next.ListRefs)
	if r.err = r.build(&next); r.err == nil {
		r.err = c.proposeRemoval(r, &next)
	}
	if r.err != nil {
		c.out.Done = append(c.out.Done, r)
	}
}

// failRemovals fails all queued requests to delete events.
func (c *Core) failRemovals(reason error) {
	for _, r := range c.removals {
		r.err = reason
		c.out.Done = append(c.out.Done, r)
	}
	c.removals = nil
}

// proposeRemoval proposes next, the removal record built for request r. Unless r is deferred, the record also ends the
// active segment, so that it is sealed and compaction can start soon.
func (c *Core) proposeRemoval(r *removal, next *event.Removal) error {
	next.ListRefs = slices.DeleteFunc(next.ListRefs, func(l event.RemovalListRef) bool {
		return l.Segment < next.Entry || slices.ContainsFunc(next.Lists, func(own event.RemovalList) bool { return own.Segment == l.Segment })
	})
	recorded := max(c.now.UnixNano(), c.proposed.lastTime)
	kind := event.KindRemoval
	if !r.deferred {
		kind |= event.EndOfSegment
	}
	data := c.singleRecordEntry(recorded, kind, event.AppendRemoval(nil, next))
	if limit := min(int64(c.cfg.Limits.EntryBytes), c.settings.SegmentBytes/2); int64(len(data)) > limit {
		return errs.New(errs.TooLarge, "removal record of %d bytes exceeds the entry limit of %d; delete fewer events at once", len(data), limit)
	}
	index, term, err := c.rep.Propose(data)
	if err != nil {
		return err
	}
	c.proposed.lastTime = recorded
	c.inFlight = append(c.inFlight, &proposal{index: index, term: term, proposedAt: c.now, removal: r})
	c.ready()
	return nil
}

// singleRecordEntry returns the data of an entry that has one record and no events.
func (c *Core) singleRecordEntry(recorded int64, kind event.Kind, payload []byte) []byte {
	index, shard := c.rep.Next(), uint64(c.cfg.Number)
	p := event.Prelude{Term: c.rep.Status().Term, FirstOffset: c.proposed.lastOffset + 1, Recorded: recorded}
	data := seglog.AppendRecord(nil, shard, index, byte(event.KindPrelude), event.AppendPrelude(nil, &p))
	return seglog.AppendRecord(data, shard, index, byte(kind|event.EndOfCommit), payload)
}

// beginSegment proposes an empty entry if the log ends in a removal record. A segment can be sealed only once another
// follows it, and compaction and snapshot offers wait for that seal.
func (c *Core) beginSegment() {
	st := c.rep.Status()
	if at := c.removed.load().at; at == 0 || at != st.Last || at != st.Applied || !c.canValidate() {
		return
	}
	if _, _, err := c.rep.Propose(nil); err != nil {
		c.cfg.Logger.Debug("failed to start a new segment after deleting events; deferring it", "error", err)
	}
}
