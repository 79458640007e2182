package maintain

import (
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/view/tables"
)

// scheduler assigns each lane of one file to a runner. It also answers the runners' questions about the
// other tables and the waiting queries.
type scheduler struct {
	o         *Options
	tables    *tables.Set
	waiters   *tables.Waiters
	writer    *tables.Writer
	reconcile chan struct{} // see Reconciler.wake

	// The set's lock guards these fields.
	shared map[uint32]*runner // by shard
	lanes  map[*tables.Lane]*laneState
}

// laneState adds to a lane what only its runner uses. It outlasts a change of the runner.
type laneState struct {
	*tables.Lane

	removalsApplied time.Time
	erasedEvents    erasedEvents
	retries         retryPass

	// The remaining fields concern a captured table.
	definitions definitionLog
	caveat      *tables.Caveat // the last that watchSources has found, or nil
	// expiryChecked is the last removal record that watchExpiry has examined.
	expiryChecked uint64
}

// startNewTables starts a runner for each lane that has none, and forgets the lanes of dropped tables. The caller holds
// the write lock.
func (s *scheduler) startNewTables() {
	known := s.lanes
	s.lanes = map[*tables.Lane]*laneState{}
	for _, t := range s.tables.All() {
		for shard, l := range t.Lanes {
			s.lanes[l] = known[l]
			if l.Runner == nil {
				s.lanes[l] = &laneState{Lane: l}
				l.Runner = s.start(shard, false)
			}
		}
	}
}

// start starts a runner, which finds its tables once the caller has released the write lock.
func (s *scheduler) start(shard uint32, shared bool) *runner {
	r := &runner{
		o: s.o, scheduler: s, writer: s.writer, shard: shard, shared: shared,
		wake: make(chan struct{}, 1), limit: busyBatchEvents,
	}
	s.writer.File.Go(r.run)
	return r
}

// members returns the tables of a runner.
func (s *scheduler) members(r *runner) (all []member) {
	s.tables.Inspect(func() {
		for _, t := range s.tables.All() {
			if l := t.Lanes[r.shard]; l != nil && l.Runner == r && !t.IsForeign() {
				all = append(all, member{t, t.CursorIn(r.shard), s.lanes[l]})
			}
		}
	})
	return all
}

// evict moves tables from the shared runner to runners of their own.
func (s *scheduler) evict(from *runner, members ...member) {
	s.tables.Update(func() {
		for _, m := range members {
			if m.lane.Runner == from && slices.Contains(s.tables.All(), m.Table) {
				m.lane.Runner = s.start(from.shard, false)
			}
		}
	})
}

// join moves a table to the shared runner.
func (s *scheduler) join(m member, shard uint32) {
	s.tables.Update(func() {
		if s.shared[shard] == nil {
			s.shared[shard] = s.start(shard, true)
		}
		m.lane.Runner = s.shared[shard]
		signal(s.shared[shard].wake)
	})
}

// admit returns the members that may advance now, and the offset at which they must stop; see Waiters.Ceiling.
func (s *scheduler) admit(members []member, shard uint32) (admitted []member, ceiling uint64) {
	admitted = make([]member, 0, len(members))
	ceiling = math.MaxUint64
	s.tables.Inspect(func() {
		for _, m := range members {
			if offset := s.waiters.Ceiling(m.Table, shard); offset > m.Offset {
				admitted = append(admitted, m)
				ceiling = min(ceiling, offset)
			}
		}
	})
	return admitted, ceiling
}

// batchLimit returns the number of events that a table's next batch may have, so that it delays no other work.
func (s *scheduler) batchLimit(m member, eventBytes int) int {
	limit := maxBatchEvents
	if s.waiters.WaitedRecently() {
		limit = busyLimit(eventBytes)
	}
	if s.sharesStates(m) {
		limit = min(limit, sharedBuildEvents)
	}
	return limit
}

// busyLimit returns the number of events in a batch while queries wait, if the rows of each have eventBytes.
func busyLimit(eventBytes int) int { return min(busyBatchEvents, 1+busyBatchBytes/max(eventBytes, 1)) }

// isWriterNeeded reports whether a runner waits for the writer while queries are waiting for runners.
func (s *scheduler) isWriterNeeded() bool {
	return s.writer.File.HasWaitingRunners() && s.waiters.WaitedRecently()
}

// hasEarlierQuery reports whether a query waits for a table, and needs none of the removals that the table lacks.
func (s *scheduler) hasEarlierQuery(m member, shard uint32) (has bool) {
	s.tables.Inspect(func() { has = s.waiters.HasQueryBefore(m.Table, shard, m.Removal) })
	return has
}

// sharesStates reports whether a table is being built from the same states as another.
func (s *scheduler) sharesStates(m member) (shares bool) {
	if !m.Plan.WithState || m.Built {
		return false
	}
	s.tables.Inspect(func() {
		shares = slices.ContainsFunc(s.tables.All(), func(t *tables.Table) bool {
			return t != m.Table && t.Plan.WithState && t.Plan.Topic == m.Plan.Topic && !t.IsBuilt()
		})
	})
	return shares
}

// stateSource returns how a table obtains the states of its next batch.
func (s *scheduler) stateSource(m member) (source stateSource) {
	s.tables.Inspect(func() { source = stateSourceOf(m.Table, s.o.States) })
	return source
}

// mayRetry reports whether a table may have failed rows, and has a handler to compute them again.
func (s *scheduler) mayRetry(m member) (may bool) {
	s.tables.Inspect(func() { may = m.MayHaveErrors() && stateSourceOf(m.Table, s.o.States).hasHandler })
	return may
}

// reportForeign stops a table that was built from another history of a shard, and has it replaced.
func (s *scheduler) reportForeign(t *tables.Table) {
	s.tables.MarkForeign(t)
	s.wakeReconciler()
}

func (s *scheduler) wakeReconciler() { signal(s.reconcile) }
