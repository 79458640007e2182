package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// readOutbox reads the existing rows of an outbox in a single snapshot, which is that of the new slot or a later one.
// Each row becomes one event, in the configured order. Ordinary tables are read in chunks instead.
func (f *feed) readOutbox(ctx context.Context, snapshot string) error {
	if !f.connector.outbox || !f.checkpoint.Tables[f.tables[0].String()].NeedsSnapshot {
		return nil
	}
	t := f.tables[0]
	f.state.Update(func(is *source.FeedStatus) { is.Phase, is.Total = "reading", t.rows })
	f.state.UpdateTable(t.String(), func(p *source.TableProgress) { p.Started, p.Total = true, t.rows })
	if err := f.beginSnapshot(ctx, snapshot); err != nil {
		return err
	}
	if err := f.readTable(ctx, t, f.connector.translate()); err != nil {
		return err
	}
	if _, err := f.sql.run(ctx, "commit"); err != nil {
		return err
	}
	_, err := f.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: snapshotDone(t).Bytes()}, 0)
	f.state.UpdateTable(t.String(), func(p *source.TableProgress) { p.Done = err == nil })
	return err
}

// beginSnapshot starts the snapshot transaction. A snapshot other than the slot's must see everything written before
// the tables were published, so it first waits for the transactions that are open.
func (f *feed) beginSnapshot(ctx context.Context, snapshot string) error {
	if snapshot != "" {
		_, err := f.sql.run(ctx, beginReadOnly+"; set transaction snapshot "+literal(snapshot))
		return err
	}
	now, err := f.sql.query(ctx, "select pg_snapshot_xmax(pg_current_snapshot())")
	if err != nil {
		return err
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		ended, err := f.sql.query(ctx, "select pg_snapshot_xmin(pg_current_snapshot())::text::numeric >= $1::text::numeric", now[0][0])
		if err != nil || ended[0][0] == "t" {
			if err == nil {
				_, err = f.sql.run(ctx, beginReadOnly)
			}
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// readTable queues the events for all rows of the outbox table. It runs in the transaction of beginSnapshot.
func (f *feed) readTable(ctx context.Context, t *table, to translator) error {
	columns, where, err := f.connector.publications.columnsAndFilter(ctx, f.sql, t, f.server.version)
	if err != nil {
		return err
	}
	rel, err := f.types.relation(ctx, f.sql, t, columns)
	if err != nil {
		return err
	}
	query := selectSQL(rel, t, where, false)
	if f.connector.orderBy != "" {
		query += " order by " + quoted(f.connector.orderBy)
	}
	b, _, err := f.queueRows(ctx, t, query, rel, to, source.Batch{})
	if err == nil && len(b.Events) > 0 {
		_, err = f.queue.Put(ctx, b, 0)
	}
	return err
}

// queueRows runs a query for a table's rows, and queues their events after those in b. It returns the last batch, which
// is not queued yet, and the number of rows.
func (f *feed) queueRows(ctx context.Context, t *table, query string, rel *Relation, to translator, b source.Batch) (source.Batch, int, error) {
	result := f.sql.ExecParams(ctx, query, nil, nil, nil, nil)
	at, change := &changePos{lsn: f.checkpoint.At}, Change{Op: opRead, Relation: rel, New: make([]Cell, len(rel.Columns))}
	size, count, counted := cdc.TotalSize(b.Events), 0, 0
	for ; result.NextRow(); count++ {
		if f.snapshotBatchFull(b, size) {
			if _, err := f.queue.Put(ctx, b, 0); err != nil {
				_, _ = result.Close()
				return b, count, err
			}
			f.countRows(t, count-counted)
			b, size, counted = source.Batch{Events: make([]source.Event, 0, len(b.Events))}, 0, count
		}
		for i, value := range result.Values() {
			change.New[i] = Cell{Kind: cellText, Text: value}
			if value == nil {
				change.New[i].Kind = cellNull
			}
		}
		before := len(b.Events)
		b.Events = to.Append(b.Events, &change, at)
		size += cdc.TotalSize(b.Events[before:])
	}
	f.countRows(t, count-counted)
	_, err := result.Close()
	return b, count, err
}

// columnsAndFilter returns a table's published columns and row filter. Both are empty unless the user manages the
// publication and the server is PostgreSQL 15 or later. version is server_version_num.
func (p publications) columnsAndFilter(ctx context.Context, sql session, t *table, version int) (columns []string, where string, err error) {
	columns, where, published, err := p.lookup(ctx, sql, t, version)
	if err == nil && !published {
		err = fmt.Errorf("table %s is no longer in publication %s", t, p.name)
	}
	return columns, where, err
}

// lookup is like columnsAndFilter, but reports a table that is not published instead of failing.
func (p publications) lookup(ctx context.Context, sql session, t *table, version int) (columns []string, where string, published bool, err error) {
	filters, err := p.filters(ctx, sql, []tableName{t.tableName()}, version)
	filter, published := filters[t.tableName()]
	return filter.columns, filter.where, published || filters == nil, err
}
