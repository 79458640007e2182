package sqlite

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// joinFields formats each field and joins the results. In format, %[1]s is the quoted name and %[2]d the position,
// starting at first.
func joinFields(fields []mirror.Field, first int, format, separator string) string {
	parts := make([]string, len(fields))
	for i, f := range fields {
		parts[i] = fmt.Sprintf(format, sqlitetable.Quote(f.Name), first+i)
	}
	return strings.Join(parts, separator)
}

// matching returns the condition that the fields equal the first parameters exactly. The comparison with the column's
// own collation can use an index.
func matching(fields []mirror.Field) string {
	if len(fields) == 0 {
		return "1"
	}
	names, parameters := joinFields(fields, 1, "%[1]s", ", "), joinFields(fields, 1, "?%[2]d", ", ")
	return fmt.Sprintf("(%s) is (%s) and (%s) is (%[2]s)", names, parameters, joinFields(fields, 1, "%[1]s collate binary", ", "))
}

// bindRow converts the i-th row to statement arguments.
func bindRow(r *mirror.Rows, i int, args []any) (err error) {
	for k := range args {
		if args[k], err = bind(r.Columns[k], r.Values[i][k]); err != nil {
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
func (d dialect) writeRows(ctx context.Context, s *sink.Session, r *mirror.Rows, statement string, mode rowMode) error {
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
		if err := bindRow(r, i, args); err != nil && mode == mayNotFit {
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

// conflictPolicy returns the clause that overrides a table's ON CONFLICT clauses, which could drop rows silently.
func conflictPolicy(t *mirror.Table) string {
	if t.Detail.(*tableDDL).has("conflict") {
		return " or abort"
	}
	return ""
}

func insertInto(r *mirror.Rows) string {
	return fmt.Sprintf("insert%s into %s (%s) values (%s)", conflictPolicy(r.Table), sqlitetable.Quote(r.Table.Name.Table),
		joinFields(r.Columns, 1, "%[1]s", ", "), joinFields(r.Columns, 1, "?%[2]d", ", "))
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
	return d.writeRows(ctx, s, r, insertInto(r), mustWrite)
}

// Upsert inserts or updates rows.
func (d dialect) Upsert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	set := r.Columns[min(r.Keys, len(r.Columns)-1):] // at least one column
	return d.writeRows(ctx, s, r, fmt.Sprintf("%s on conflict do update set %s where %s", insertInto(r),
		joinFields(set, 1, "%[1]s = excluded.%[1]s", ", "), matching(r.Columns[:r.Keys])), mustWrite)
}

// Update updates the rows that exist.
func (d dialect) Update(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if r.Keys == len(r.Columns) {
		return nil
	}
	return d.writeRows(ctx, s, r, fmt.Sprintf("update%s %s set %s where %s", conflictPolicy(r.Table), sqlitetable.Quote(r.Table.Name.Table),
		joinFields(r.Columns[r.Keys:], r.Keys+1, "%[1]s = ?%[2]d", ", "), matching(r.Columns[:r.Keys])), mayWrite)
}

// Delete deletes rows by key.
func (d dialect) Delete(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	return d.writeRows(ctx, s, r, "delete from "+sqlitetable.Quote(r.Table.Name.Table)+" where "+matching(r.Columns), mayNotFit)
}

// DeleteOne deletes one matching row for each given row.
func (d dialect) DeleteOne(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	id := rowIdentity(r.Table)
	if id == "" {
		return fmt.Errorf("table %s has no key, and its columns hide rowid, _rowid_ and oid; add a key to the source table", r.Table.Name)
	}
	return d.writeRows(ctx, s, r, fmt.Sprintf("delete from %s where (%s) = (select %[2]s from %[1]s where %[3]s limit 1)",
		sqlitetable.Quote(r.Table.Name.Table), id, matching(r.Columns)), mayNotFit)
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
