package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// readOutbox reads the existing rows of an outbox in a single snapshot, which is that of the new slot or a later one.
// Each row becomes one event, in the configured order. Ordinary tables are read in chunks instead.
func (f *feed) readOutbox(ctx context.Context, snapshot string) error {
	if !f.connector.outbox || !f.at.Tables[f.tables[0].String()].Unread {
		return nil
	}
	t := f.tables[0]
	f.state.Change(func(is *source.FeedStatus) { is.Phase, is.Total = "reading", t.rows })
	if err := f.beginSnapshot(ctx, snapshot); err != nil {
		return err
	}
	if err := f.readTable(ctx, t, f.connector.translate()); err != nil {
		return err
	}
	if _, err := f.sql.run(ctx, "commit"); err != nil {
		return err
	}
	return f.markRead(ctx, t)
}

// markRead records in the checkpoint that a table's snapshot is complete.
func (f *feed) markRead(ctx context.Context, t *table) error {
	done := patch{"tables": patch{t.String(): patch{"unread": false, "after": nil}}}
	_, err := f.queue.Put(ctx, source.Batch{Due: true, Patch: done.Bytes()}, 0)
	return err
}

// beginSnapshot starts the snapshot transaction. A snapshot other than the slot's must see everything written before
// the tables were published, so it first waits for the transactions that are open.
func (f *feed) beginSnapshot(ctx context.Context, snapshot string) error {
	begin := "begin isolation level repeatable read read only"
	if snapshot != "" {
		_, err := f.sql.run(ctx, begin+"; set transaction snapshot "+literal(snapshot))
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
				_, err = f.sql.run(ctx, begin)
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
	result := f.sql.ExecParams(ctx, query, nil, nil, nil, nil)
	b := source.Batch{}
	size, at, change := 0, &changePos{lsn: f.at.At}, Change{Op: opRead, Relation: rel, New: make([]Cell, len(rel.Columns))}
	flush := func() error {
		f.state.Change(func(is *source.FeedStatus) { is.Read += uint64(len(b.Events)) })
		_, err := f.queue.Put(ctx, b, 0)
		b, size = source.Batch{Events: make([]source.Event, 0, len(b.Events))}, 0
		return err
	}
	for result.NextRow() {
		for i, value := range result.Values() {
			change.New[i] = Cell{Kind: cellText, Text: value}
			if value == nil {
				change.New[i].Kind = cellNull
			}
		}
		before := len(b.Events)
		b.Events = to.Append(b.Events, &change, at)
		for i := range b.Events[before:] {
			size += cdc.SizeOf(&b.Events[before+i])
		}
		if f.snapshotBatchFull(b, size) {
			if err := flush(); err != nil {
				_, _ = result.Close()
				return err
			}
		}
	}
	if _, err := result.Close(); err != nil {
		return err
	}
	if len(b.Events) > 0 {
		return flush()
	}
	return nil
}

// columnsAndFilter returns a table's published columns and row filter. Both are empty unless the user manages the
// publication and the server is PostgreSQL 15 or later. version is server_version_num.
func (p publications) columnsAndFilter(ctx context.Context, sql session, t *table, version int) (columns []string, where string, err error) {
	columns, where, published, err := p.lookUp(ctx, sql, t, version)
	if err == nil && !published {
		err = fmt.Errorf("table %s is no longer in publication %s", t, p.name)
	}
	return columns, where, err
}

// lookUp is like columnsAndFilter, but reports a table that is not published instead of failing.
func (p publications) lookUp(ctx context.Context, sql session, t *table, version int) (columns []string, where string, published bool, err error) {
	if !p.userManaged || version < 150000 {
		return nil, "", true, nil
	}
	all, err := sql.query(ctx, "select to_json(attnames), coalesce(rowfilter, '') from pg_publication_tables where pubname = $1 and schemaname = $2 and tablename = $3",
		p.name, t.schema, t.name)
	if err != nil || len(all) == 0 {
		return nil, "", false, err
	}
	err = json.Unmarshal([]byte(all[0][0]), &columns)
	return columns, all[0][1], true, err
}
