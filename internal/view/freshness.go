package view

import (
	"cmp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// The freshness rule: a result reflects the requested position under the current definition, or says why not.
//
//	Condition                         Default, after, at  Stale, running live query
//	Behind                            wait, then fail     stale: accept; live: wait
//	Stalled, or a leader is missing   wait, then fail     warn
//	Outdated definition or states     warn                warn
//	Not covered by its source         warn                warn
//	Outdated, and in Request.Current  wait, then fail     wait, then fail
//	Deleted                           wait for the drop   wait for the drop
//
// Package query asks the other nodes before it waits for a stalled view, or warns a live query of one.
//
// Queries do not need the meta group's quorum. Without it, they warn that the definitions may have changed.

// verdict is the outcome of the freshness rule for a query.
type verdict struct {
	// waitFor is a table that cannot be read yet, or nil. obstacle is the reason, unless the table is merely behind.
	waitFor  *tables.Table
	obstacle string
	// stalled is set if the wait may not end on this node, because a table cannot advance or be replaced.
	stalled bool
	// behind lists the shards in which tables must advance.
	behind []tableShard
	// exact is set if the tables must be complete and at one position.
	exact    bool
	warnings []notice.Notice
	// leaderless is since when one of the shards has had no reachable leader, if the query must be warned of that.
	leaderless time.Time
}

type tableShard struct {
	t     *tables.Table
	shard uint32
}

// assess applies the freshness rule. The caller holds the read lock.
func (n *Snapshot) assess(running bool, definitions *comparison) (v verdict) {
	s := n.store
	tolerant := n.stale || running
	v.exact = !n.stale && !(running && slices.ContainsFunc(n.demand.Tables, s.prober.isFrozen))
	for _, t := range n.demand.Tables {
		name := t.Def.PlainName()
		difference := definitions.differences[t]
		source := t.CurrentCaveat(n.demand.Marks)
		switch {
		case difference == deleted:
			v.waitFor, v.obstacle = t, "it has been deleted, and its table is being dropped"
		case difference == redefined && slices.Contains(n.current, t.Def.Name):
			v.waitFor, v.obstacle = t, "its new definition is not ready: "+s.tables.ReplacementReason(t)
		case n.demand.Marks != nil && t.AwaitsFoldCheck(): // before IsValid, because the check can end in between
			v.waitFor, v.obstacle = t, tables.FoldCheckReason
		case t.IsForeign() || (n.demand.Marks != nil && !t.IsValid()):
			v.waitFor, v.obstacle = t, "its table is being replaced"
		case v.exact && source.Unread && t.Cause() == nil:
			v.waitFor, v.obstacle = t, "the state of its source is being read"
		}
		for shard, l := range t.Lanes {
			if n.isBehind(t, shard, v.exact) {
				v.behind = append(v.behind, tableShard{t, shard})
				v.stalled = v.stalled || t.Cause() != nil || s.prober.isFrozen(t)
				if v.obstacle == "" && (v.waitFor == nil || l.HasFailed()) {
					v.waitFor = t
				}
			}
		}

		v.warnings = append(v.warnings, t.Warnings()...)
		v.warnings = append(v.warnings, s.tables.StateWarnings(t)...)
		if difference != unchanged || t.IsOutdated() {
			v.warn(notice.OutdatedDefinition,
				"view %[1]s still has its previous definition or schema on this node; see gesta views wait %[1]s", name)
		}
		if !t.IsBuilt() || (!v.exact && t.MayLackRows()) {
			v.warn(notice.ViewIncomplete, "view %s is incomplete: %s", name, t.Reason())
		}
		if source.Text != "" && !n.past { // see CheckCapturedPast
			v.warnings = append(v.warnings, tables.DiffersFromTable(name, source.Text))
		}
		if !tolerant {
			continue
		}
		if !v.exact && t.IsBuilt() && n.trailsItsSource(t) {
			v.warnings = append(v.warnings, tables.DiffersFromTable(name, "it has not caught up with another view of its source"))
		}
		if t.Cause() != nil || s.prober.isFrozen(t) {
			v.warn(notice.ViewStalled, "view %s is stalled, so the result may be outdated: %s", name, t.Reason())
		}
		if shard, since := s.prober.leaderlessShard(t); !since.IsZero() {
			v.warn(notice.NoLeader, "view %s may be outdated, because this node cannot reach the leader of shard %d", name, shard)
			if v.leaderless.IsZero() || since.Before(v.leaderless) {
				v.leaderless = since
			}
		}
	}
	v.stalled = v.stalled || v.obstacle != "" && s.isChangeStalled(v.waitFor)
	if len(n.demand.Tables) > 0 && v.leaderless.IsZero() && (n.unconfirmed || s.refresher.failing.Load()) {
		v.warn(notice.NoLeader, "the definitions of the views may be outdated, because this node cannot reach the meta group's leader")
	}
	return v
}

// isChangeStalled reports whether this node may be unable to complete, alter or replace a table, which is nil if it has
// not been created. The caller holds the read lock.
func (s *Store) isChangeStalled(t *tables.Table) bool {
	if t != nil && cmp.Or(t.Cause(), t.IndexingFailure()) != nil {
		return true
	}
	return cmp.Or(s.tables.Outcome.Failure, s.o.CheckSpace()) != nil
}

func (v *verdict) warn(code notice.Code, format string, args ...any) {
	v.warnings = append(v.warnings, notice.New(code, format, args...))
}

// isBehind reports whether a table must advance in a shard before the query can read it.
func (n *Snapshot) isBehind(t *tables.Table, shard uint32, exact bool) bool {
	c, target := t.CursorIn(shard), n.demand.Marks[shard]
	if c.Offset < target.Offset {
		return true
	}
	if !exact {
		return false
	}
	hasOtherHistory := c.Offset > 0 && target.History != 0 && c.History != target.History
	lacksRemovals := c.Removal < max(target.Removal, c.Required)
	return !c.Built || c.Dirty || lacksRemovals || hasOtherHistory || n.demand.Foremost(shard) > c.Offset
}

// hurry wakes the goroutines that a query waits for. The caller holds the read lock.
func (n *Snapshot) hurry(v *verdict) {
	if v.obstacle != "" {
		n.store.reconciler.Wake()
	}
	for _, b := range v.behind {
		b.t.Lanes[b.shard].Runner.Wake()
		if b.t.CursorIn(b.shard).Built {
			n.store.waiters.RecordWait()
		}
	}
}

// trailsItsSource reports whether a captured table is behind another of the query's tables that has the same source. Each
// then shows a different state of the database. The caller holds the read lock.
//
// A stale join of orders at offset 100 with their lines at 120 could show lines whose order does not exist yet.
func (n *Snapshot) trailsItsSource(t *tables.Table) bool {
	own := t.Capture.NewestLayout.Load()
	if own == nil || t.Capture.Coverage == nil {
		return false
	}
	shard := t.Shards[0]
	return slices.ContainsFunc(n.demand.Tables, func(other *tables.Table) bool {
		l := other.Capture.NewestLayout.Load()
		return l != nil && l.Source == own.Source && other.CursorIn(shard).Offset > t.CursorIn(shard).Offset
	})
}
