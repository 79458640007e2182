package mysql

import "context"

// Drain implements source.Drainer. It reads the server's executed GTID set and waits until the checkpoint covers it.
// It then waits for the snapshots that are outstanding at that point, and starts the deferred ones immediately. It does
// not wait for snapshots that are scheduled later, because statements may keep scheduling them forever.
func (f *feed) Drain(ctx context.Context) (number uint64, err error) {
	f.draining.Add(1)
	defer f.draining.Add(-1)
	for range 2 { // the second round passes the catalog reads of the first, and so writes their definitions
		end, err := f.server.executed(ctx, f.sql)
		if err != nil {
			return 0, f.connector.classify(err)
		}
		covered := func() bool { return f.drained.Load() != nil && end.within(*f.drained.Load()) }
		if number, err = f.queue.Await(ctx, covered); err != nil {
			return number, err
		}
	}
	targets := f.snapshotTargets()
	return f.queue.Await(ctx, func() bool { return !f.expediteSnapshots(targets) })
}

// snapshotTargets returns, for each unread table, the value of f.completed at which its snapshots include every change
// streamed so far. The result is never nil.
func (f *feed) snapshotTargets() map[string]int {
	targets := map[string]int{}
	if f.connector.outbox { // its only snapshot completes before streaming starts
		return targets
	}
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	for name, m := range f.checkpoint.Tables {
		switch {
		case m.RepeatSnapshot: // the current snapshot may have missed a statement
			targets[name] = f.completed[name] + 2
		case m.NeedsSnapshot:
			targets[name] = f.completed[name] + 1
		}
	}
	return targets
}

// expediteSnapshots ends the deferral of each unread table that has not reached its target, and reports whether there
// is any such table.
func (f *feed) expediteSnapshots(targets map[string]int) (outstanding bool) {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	for name, target := range targets {
		if m := f.checkpoint.Tables[name]; m != nil && m.NeedsSnapshot && f.completed[name] < target {
			f.expedite(name)
			f.wakeSnapshotter()
			outstanding = true
		}
	}
	return outstanding
}
