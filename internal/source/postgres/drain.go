package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// drainInterval is how often Drain asks the server for its send position.
const drainInterval = 50 * time.Millisecond

// Drain implements source.Drainer. It reads the current end of the WAL and waits until the stream has passed it
// and no snapshot is in progress. If a table then needs a new snapshot, it ends the feed and returns source.ErrReopen.
func (f *feed) Drain(ctx context.Context) (number uint64, err error) {
	end, err := f.connector.walEnd(ctx)
	if err != nil {
		return 0, f.connector.classify(err)
	}
	f.draining.Add(1)
	defer f.draining.Add(-1)
	tick := time.NewTicker(drainInterval)
	defer tick.Stop()
	for {
		passed := f.state.Status().Phase == "streaming" && LSN(f.passed.Load()) >= end
		if number, err = f.queue.Newest(); err != nil { // read after passed, so it covers every earlier batch
			return 0, err
		}
		if passed {
			return number, f.checkTables(ctx)
		}
		if st := f.stream.Load(); st != nil {
			_ = st.status(true) // an error also ends the stream, and with it the queue
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// checkTables runs the watcher's comparison of the tables at once.
func (f *feed) checkTables(ctx context.Context) error {
	sql, err := connect(ctx, f.connector.config, nil)
	if err != nil {
		return f.connector.classify(err)
	}
	defer sql.disconnect()
	if err = (&watcher{feed: f, sql: sql}).compareStates(ctx); !errors.As(err, new(restartError)) {
		return f.connector.classify(err)
	}
	f.cancel(err)
	return source.ErrReopen
}

// walEnd returns the server's current WAL flush position.
func (c *Connector) walEnd(ctx context.Context) (end LSN, err error) {
	sql, err := connect(ctx, c.config, nil)
	if err != nil {
		return 0, err
	}
	defer sql.disconnect()
	all, err := sql.query(ctx, "select pg_current_wal_flush_lsn()")
	if err != nil {
		return 0, err
	}
	return end, end.UnmarshalText([]byte(all[0][0]))
}
