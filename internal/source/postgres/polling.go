package postgres

import (
	"context"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// PostgreSQL publishes only the inserts of a table without a replica identity. Such a table is polled: it gets a new
// snapshot when the server's statistics show updates or deletes.

const (
	// resnapshotInterval is the minimum time between the snapshots of polled tables. They also take no more than
	// 1/resnapshotShare of the time.
	resnapshotInterval = 10 * time.Second
	resnapshotShare    = 10
	// statisticsDelay is how long an idle session can delay reporting its statistics, with some margin.
	statisticsDelay = 11 * time.Second
)

// lastSnapshot describes the latest snapshot of a table that has no key or no replica identity. It is part of the
// checkpoint.
type lastSnapshot struct {
	// Seen and Until are the fields of a keylessRead.
	Seen  string `json:"seen,omitempty"`
	Until LSN    `json:"until,omitempty"`
	// Modified is the table's value of modifiedSQL before the snapshot.
	Modified string `json:"modified,omitempty"`
	// Legacy marks a table that an earlier release has captured. Until a resync, it is not polled, and not read if it
	// has no key, because an upgrade must not send its rows to the subscriptions again.
	Legacy bool `json:"legacy,omitempty"`
}

// openSnapshots schedules a snapshot for the tables that need a lastSnapshot and have none, and removes the entries
// that are no longer valid. before is the checkpoint as it was stored.
func (f *feed) openSnapshots(before checkpoint) {
	continues, resync := f.checkpoint.At != 0 && f.checkpoint.At == before.At, before.Resume == resumeResync
	stored, changes := f.checkpoint.Snapshots, patch{}
	f.checkpoint.Snapshots = map[string]*lastSnapshot{}
	for _, t := range f.tables {
		switch last, was := stored[t.String()], before.Tables[t.String()]; {
		case f.endsPolling(t, last):
			f.scheduleSnapshot(t.String())
		case f.connector.outbox || t.keyed() && t.hasIdentity:
		case !resync && (last != nil && last.Legacy || before.At != 0 && was != nil && was.Fingerprint == nil):
			f.checkpoint.Snapshots[t.String()] = &lastSnapshot{Legacy: true}
			if last == nil {
				changes[t.String()] = f.checkpoint.Snapshots[t.String()]
			}
			f.definitions.SetIncomplete(t.schema, t.name, true)
			f.warnings = append(f.warnings, cdc.IncompleteWarning(t.String()))
		case last != nil && continues:
			f.checkpoint.Snapshots[t.String()] = last
		case last != nil || !f.connector.fromEnd:
			f.scheduleSnapshot(t.String())
		}
	}
	for name := range stored {
		if f.checkpoint.Snapshots[name] == nil {
			changes[name] = nil
		}
	}
	if len(changes) > 0 {
		f.pending["snapshots"] = changes
	}
}

// endsPolling reports whether a partitioned table was polled and no longer is, possibly without a move between
// publications that would cause a snapshot. It may have changed since the last poll.
func (f *feed) endsPolling(t *table, last *lastSnapshot) bool {
	wasPolled := last != nil && last.Modified != ""
	return wasPolled && t.hasIdentity && t.kind == "p" && (t.keyed() || f.connector.publications.userManaged)
}

// legacy returns lastSnapshot.Legacy for a table.
func (f *feed) legacy(t *table) bool {
	last := f.checkpoint.Snapshots[t.String()]
	return last != nil && last.Legacy
}

// isPolled reports whether a table is polled. One whose existing rows the source skips is not.
func (f *feed) isPolled(t *table) bool {
	m := f.checkpoint.Tables[t.String()]
	return !t.hasIdentity && !f.connector.outbox && !f.legacy(t) &&
		(!f.connector.fromEnd || f.checkpoint.Snapshots[t.String()] != nil || m != nil && m.NeedsSnapshot)
}

// polledTables returns the tables that are polled.
func (f *feed) polledTables() (all []*table) {
	for _, t := range f.tables {
		if f.isPolled(t) {
			all = append(all, t)
		}
	}
	return all
}

// identityWarnings returns a warning for each table whose updates and deletes are not streamed.
func (f *feed) identityWarnings() (warnings []string) {
	for _, t := range f.tables {
		if t.rejectsWrites {
			warnings = append(warnings, "updates and deletes on "+t.String()+" fail upstream because its replica identity "+
				"includes a generated column that publication "+f.connector.publications.name+" omits ("+t.unpublishedGenerated+
				"). Publish stored columns with publish_generated_columns = stored, or "+identityRemedy(t))
			continue
		}
		if t.hasIdentity || f.connector.outbox {
			continue
		}
		cause, effect := " has no primary key", "updates and deletes are not captured"
		if t.identityIsUnpublished {
			cause = " has no usable replica identity (it includes a generated column that is not published)"
		} else if t.declaredKey {
			cause = " has no usable replica identity (it is set to nothing, or the primary key is deferrable)"
		}
		streamed := "only its inserts are streamed"
		if t.publishesUpdates {
			cause = " has a partition whose replica identity lacks a column of the table's key"
			streamed, effect = "its deletes and key changes are not streamed", "the old rows stay in the log"
		}
		if f.isPolled(t) && f.server.trackCounts {
			effect = "the whole table is read again after updates and deletes"
		}
		warnings = append(warnings, t.String()+cause+", so "+streamed+" and "+effect+". To stream all changes, "+identityRemedy(t))
	}
	return warnings
}

// identityRemedy returns the instructions that give a table a replica identity.
func identityRemedy(t *table) string {
	alter, partitions := "run: alter table "+t.quoted()+" replica identity ", ""
	if t.kind == "p" {
		partitions = ", and the same for each partition"
	}
	if !t.canUseFullIdentity() {
		if t.immediatePrimaryKey {
			return alter + "default" + partitions
		}
		return "add a primary key that is not deferrable and has no generated column, and " + alter + "default" + partitions
	}
	remedy := alter + "full" + partitions
	if t.publishesUpdates {
		remedy = "run: alter table PARTITION replica identity full, for each such partition"
	}
	if t.kind == "p" && !t.immediatePrimaryKey {
		remedy += ". From then on, " + newPartitionWarning(t)
	}
	return remedy
}

// modifiedSQL returns a value for each table whose OID is in the JSON list $1. The value changes after an update, a
// delete or a truncation, and when the statistics are reset, as in a crash. A session reports its changes only after
// its transaction has ended.
const modifiedSQL = `select t.oid, concat(pg_stat_get_bgwriter_stat_reset_time(), pg_stat_get_db_stat_reset_time(d.oid),
		(select string_agg(concat_ws(' ', c.relfilenode, pg_stat_get_tuples_updated(c.oid), pg_stat_get_tuples_deleted(c.oid)), ' ' order by c.oid)
		from pg_class c where c.oid = any(` + leavesSQL + `)))
	from json_array_elements_text($1::json) w join pg_class t on t.oid = w::oid, pg_database d where d.datname = current_database()`

// readModified returns the values of modifiedSQL, by table OID.
func readModified(ctx context.Context, sql session, tables []*table) (map[string]string, error) {
	oids := make([]string, len(tables))
	for i, t := range tables {
		oids[i] = t.oid
	}
	all, err := sql.query(ctx, modifiedSQL, jsonText(oids))
	modified := map[string]string{}
	for _, row := range all {
		modified[row[0]] = digest(row[1])
	}
	return modified, err
}

// recordModified stores the statistics of the polled tables whose snapshot is about to start, and marks them as unread.
func (s *snapshotter) recordModified(ctx context.Context, tables []*table) error {
	var starting []*table
	for _, t := range tables {
		if s.isPolled(t) && s.resumeKey(t) == nil {
			starting = append(starting, t)
		}
	}
	if len(starting) == 0 {
		return nil
	}
	modified, err := readModified(ctx, s.sql, starting)
	if err != nil {
		return err
	}
	states, snapshots := patch{}, patch{}
	for _, t := range starting {
		s.modified[t.oid] = modified[t.oid]
		states[t.String()], snapshots[t.String()] = patch{"unread": true}, patch{"modified": modified[t.oid]}
	}
	_, err = s.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: patch{"tables": states, "snapshots": snapshots}.Bytes()}, 0)
	return err
}

// poll takes new snapshots of the given tables whenever they have been modified, until ctx is done.
func (s *snapshotter) poll(ctx context.Context, tables []*table) error {
	tick := time.NewTicker(s.connector.watchInterval)
	defer tick.Stop()
	next := time.Now().Add(s.connector.resnapshotInterval)
	for {
		var drained chan struct{}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case drained = <-s.pollNow:
		case now := <-tick.C:
			if now.Before(next) {
				continue
			}
		}
		modified, err := readModified(ctx, s.sql, tables)
		if err != nil {
			return err
		}
		var changed []*table
		for _, t := range tables {
			if now, exists := modified[t.oid]; exists && now != s.modified[t.oid] {
				changed = append(changed, t)
			}
		}
		if start := time.Now(); len(changed) > 0 {
			if err = s.repeat(ctx, changed); err != nil {
				return err
			}
			next = time.Now().Add(max(s.connector.resnapshotInterval, (resnapshotShare-1)*time.Since(start)))
		}
		if drained != nil {
			close(drained)
		}
	}
}

// drainPolled waits until the polled tables that have been modified before the call have a new snapshot.
func (f *feed) drainPolled(ctx context.Context, sql session) error {
	if len(f.polledTables()) == 0 {
		return nil
	}
	if err := awaitStatistics(ctx, sql); err != nil {
		return err
	}
	done := make(chan struct{})
	for request := f.pollNow; ; request = nil {
		select {
		case request <- done:
		case <-done:
			return nil
		case <-f.closed:
			_, err := f.queue.Newest()
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// unreportedSQL returns a row if a session may not have reported the changes that it made until $1 seconds ago. A
// session reports when it becomes idle, unless it has done so within the last second, and then after ten idle seconds.
// The state of other roles' sessions can be hidden.
const unreportedSQL = `select from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()
	and coalesce(backend_type, 'client backend') = 'client backend' and application_name <> 'gesta'
	and (state is distinct from 'idle' or state_change between now() - $2::float8 * interval '1s' and now() - ($1::float8 - 1) * interval '1s')
	limit 1`

// awaitStatistics waits until the statistics include the transactions that have ended, for at most statisticsDelay.
func awaitStatistics(ctx context.Context, sql session) error {
	seconds := func(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', 3, 64) }
	start := time.Now()
	return cdc.Poll(ctx, 250*time.Millisecond, func() (bool, error) {
		all, err := sql.query(ctx, unreportedSQL, seconds(time.Since(start)), seconds(statisticsDelay))
		return len(all) == 0 || time.Since(start) >= statisticsDelay, err
	})
}
