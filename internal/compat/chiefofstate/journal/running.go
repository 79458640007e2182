package journal

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// writersQuery counts the sessions that hold a write lock on the journal. Locks are visible to all users.
const writersQuery = `SELECT count(DISTINCT pid) FROM pg_locks WHERE relation = $1::regclass AND granted
	AND mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
	AND pid <> pg_backend_pid() AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`

// sessionsQuery counts the sessions that Chief of State keeps open even when idle. Ordinary users cannot inspect other
// users' sessions, but the import connects as Chief of State's user.
const sessionsQuery = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
	AND usename = current_user AND pid <> pg_backend_pid() AND application_name = 'PostgreSQL JDBC Driver'`

// CheckStopped returns errs.Conflict if Chief of State appears to be running. Set ignoreSessions if the open JDBC
// sessions are known to belong to another program.
func (j *Journal) CheckStopped(ctx context.Context, ignoreSessions bool) error {
	var writers, sessions int
	if err := j.row(ctx, writersQuery, []any{j.table("event_journal")}, &writers); err != nil {
		return err
	}
	if writers > 0 {
		return errs.New(errs.Conflict, "the journal is being written to; stop all Chief of State nodes before importing")
	}
	if ignoreSessions {
		return nil
	}
	if err := j.row(ctx, sessionsQuery, nil, &sessions); err != nil {
		return err
	}
	if sessions > 0 {
		return errs.New(errs.Conflict, "Chief of State appears to be running: its user has %d open JDBC sessions in the database; stop all of its nodes, or their new writes will be lost", sessions)
	}
	return nil
}

// CheckUnchanged releases the snapshot and returns errs.Conflict if the journal has grown since Open.
func (j *Journal) CheckUnchanged(ctx context.Context) error {
	if err := j.tx.Rollback(ctx); err != nil {
		return dbError(err)
	}
	var last int64
	err := j.conn.QueryRow(ctx, "SELECT coalesce(max(ordering), 0) FROM "+j.table("event_journal")).Scan(&last)
	if err == nil && last > j.Last {
		return errs.New(errs.Conflict, "Chief of State wrote to the journal during the import; stop all of its nodes and rerun the import to copy the remaining events")
	}
	return dbError(err)
}
