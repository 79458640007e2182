package postgres

import (
	"cmp"
	"context"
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
	err = cdc.Poll(ctx, 100*time.Millisecond, func() (bool, error) {
		ended, err := f.sql.query(ctx, "select pg_snapshot_xmin(pg_current_snapshot())::text::numeric >= $1::text::numeric", now[0][0])
		return err == nil && ended[0][0] == "t", err
	})
	if err == nil {
		_, err = f.sql.run(ctx, beginReadOnly)
	}
	return err
}

// readTable queues the events for all rows of the outbox table. It runs in the transaction of beginSnapshot.
func (f *feed) readTable(ctx context.Context, t *table, to translator) error {
	l, err := f.publishedLayout(ctx, t)
	if err != nil {
		return err
	}
	query, w := selectSQL(l.rel, t, l.where, false), f.newRowWriter(to)
	if f.connector.orderBy != "" {
		query += " order by " + quoted(f.connector.orderBy)
	}
	if _, err := f.queueRows(ctx, t, query, l.rel, w); err != nil {
		return err
	}
	return w.Flush(ctx, nil)
}

// queueRows runs a query for a table's rows, adds them to w, and returns their number.
func (f *feed) queueRows(ctx context.Context, t *table, query string, rel *Relation, w *cdc.RowWriter) (count int, err error) {
	result := f.sql.ExecParams(ctx, query, nil, nil, nil, nil)
	change := Change{Op: opRead, Relation: rel, New: make([]Cell, len(rel.Columns))}
	for err == nil && result.NextRow() {
		for i, value := range result.Values() {
			change.New[i] = Cell{Kind: cellText, Text: value}
			if value == nil {
				change.New[i].Kind = cellNull
			}
		}
		if count, err = count+1, w.Add(ctx, &change); count%cdc.SnapshotEvents == 0 {
			f.countRows(t, cdc.SnapshotEvents)
		}
	}
	f.countRows(t, count%cdc.SnapshotEvents)
	_, closeErr := result.Close()
	return count, cmp.Or(err, closeErr)
}
