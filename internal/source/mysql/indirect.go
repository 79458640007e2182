package mysql

import (
	"maps"
	"slices"
	"time"
)

// A statement that is logged without its rows can change any table through a view, a trigger or a stored function.
// The source's user cannot see their definitions, so every captured table gets a new snapshot. Such statements can be
// frequent, so these snapshots are deferred until the statements pause, and never interrupt a running snapshot.

const (
	// minQuiet is the first pause that deferred snapshots wait for. It doubles with each round of snapshots.
	minQuiet = time.Second
	// maxDeferral limits how long a snapshot is deferred. After that long without a statement, the pause is reset.
	maxDeferral = time.Hour
)

// deferrals holds the unread tables whose snapshots are deferred. It is guarded by merger.mu.
type deferrals struct {
	since  map[string]time.Time // by table name
	latest time.Time            // when the latest statement was read
	quiet  time.Duration
}

// observe records a statement that is read at the given time.
func (d *deferrals) observe(now time.Time) {
	switch pause := now.Sub(d.latest); {
	case pause > maxDeferral:
		d.quiet = minQuiet
	case pause >= d.quiet: // the previous round has started
		d.quiet = min(2*d.quiet, maxDeferral)
	}
	d.latest = now
}

// add defers the snapshot of a table.
func (d *deferrals) add(name string, now time.Time) {
	if d.since == nil {
		d.since = map[string]time.Time{}
	}
	d.since[name] = now
}

// due reports whether the snapshot of an unread table may start.
func (d *deferrals) due(name string, now time.Time) bool {
	since, deferred := d.since[name]
	return !deferred || now.Sub(d.latest) >= d.quiet || now.Sub(since) >= maxDeferral
}

// warnings describes the deferred snapshots for the source's status.
func (d *deferrals) warnings() []string {
	if len(d.since) == 0 {
		return nil
	}
	return []string{"a session uses statement-based logging, so " + slices.Min(slices.Collect(maps.Keys(d.since))) +
		" and other tables may be out of date until their next snapshot; use binlog_format = ROW in all sessions"}
}

// deferSnapshots handles a statement that may have changed any table. It adds the changed table states to o.
func (f *feed) deferSnapshots(o *outcome) {
	if f.connector.outbox {
		warning := "a session uses statement-based logging; events that its triggers, views or functions insert into the " +
			"outbox are not captured. Use binlog_format = ROW in all sessions"
		f.statementWarning.Store(&warning)
		return
	}
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	now := time.Now()
	f.deferred.observe(now)
	for name, was := range f.checkpoint.Tables {
		if complete := !was.NeedsSnapshot; f.markStale(name, o) && complete {
			f.deferred.add(name, now)
		}
	}
}
