package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// Drain implements source.Drainer. It waits until the stream has passed the current end of the WAL and no snapshot is
// in progress. If a table then needs a new snapshot, it ends the feed and returns source.ErrReopen. Otherwise, it also
// waits for the changes that are not streamed: new definitions, and the snapshots of polled tables.
func (f *feed) Drain(ctx context.Context) (number uint64, err error) {
	sql, err := f.connector.connect(ctx, nil)
	if err != nil {
		return 0, f.connector.classify(err)
	}
	defer sql.disconnect()
	f.draining.Add(1)
	defer f.draining.Add(-1)
	if _, err = f.awaitWALEnd(ctx, sql); err != nil {
		return 0, err
	}
	if err = f.checkTables(ctx, sql); errors.As(err, new(restartError)) {
		f.cancel(err)
		return 0, source.ErrReopen
	}
	if err == nil {
		err = f.drainPolled(ctx, sql)
	}
	if err == nil {
		err = f.requestDefinitions(ctx, sql)
	}
	if err != nil {
		return 0, f.connector.classify(err)
	}
	return f.awaitWALEnd(ctx, sql)
}

// awaitWALEnd waits until the stream has passed the current end of the WAL and no snapshot is in progress. It returns
// the number of the latest batch.
func (f *feed) awaitWALEnd(ctx context.Context, sql session) (number uint64, err error) {
	end, err := flushedLSN(ctx, sql)
	if err != nil {
		return 0, f.connector.classify(err)
	}
	return f.awaitStream(ctx, func() bool { return f.state.Status().Phase == "streaming" && LSN(f.passed.Load()) >= end })
}

// flushedLSN returns the end of the WAL that the server can stream.
func flushedLSN(ctx context.Context, sql session) (end LSN, err error) {
	all, err := sql.query(ctx, "select pg_current_wal_flush_lsn()")
	if err == nil {
		err = end.UnmarshalText([]byte(all[0][0]))
	}
	return end, err
}

// awaitStream requests keepalives until a condition on the stream is met. It returns the number of the latest batch.
func (f *feed) awaitStream(ctx context.Context, condition func() bool) (number uint64, err error) {
	return f.queue.Await(ctx, func() bool {
		passed := condition()
		if st := f.stream.Load(); !passed && st != nil {
			_ = st.status(true) // an error also ends the stream, and with it the queue
		}
		return passed
	})
}

// checkTables runs the watcher's comparisons at once.
func (f *feed) checkTables(ctx context.Context, sql session) error {
	start := time.Now()
	now, err := f.selectTables(ctx, sql)
	if err != nil {
		return err
	}
	if changes, routine := now.changesSince(&f.tableSet); len(changes) > 0 {
		return restart(changes, routine)
	}
	if err = (&watcher{feed: f, sql: sql}).compareStates(ctx); err != nil {
		return err
	}
	if !f.connector.publications.userManaged { // otherwise, checkPublished is missing
		f.checked.Store(&start)
	}
	return f.catalog.refresh(ctx, sql, f.names()...)
}
