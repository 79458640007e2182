package mysql

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// DescribeTable implements source.CoverageFeed.
func (f *feed) DescribeTable(name string, entry []byte) source.TableCoverage {
	table, selected := f.catalog.parse(name)
	if !selected {
		return source.TableCoverage{}
	}
	var state tableState
	err := json.Unmarshal(entry, &state)
	t := f.connector.rows.CoverageOf(f.connector.resource, &cdc.Relation{Schema: table.schema, Table: table.name})
	t.NeedsSnapshot = err != nil || state.NeedsSnapshot || state.RepeatSnapshot
	t.NotStreamed = state.Legacy
	return t
}

// Sync implements source.CoverageFeed.
func (f *feed) Sync(ctx context.Context) (source.SyncPoint, error) {
	end, err := f.server.executed(ctx, f.sql)
	if err != nil {
		return source.SyncPoint{}, err
	}
	number, err := f.queue.Await(ctx, func() bool { return f.merger.hasEmitted(end) })
	return source.SyncPoint{Batch: number}, err
}

// awaitTransaction waits for the end of the transaction that is being streamed, if any. A chunk omits the rows that
// the transaction has changed, so the table is incomplete until then.
func (s *snapshotter) awaitTransaction(ctx context.Context) error {
	_, before := s.merger.progress()
	return s.await(ctx, func() bool {
		streaming, count := s.merger.progress()
		return !streaming || count != before
	})
}
