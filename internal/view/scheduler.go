package view

import (
	"context"
	"math"
	"slices"
)

// scheduler assigns each lane of one file to a runner. It is the runners' only access to the table set, apart from
// their commits.
type scheduler struct {
	o         *Options
	tables    *tableSet
	waiters   *waiters
	writer    *writer
	reconcile chan struct{}               // see reconciler.wake
	spawn     func(func(context.Context)) // see file.spawn

	shared map[uint32]*runner // by shard; guarded by tableSet.mu
}

// startNewTables starts a runner for each lane that has none. The caller holds the write lock.
func (s *scheduler) startNewTables() {
	for _, t := range s.tables.all {
		for shard, l := range t.lanes {
			if l.runner == nil {
				l.runner = s.start(shard, false)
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
	s.spawn(r.run)
	return r
}

// members returns the tables of a runner.
func (s *scheduler) members(r *runner) (all []member) {
	s.tables.inspect(func() {
		for _, t := range s.tables.all {
			if l := t.lanes[r.shard]; l != nil && l.runner == r && !t.foreign {
				all = append(all, member{t, t.progress.Cursors[r.shard]})
			}
		}
	})
	return all
}

// evict moves tables from the shared runner to runners of their own.
func (s *scheduler) evict(from *runner, members ...member) {
	s.tables.update(func() {
		for _, m := range members {
			if l := m.lanes[from.shard]; l.runner == from && slices.Contains(s.tables.all, m.table) {
				l.runner = s.start(from.shard, false)
			}
		}
	})
}

// join moves a table to the shared runner.
func (s *scheduler) join(m member, shard uint32) {
	s.tables.update(func() {
		if s.shared[shard] == nil {
			s.shared[shard] = s.start(shard, true)
		}
		m.lanes[shard].runner = s.shared[shard]
		signal(s.shared[shard].wake)
	})
}

// admit returns the members that may advance now, and the offset at which they must stop; see waiters.ceiling.
func (s *scheduler) admit(members []member, shard uint32) (admitted []member, ceiling uint64) {
	admitted = make([]member, 0, len(members))
	ceiling = math.MaxUint64
	s.tables.inspect(func() {
		for _, m := range members {
			if offset := s.waiters.ceiling(m.table, shard); offset > m.Offset {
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
	if s.waiters.waitedRecently() {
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
	return s.writer.file.hasWaitingRunners() && s.waiters.waitedRecently()
}

// hasEarlierQuery reports whether a query waits for a table, and needs none of the removals that the table lacks.
func (s *scheduler) hasEarlierQuery(m member, shard uint32) (has bool) {
	s.tables.inspect(func() {
		has = s.waiters.contains(func(n *Snapshot) bool {
			mark, hasMark := n.marks[shard]
			return hasMark && mark.Removal <= m.Removal && slices.Contains(n.tables, m.table)
		})
	})
	return has
}

// sharesStates reports whether a table is being built from the same states as another.
func (s *scheduler) sharesStates(m member) (shares bool) {
	if !m.plan.withState || m.Built {
		return false
	}
	s.tables.inspect(func() {
		shares = slices.ContainsFunc(s.tables.all, func(t *table) bool {
			return t != m.table && t.plan.withState && t.plan.topic == m.plan.topic && !t.built()
		})
	})
	return shares
}

// stateSource returns how a table obtains the states of its next batch.
func (s *scheduler) stateSource(m member) (source stateSource) {
	s.tables.inspect(func() { source = m.stateSource(s.o.States) })
	return source
}

// mayRetry reports whether a table may have failed rows, and has a handler to compute them again.
func (s *scheduler) mayRetry(m member) (may bool) {
	s.tables.inspect(func() {
		mayHaveFailed := m.progress.Errors > 0 || m.history // the errors of past versions are not counted
		may = mayHaveFailed && m.stateSource(s.o.States).hasHandler
	})
	return may
}

// reportForeign stops a table that was built from another history of a shard, and has it replaced.
func (s *scheduler) reportForeign(t *table) {
	s.tables.publish(func() { t.foreign = true })
	s.wakeReconciler()
}

func (s *scheduler) wakeReconciler() { signal(s.reconcile) }
