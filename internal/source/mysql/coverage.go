package mysql

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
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
	rel := &cdc.Relation{Schema: table.schema, Table: table.name}
	t := f.connector.rows.CoverageOf(f.connector.resource, rel, len(state.Key) > 0)
	t.NeedsSnapshot = err != nil || state.NeedsSnapshot || state.RepeatSnapshot
	t.MissedChanges = state.RepeatSnapshot || state.Rescheduled
	t.NotStreamed = state.Legacy
	t.Collations = state.collations()
	t.TimeZone = f.server.timeZone()
	return t
}

// collations returns the value of coverage.Record.Collations.
func (s *tableState) collations() map[string]coverage.Collation {
	all := map[string]coverage.Collation{}
	for _, entry := range s.Columns {
		typ, rest, _ := strings.Cut(entry, " ")
		_, name, _ := strings.Cut(rest, " ")
		switch {
		case strings.HasPrefix(typ, "enum("), strings.HasPrefix(typ, "set("):
			all[name] = coverage.Collation{Enum: true}
		case strings.HasSuffix(typ, "_zerofill"):
			all[name] = coverage.Collation{Zerofill: true}
		}
	}
	return all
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
