package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// The reasons for which the stream cannot deliver a table's changes.
const (
	staleCascade    = "a foreign key may have cascaded into it, which the server does not write to the binlog"
	stalePartialRow = "it has no key, and a session does not use binlog_row_image = FULL"
	staleSelection  = "the source's tables were changed while a large transaction was partly captured"
)

const (
	// minDelay is the delay of a table's first snapshot. It doubles with each further one, up to delayPerRow for each
	// of the table's rows, which limits the average rate of events. That limit is between minDelayLimit and
	// maxDeferral.
	minDelay      = time.Second
	delayPerRow   = 10 * time.Millisecond
	minDelayLimit = 4 * time.Second
)

// delays limits how often single tables get a new snapshot. It is guarded by merger.mu.
type delays map[string]*delay

// delay is the latest delay of a table's snapshot.
type delay struct {
	until  time.Time
	length time.Duration
	reason string // empty once the delay has ended
}

// add delays the next snapshot of a table with the given number of rows, unless it is already delayed.
func (d delays) add(name, reason string, rows uint64, now time.Time) {
	if d.has(name) {
		return
	}
	limit := max(time.Duration(min(rows, uint64(maxDeferral/delayPerRow)))*delayPerRow, minDelayLimit)
	length := minDelay
	if last := d[name]; last != nil && now.Sub(last.until) < limit {
		length = min(2*last.length, limit)
	}
	d[name] = &delay{now.Add(length), length, reason}
}

func (d delays) has(name string) bool { return d[name] != nil && d[name].reason != "" }

// due reports whether the snapshot of an unread table may start.
func (d delays) due(name string, now time.Time) bool {
	return !d.has(name) || !now.Before(d[name].until)
}

// warnings describes the delayed snapshots for the source's status.
func (d delays) warnings() (all []string) {
	byReason := map[string][]string{}
	for name, one := range d {
		byReason[one.reason] = append(byReason[one.reason], name)
	}
	delete(byReason, "")
	delete(byReason, staleBusy) // see busyWarnings
	for reason, names := range byReason {
		warning := slices.Min(names) + " may be out of date until its next snapshot, because " + reason
		if len(names) > 1 {
			warning += fmt.Sprintf(" (%d tables are affected)", len(names))
		}
		all = append(all, warning)
	}
	slices.Sort(all)
	return all
}

// expedite lets a table's next snapshot start at once. The caller holds merger.mu.
func (f *feed) expedite(name string) {
	delete(f.deferred.since, name)
	if f.delays.has(name) {
		f.delays[name].reason = ""
		f.wakeWatcher()
	}
}

// markStale requests a snapshot that sees the current transaction, without interrupting a running one. It reports
// whether it has scheduled one, and adds any change of the table's state to o. The caller holds merger.mu.
func (f *feed) markStale(name string, o *outcome) bool {
	f.merger.unfinished = true
	m := f.checkpoint.Tables[name]
	switch {
	case m.RepeatSnapshot:
		return false
	case !m.NeedsSnapshot:
		next := *m
		m, next.NeedsSnapshot, next.ResumeKey = &next, true, nil
		f.setState(name, m)
	case f.reading == m || m.ResumeKey != nil:
		m.RepeatSnapshot = true // in place, because a new state would restart the snapshot
	default:
		if !m.Rescheduled {
			m.Rescheduled = true
			o.set("tables", name, *m)
		}
		return false
	}
	o.set("tables", name, *m)
	return true
}

// delaySnapshot schedules a rate-limited snapshot of a table, if it is captured. The caller holds merger.mu.
func (f *feed) delaySnapshot(name, reason string, o *outcome) {
	if f.checkpoint.Tables[name] == nil {
		return
	}
	scheduled, m := f.markStale(name, o), f.checkpoint.Tables[name]
	if !m.Explained {
		m.Explained = true
		o.set("tables", name, *m)
	}
	if !scheduled {
		return
	}
	f.delays.add(name, reason, f.tracked[name].rows, time.Now())
	if interval := f.connector.cascadesInterval; interval != 0 && reason == staleCascade {
		f.delays[name].until = time.Unix(m.SnapshotAt, 0).Add(interval)
	}
	f.wakeSnapshotter()
	f.wakeWatcher()
}

// onStale implements transactions.onStale.
func (f *feed) onStale(name, reason string) (*outcome, error) {
	if f.connector.outbox {
		if f.skipsGaps {
			return &outcome{}, nil
		}
		return nil, gap("rows of %s cannot be decoded, because %s", name, reason)
	}
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	o := &outcome{}
	f.delaySnapshot(name, reason, o)
	return o, nil
}

// onUnseenXA handles the commit of an XA transaction that was prepared before the source started, whose rows the stream
// never delivers. It schedules a snapshot of all tables, or records a warning for an outbox.
func (f *feed) onUnseenXA(name string) patch {
	if f.connector.outbox {
		warning := "XA transaction " + name + " was prepared before the source started and committed afterward; its events were not captured"
		f.xaWarning.Store(&warning)
		return nil
	}
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	states := patch{}
	for name, was := range f.checkpoint.Tables {
		now := *was
		now.NeedsSnapshot, now.ResumeKey, now.Rescheduled = true, nil, was.NeedsSnapshot
		f.setState(name, &now)
		states[name] = now
	}
	f.merger.unfinished = true
	f.wakeSnapshotter()
	return patch{"tables": states}
}

// wakeSnapshotter makes the snapshotter check for unread tables.
func (f *feed) wakeSnapshotter() {
	cdc.Signal(f.snapshotWake)
}

// resnapshotIfOlder schedules a snapshot of a table whose last one finished before the given time.
func (f *feed) resnapshotIfOlder(ctx context.Context, name string, before time.Time) error {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	was := f.checkpoint.Tables[name]
	if was == nil || was.NeedsSnapshot || !time.Unix(was.SnapshotAt, 0).Before(before) {
		return nil
	}
	now := *was
	now.NeedsSnapshot, now.ResumeKey = true, nil
	f.setState(name, &now)
	f.wakeSnapshotter()
	_, err := f.queue.Put(ctx, checkpointBatch(patch{"tables": patch{name: patch{"unread": true, "after": nil}}}), 0)
	return err
}
