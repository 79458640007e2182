package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer. It writes one row at a time, with one prepared statement per set of columns.
type writer struct {
	dialect *Dialect
	*sqlsink.Rows
	session *Session
}

// Writer returns the writer for a batch.
func (d *Dialect) Writer(_ context.Context, s *Session, r *sqlsink.Rows) (sqlsink.Writer, error) {
	return &writer{d, r, s}, nil
}

// run executes a statement, preparing it once per transaction.
func (d *Dialect) run(ctx context.Context, s *Session, text string, args ...any) (sql.Result, error) {
	statement := s.statements[text]
	if statement == nil {
		var err error
		if statement, err = s.Tx.PrepareContext(ctx, text); err != nil {
			return nil, d.Failure(err)
		}
		s.statements[text] = statement
	}
	result, err := statement.ExecContext(ctx, args...)
	return result, failure(err, true)
}

// run is like Dialect.run, but only checks ctx, because the driver starts a goroutine for each cancelable statement.
func (w *writer) run(ctx context.Context, text string, args ...any) (sql.Result, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return w.dialect.run(context.WithoutCancel(ctx), w.session, text, args...)
}

// lookUp runs a query once for each key, which supplies its arguments, and calls found with the index and the rows.
func (w *writer) lookUp(ctx context.Context, query string, keys [][]string, found func(i int, rows [][]string)) error {
	statement, err := w.session.Tx.PrepareContext(ctx, query)
	if err != nil {
		return err
	}
	defer statement.Close()
	for i, key := range keys {
		rows, err := readRows(statement.QueryContext(context.WithoutCancel(ctx), anyOf(key)...))
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		found(i, rows)
	}
	return nil
}

func anyOf(key []string) []any {
	all := make([]any, len(key))
	for i, part := range key {
		all[i] = part
	}
	return all
}

// byKey returns the generator of statements whose arguments are the given key.
func (w *writer) byKey(key []*sqlsink.Field) *sqlitetable.Rows {
	return &sqlitetable.Rows{Table: &w.Table.Table, Columns: key, Keys: len(key)}
}

// EncodeKey returns the canonical text of a key value.
func (*writer) EncodeKey(f *sqlsink.Field, value filter.Result) (string, error) {
	key, err := sqlitetable.TypeOf(f).EncodeKey(sqltable.Mapped(value))
	return key, sqlsink.ValueFailure(f, err)
}

// Find returns the keys of the rows that have one of the given keys.
func (w *writer) Find(ctx context.Context, keys [][]string) (all [][]string, err error) {
	err = w.lookUp(ctx, w.SelectKeys()+w.byKey(w.Keys).Where(), keys, func(_ int, rows [][]string) { all = append(all, rows...) })
	return all, err
}

// clearBatchSize is the number of streams per DELETE statement. Most tables have no index for this lookup.
const clearBatchSize = 500

// DeleteMatching deletes the rows with the given values.
func (w *writer) DeleteMatching(ctx context.Context, columns []*sqlsink.Field, keys [][]string) error {
	for part := range slices.Chunk(keys, clearBatchSize) {
		one := "(" + sqltable.Join(columns, "?", ", ") + ")"
		text := fmt.Sprintf("delete from %s where (%s) in (values %s)", w.Table.Quoted, sqltable.List(columns), strings.Repeat(one+", ", len(part)-1)+one)
		if _, err := w.session.Tx.ExecContext(ctx, text, anyOf(slices.Concat(part...))...); err != nil {
			return failure(err, true)
		}
	}
	return nil
}

// DeleteSiblings looks up the rows of each parent, and deletes those that it does not keep. A statement could not list
// the others, because the number of parameters is limited.
func (w *writer) DeleteSiblings(ctx context.Context, parents []sqlsink.Parent) error {
	var keys, unlisted [][]string
	for _, p := range parents {
		keys = append(keys, p.Key)
	}
	n := len(keys[0])
	query := "select " + sqltable.Join(w.Keys[n:], "cast({} as text)", ", ") + " from " + w.Table.Quoted + w.byKey(w.Keys[:n]).Where()
	err := w.lookUp(ctx, query, keys, func(i int, rows [][]string) {
		for _, row := range rows {
			key := slices.Concat(keys[i], row)
			if _, kept := slices.BinarySearchFunc(parents[i].Keep, key, slices.Compare); !kept {
				unlisted = append(unlisted, key)
			}
		}
	})
	if err != nil {
		return err
	}
	return w.delete(ctx, unlisted)
}

func (w *writer) delete(ctx context.Context, keys [][]string) (err error) {
	for i, remove := 0, w.byKey(w.Keys).Delete(); i < len(keys) && err == nil; i++ {
		_, err = w.run(ctx, remove, anyOf(keys[i])...)
	}
	return err
}

// Apply writes the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	deleted, shapes := w.Shapes(changes)
	if err := w.delete(ctx, deleted); err != nil {
		return err
	}
	for _, s := range shapes {
		update, insert := w.upsert(s)
		for _, c := range s.Changes {
			if err := w.put(ctx, s, c, update, insert); err != nil {
				return err
			}
		}
	}
	return w.recordDeletions(ctx, changes)
}

// upsert returns the statements that write a shape. Their arguments are the values followed by the key.
func (w *writer) upsert(s *sqlsink.Shape) (update, insert string) {
	r := &sqlitetable.Rows{Table: &w.Table.Table, Columns: s.Fields, Keys: len(w.Keys)}
	return r.Update(s.Reset...), r.Upsert(slices.Concat(s.Others(), s.Reset))
}

// put updates a row if it exists and inserts it otherwise.
func (w *writer) put(ctx context.Context, s *sqlsink.Shape, c *sqlsink.Change, update, insert string) (err error) {
	args := make([]any, len(s.At), len(s.Fields))
	for i, f := range s.Others() {
		if args[i], err = sqlitetable.TypeOf(f).Encode(sqltable.Mapped(c.Values[s.At[i]])); err != nil {
			return sqlsink.ValueFailure(f, err)
		}
	}
	if args = append(args, anyOf(c.Key)...); s.UpdateFirst {
		result, err := w.run(ctx, update, args...)
		if err != nil {
			return err
		}
		if n, err := result.RowsAffected(); n > 0 || err != nil {
			return err
		}
	}
	_, err = w.run(ctx, insert, args...)
	return err
}

// Versions reads the versions of existing and deleted rows.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	var existing, missing, deleted [][]string
	err := w.lookUp(ctx, "select "+sqlitetable.Quote(w.Plan.Version)+" from "+w.Table.Quoted+w.byKey(w.Keys).Where(), keys, func(i int, rows [][]string) {
		if len(rows) > 0 {
			existing = append(existing, slices.Concat(keys[i], rows[0]))
		} else {
			missing = append(missing, []string{sqlsink.KeyText(keys[i])})
		}
	})
	if err == nil {
		query := "select key, version from gesta_deleted where key = ? and mark = " + w.mark()
		err = w.lookUp(ctx, query, missing, func(_ int, rows [][]string) { deleted = append(deleted, rows...) })
	}
	return sqlsink.ParseVersions(existing, deleted), err
}

func (w *writer) mark() string { return w.dialect.VersionMark(w.Table.Name, w.Table.ID) }

// recordDeletions stores the versions of deleted rows, and removes the entries of rows that exist again.
func (w *writer) recordDeletions(ctx context.Context, changes []*sqlsink.Change) (err error) {
	if w.Plan.Version == "" {
		return nil
	}
	forget := "delete from gesta_deleted where key = ? and mark = " + w.mark()
	record := "insert into gesta_deleted values (" + w.mark() + ", ?, ?) on conflict (mark, key) do update set version = excluded.version"
	for _, c := range changes {
		if c.Write {
			_, err = w.run(ctx, forget, sqlsink.KeyText(c.Key))
		} else {
			_, err = w.run(ctx, record, sqlsink.KeyText(c.Key), c.Version.String())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
