package sqlite

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// statements returns the generator of SQL for r, in which the first keys columns identify a row.
func statements(r *mirror.Rows, keys int) *sqlitetable.Rows {
	return &sqlitetable.Rows{Table: r.Table, Columns: mirror.ColumnsOf(r.Columns), Keys: keys,
		Exact: true, Abort: r.Table.Detail.(*tableDDL).has("conflict")}
}

// bindRow converts the i-th row to statement arguments.
func bindRow(r *mirror.Rows, to *sqlitetable.Rows, i int, args []any) (err error) {
	for k := range args {
		args[to.Argument(k)], err = bind(r.Engine, r.Columns[k], r.Values[i][k])
		if err != nil {
			return &mirror.ValueError{Row: i, Column: k, Reason: err.Error()}
		}
	}
	return nil
}

// rowMode determines which outcomes of writing a row are errors.
type rowMode uint8

const (
	mustWrite rowMode = iota // the statement must change a row
	mayWrite                 // the row may be missing
	mayNotFit                // like mayWrite, and a value that cannot be stored matches no row
)

// writeRows executes a statement once for each row.
func (d dialect) writeRows(ctx context.Context, s *sink.Session, r *mirror.Rows, to *sqlitetable.Rows,
	statement string, mode rowMode) error {
	if err := d.SuspendTriggers(ctx, s, nil); err != nil {
		return err
	}
	prepared, err := prepare(ctx, s, statement)
	if err != nil {
		return err
	}
	defer prepared.Close()
	// The driver starts a goroutine for each call that can be canceled. Cancellation ends the transaction anyway.
	ctx = context.WithoutCancel(ctx)
	args := make([]any, len(r.Columns))
	for i := range r.Values {
		if err := bindRow(r, to, i, args); err != nil && mode == mayNotFit {
			continue
		} else if err != nil {
			return err
		}
		result, err := prepared.ExecContext(ctx, args...)
		if err != nil {
			return err
		}
		if n, _ := result.RowsAffected(); n == 0 && mode == mustWrite {
			return &mirror.ValueError{Row: i,
				Reason: "the key's collation makes it equal to the key of another row; use the collation BINARY"}
		}
	}
	return nil
}

// Clear deletes all rows.
func (d dialect) Clear(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	if err := d.SuspendTriggers(ctx, s, nil); err != nil {
		return err
	}
	return s.Exec(ctx, "delete from "+sqlitetable.Quote(t.Name.Table))
}

// Insert inserts rows.
func (d dialect) Insert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	to := statements(r, 0)
	return d.writeRows(ctx, s, r, to, to.Insert(), mustWrite)
}

// Upsert inserts or updates rows.
func (d dialect) Upsert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	to := statements(r, r.Keys)
	set := to.Columns[min(r.Keys, len(r.Columns)-1):] // at least one column
	return d.writeRows(ctx, s, r, to, to.Upsert(set), mustWrite)
}

// Update updates the rows that exist.
func (d dialect) Update(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if r.Keys == len(r.Columns) {
		return nil
	}
	to := statements(r, r.Keys)
	return d.writeRows(ctx, s, r, to, to.Update(), mayWrite)
}

// Delete deletes rows by key.
func (d dialect) Delete(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	to := statements(r, len(r.Columns))
	return d.writeRows(ctx, s, r, to, to.Delete(), mayNotFit)
}

// DeleteOne deletes one matching row for each given row.
func (d dialect) DeleteOne(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	id := rowIdentity(r.Table)
	if id == "" {
		return fmt.Errorf("table %s has no key, and its columns hide rowid, _rowid_ and oid; add a key to the source table", r.Table.Name)
	}
	to := statements(r, len(r.Columns))
	const deleteOne = "delete from %s where (%s) = (select %[2]s from %[1]s%[3]s limit 1)"
	return d.writeRows(ctx, s, r, to, fmt.Sprintf(deleteOne, r.Table.Quoted, id, to.Where()), mayNotFit)
}

// rowIdentity returns the columns that identify a row, or "" if there are none.
func rowIdentity(t *mirror.Table) string {
	ddl := t.Detail.(*tableDDL)
	if ddl.option("rowid") >= 0 {
		return quoteAll(t.Key)
	}
	for _, name := range []string{"rowid", "_rowid_", "oid"} {
		if ddl.column(name) == nil {
			return name
		}
	}
	return ""
}

func quoteAll(names []string) string {
	parts := make([]string, len(names))
	for i, name := range names {
		parts[i] = sqlitetable.Quote(name)
	}
	return strings.Join(parts, ", ")
}
