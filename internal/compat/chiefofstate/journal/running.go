package journal

import (
	"context"

	"github.com/gesta-db/gesta/internal/errs"
)

// askWriters finds the sessions that have the journal open for writing. Everybody may see locks.
const askWriters = `SELECT count(DISTINCT pid) FROM pg_locks WHERE relation = $1::regclass AND granted
	AND mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
	AND pid <> pg_backend_pid() AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`

// askSessions finds those that Chief of State keeps open while it runs, even when nothing happens. What others do in
// their sessions is hidden from ordinary users, but Chief of State is the same user.
const askSessions = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
	AND usename = current_user AND pid <> pg_backend_pid() AND application_name = 'PostgreSQL JDBC Driver'`

// CheckStopped fails as long as Chief of State can be seen to run. Errors: errs.Conflict. sure: the sessions that
// look like its own are known to be another program's.
func (j *Journal) CheckStopped(ctx context.Context, sure bool) error {
	var writers, sessions int
	if err := j.row(ctx, askWriters, []any{j.table("event_journal")}, &writers); err != nil {
		return err
	}
	if writers > 0 {
		return errs.New(errs.Conflict, "the journal is being written to; stop all Chief of State nodes before importing")
	}
	if sure {
		return nil
	}
	if err := j.row(ctx, askSessions, nil, &sessions); err != nil {
		return err
	}
	if sessions > 0 {
		return errs.New(errs.Conflict, "Chief of State appears to be running: its user has %d open JDBC sessions in the database; stop all of its nodes, or their new writes will be lost", sessions)
	}
	return nil
}

// CheckUnchanged ends the look, and fails when the journal has grown since it began. Errors: errs.Conflict.
func (j *Journal) CheckUnchanged(ctx context.Context) error {
	if err := j.tx.Rollback(ctx); err != nil {
		return reading(err)
	}
	var last int64
	err := j.conn.QueryRow(ctx, "SELECT coalesce(max(ordering), 0) FROM "+j.table("event_journal")).Scan(&last)
	if err == nil && last > j.Last {
		return errs.New(errs.Conflict, "Chief of State wrote to the journal during the import; stop all of its nodes and rerun the import to copy the remaining events")
	}
	return reading(err)
}
