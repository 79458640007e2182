package postgres

import (
	"context"
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// openCoverage describes what does not change about the coverage of the feed's tables.
func (f *feed) openCoverage(ctx context.Context) error {
	c := f.connector
	if c.source == nil {
		return nil
	}
	omitted, err := c.publications.omittedOperations(ctx, f.sql, false)
	f.covered = map[string]coveredTable{}
	for _, t := range f.tables {
		described := c.rows.CoverageOf(c.source, &cdc.Relation{Schema: t.schema, Table: t.name}, t.keyed())
		described.NotStreamed = !t.hasIdentity || f.legacy(t) || len(omitted) > 0
		described.SnapshotLeads = !t.keyed()
		described.TimeZone = f.sql.defaultZone
		f.covered[t.String()] = coveredTable{t.tableName(), described}
	}
	return err
}

// coveredTable is a result of openCoverage.
type coveredTable struct {
	name tableName
	source.TableCoverage
}

// DescribeTable implements source.CoverageFeed.
func (f *feed) DescribeTable(name string, entry []byte) source.TableCoverage {
	var state tableState
	err := json.Unmarshal(entry, &state)
	t := f.covered[name]
	t.MissedChanges = state.Published == interrupted
	t.NeedsSnapshot = err != nil || state.NeedsSnapshot || t.MissedChanges
	if l := f.catalog.entry(t.name).layout; l != nil {
		t.Collations = l.collations
	}
	return t.TableCoverage
}

const (
	// walPageBytes divides every size of a WAL page.
	walPageBytes = 1024
	// flushDelay is how long Sync waits for a position that may be within a WAL record.
	flushDelay = time.Second
)

// Sync implements source.CoverageFeed.
func (f *feed) Sync(ctx context.Context) (source.SyncPoint, error) {
	point := source.SyncPoint{Checked: *f.checked.Load(), CatalogVersion: f.catalog.version.Load()}
	var end LSN
	err := f.onWatcher(ctx, func(ctx context.Context, sql session) (err error) {
		end, err = flushedLSN(ctx, sql)
		return err
	})
	if err != nil {
		return point, err
	}
	// The server flushes the WAL of open transactions in whole pages, and the stream cannot pass a partial record. An
	// empty transaction flushes the rest, which could otherwise take longer than a heartbeat may.
	if end%walPageBytes == 0 {
		limited, cancel := context.WithTimeout(ctx, flushDelay)
		defer cancel()
		if point.Batch, err = f.awaitReached(limited, end); err == nil {
			return point, nil
		}
		err = f.onWatcher(ctx, func(ctx context.Context, sql session) error {
			_, err := sql.run(ctx, "select pg_current_xact_id()")
			return err
		})
		if err != nil {
			return point, err
		}
	}
	point.Batch, err = f.awaitReached(ctx, end)
	return point, err
}

// awaitReached waits until the transactions before a position are queued, and returns the number of the latest batch.
func (f *feed) awaitReached(ctx context.Context, end LSN) (uint64, error) {
	return f.awaitStream(ctx, func() bool { return LSN(f.reached.Load()) >= end })
}

// onWatcher runs a query in the watcher's session, so that heartbeats need no connection of their own. An error of the
// query also ends the feed.
func (f *feed) onWatcher(ctx context.Context, query func(context.Context, session) error) error {
	result := make(chan error, 1)
	task := func(ctx context.Context, sql session) error {
		err := query(ctx, sql)
		result <- err
		return err
	}
	for tasks := f.watcherTasks; ; tasks = nil {
		select {
		case tasks <- task:
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
