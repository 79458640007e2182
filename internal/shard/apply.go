package shard

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Apply applies a committed entry to the index and the tail cache, and completes the calls that wait for it. The Raft
// replica calls it for each entry, in log order.
func (c *Core) Apply(e replica.Entry) {
	if c.out.Fatal != nil {
		return
	}
	if seg := c.log.SegmentOf(e.Index); seg != c.segment {
		c.segment = seg
		c.ix.Begin(seg)
	}
	if e.Type == seglog.TypeRecords && len(e.Data) > 0 {
		if err := c.applyRecords(e); err != nil {
			c.out.Fatal = err
			return
		}
	}
	c.completeProposals(e)
	if s := c.rep.Status(); s.Role == replica.Leader && e.Term == s.Term {
		c.confirms.confirmBy(e.Index)
		c.termApplied = true
		c.startServing()
	}
}

// startServing lets a new leader start to validate appends. It is called once an entry of the leader's own term is
// applied; until then, entries of earlier terms may still be applied, and validating without them would be wrong. In a
// new shard, it first proposes the shard's settings, and serving starts once they are applied.
func (c *Core) startServing() {
	if c.serving {
		return
	}
	if c.settings.History == 0 {
		if len(c.inFlight) == 0 && !c.settingsInFlight() {
			c.proposeSettings()
		}
		return
	}
	c.serving = true
	c.proposed.reset(c.lastOffset, c.lastTime)
}

// settingsInFlight reports whether the entry with a new shard's settings (see proposeSettings) has been proposed but
// not yet applied. A leader proposes nothing else before it starts serving, so any unapplied entry must be that one.
func (c *Core) settingsInFlight() bool { return c.rep.Next() > c.rep.Status().Applied+1 }

// completeProposals completes the calls whose entry is now either committed as proposed or overwritten by another
// leader. Terms never decrease along a log, so a pending proposal from a term before that of a committed entry is lost
// too. The index alone is not enough: a leader that was deposed and re-elected may have proposed twice at the same
// index.
func (c *Core) completeProposals(e replica.Entry) {
	kept := c.inFlight[:0]
	for _, f := range c.inFlight {
		switch {
		case f.index == e.Index && f.term == e.Term:
			c.proposed.applied(f, c.lastOffset)
			c.startLinger(f, len(e.Data))
			c.finish(f, nil)
		case f.index <= e.Index || f.term < e.Term:
			c.finish(f, errs.New(errs.NoLeader, "leadership changed before the append was replicated; nothing was written, retry"))
		default:
			kept = append(kept, f)
		}
	}
	clear(c.inFlight[len(kept):])
	c.inFlight = kept
}

// finish completes the appends or the removal in a proposed entry. err is nil if the entry was committed.
func (c *Core) finish(f *proposal, err error) {
	for _, t := range f.tasks {
		if err != nil {
			t.call.Outcome, t.call.Err = event.Outcome{}, err
		}
		c.out.Done = append(c.out.Done, t)
	}
	if f.removal != nil {
		f.removal.err = err
		c.out.Done = append(c.out.Done, f.removal)
	}
}
