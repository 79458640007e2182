package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// chunkRows is the number of rows that are converted to literals at a time.
const chunkRows = 2000

// rowWriter writes columns of a table. Its first keys fields are the key.
type rowWriter struct {
	*dialect
	session  *sink.Session
	table    *mirror.Table
	fields   []mirror.Field
	keys     int
	triggers *triggerPlan
}

// operation writes rows.
type operation func(w *rowWriter, ctx context.Context, rows []literalRow) error

// writeKind classifies an operation. One that both inserts and updates is inserting.
type writeKind uint8

const (
	inserting writeKind = iota
	updating
	deleting
)

// Insert inserts rows.
func (d *dialect) Insert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	keyed := *r
	keyed.Keys = leadingKey(r)
	return d.writeRows(ctx, s, &keyed, (*rowWriter).insert, inserting)
}

// leadingKey returns the number of columns at the start of r that identify a row, or 0.
func leadingKey(r *mirror.Rows) int {
	for _, index := range append([][]string{r.Table.Key}, r.Table.Unique...) {
		outside := func(f mirror.Field) bool { return !f.NotNull || !slices.Contains(index, f.Name) }
		if n := len(index); n > 0 && n <= len(r.Columns) && !slices.ContainsFunc(r.Columns[:n], outside) {
			return n
		}
	}
	return 0
}

// foldsLikeSource reports whether the keys that the table treats as equal are also equal in the source.
func foldsLikeSource(r *mirror.Rows, keys int) bool {
	return !slices.ContainsFunc(r.Columns[:keys], func(f mirror.Field) bool {
		t := mysqltable.TypeOf(f.Column)
		return t.Folds() && (r.Engine == tabledef.Postgres || f.Source == nil || mysqltable.ParseType(f.Source.Native).Collation != t.Collation)
	})
}

// Update updates the rows that exist.
func (d *dialect) Update(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if r.Keys == 0 {
		return d.fill(ctx, s, r)
	}
	return d.writeRows(ctx, s, r, (*rowWriter).update, updating)
}

// Upsert inserts or updates rows. It uses one statement for both if the server's notion of a duplicate key is the
// source's.
func (d *dialect) Upsert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	direct := mysqltable.DetailOf(r.Table).ExactKey && foldsLikeSource(r, r.Keys)
	return d.writeRows(ctx, s, r, func(w *rowWriter, ctx context.Context, rows []literalRow) error {
		if !direct || len(w.triggers.names) > 0 || slices.ContainsFunc(rows, isLenient) {
			return w.lookupAndWrite(ctx, rows)
		}
		return w.insertAll(ctx, rows, mysqltable.Overwrite(mirror.ColumnsOf(w.fields), nil))
	}, inserting)
}

// Delete deletes rows by key. It never deletes a row whose key is distinct in the source.
func (d *dialect) Delete(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	byKey := *r
	byKey.Keys = len(r.Columns)
	if !r.Exact && foldsLikeSource(r, byKey.Keys) {
		byKey.Columns = slices.Clone(r.Columns)
		for i, f := range r.Columns {
			column, detail := *f.Column, *mysqltable.TypeOf(f.Column)
			detail.Collated = true
			column.Detail, byKey.Columns[i].Column = &detail, &column
		}
	}
	return d.writeRows(ctx, s, &byKey, (*rowWriter).delete, deleting)
}

// DeleteOne deletes one matching row for each given row.
func (d *dialect) DeleteOne(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	return d.writeRows(ctx, s, r, func(w *rowWriter, ctx context.Context, rows []literalRow) error {
		whole := statements(w.table, w.fields, len(w.fields), rows)
		return w.runEach(ctx, len(rows), func(row int) string { return whole.DeleteRow(row) + " limit 1" })
	}, deleting)
}

// Clear deletes all rows.
func (d *dialect) Clear(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	return d.withWriter(ctx, s, t, func(w *rowWriter) error {
		if len(w.triggers.effects) > 0 {
			return w.clearInChunks(ctx)
		}
		return w.session.Run(ctx, "delete from "+w.name())
	})
}

// withWriter calls f with a writer for a table. A table whose engine has no transactions is written on another
// connection, because MySQL forbids mixing it with others in a transaction that has a GTID. If the batch is rolled
// back, repeating its writes to such a table has the same result.
func (d *dialect) withWriter(ctx context.Context, s *sink.Session, t *mirror.Table, f func(*rowWriter) error) error {
	plan, err := d.triggerPlan(ctx, s, t)
	if err != nil {
		return err
	}
	if !mysqltable.DetailOf(t).Transactional {
		if len(t.Key) == 0 && len(t.Unique) == 0 {
			return fmt.Errorf("table %s has neither transactions nor a key, so a retry could duplicate rows; "+
				"run ALTER TABLE %s ENGINE = InnoDB", t.Name, d.Qualified(t.Name.Table))
		}
		if s, err = d.autocommit.Connect(ctx); err != nil {
			return err
		}
		defer s.Release()
	}
	err = f(&rowWriter{dialect: d, session: s, table: t, triggers: plan})
	var failure *subscription.Failure
	if errorNumber(err) == 0 || !errors.As(d.Failure(err), &failure) {
		return err
	}
	if failure.Table = t.Name.String(); len(plan.names) > 0 {
		failure.Message += "; if a trigger (" + strings.Join(plan.names, ", ") + ") causes this, " + triggerRemedy
	}
	for _, at := range sink.QuotedName.FindAllStringSubmatch(failure.Message, -1) {
		if failure.Fault == subscription.FaultEvent && t.Column(at[1]) != nil {
			failure.Column = at[1]
		}
	}
	return failure
}

// writeRows applies an operation to rows. A deletion omits those that the table cannot hold.
func (d *dialect) writeRows(ctx context.Context, s *sink.Session, r *mirror.Rows, op operation, kind writeKind) error {
	return d.withWriter(ctx, s, r.Table, func(w *rowWriter) error {
		w.fields, w.keys = withFormats(r.Columns), r.Keys
		if kind == inserting {
			if err := w.checkInsertEffects(); err != nil {
				return err
			}
		}
		e, limit := &encoder{fields: w.fields, engine: r.Engine}, chunkRows
		if len(w.triggers.effects) > 0 {
			limit = maxConditions
		}
		for start := 0; start < len(r.Values); start += limit {
			var rows []literalRow
			for i, values := range r.Values[start:min(start+limit, len(r.Values))] {
				if row, err := e.row(values); err == nil {
					rows = append(rows, row)
				} else if kind != deleting {
					err.Row = start + i
					return err
				}
			}
			if err := w.revertEffects(ctx, rows, op); err != nil {
				return err
			}
		}
		return nil
	})
}

func (w *rowWriter) name() string { return w.Qualified(w.table.Name.Table) }

// reader returns a reader for the writer's table.
func (w *rowWriter) reader(fields []mirror.Field) *rowReader {
	return &rowReader{session: w.session, table: w.name(), fields: fields}
}

func (w *rowWriter) statements(rows []literalRow) *mysqltable.Rows {
	return statements(w.table, w.fields, w.keys, rows)
}

func isLenient(row literalRow) bool { return row.lenient }

// run executes a statement that writes the given rows. If they need lenient mode, the number of warnings shows that the
// server has changed no value.
func (w *rowWriter) run(ctx context.Context, statement string, rows []literalRow) error {
	if !slices.ContainsFunc(rows, isLenient) {
		return w.session.Run(ctx, statement)
	}
	expected := 0
	for _, row := range rows {
		expected += row.warnings
	}
	results, err := w.session.Query(ctx, "set sql_mode = '"+lenientMode+"' /*M! , check_constraint_checks = 0 */; "+
		statement+"; select @@warning_count")
	restoreErr := w.session.Run(ctx, "set sql_mode = "+mirrorMode+" /*M! , check_constraint_checks = default */")
	if restoreErr != nil {
		w.session.Discard()
	}
	if err = cmp.Or(err, restoreErr); err != nil {
		return err
	}
	if warnings, _ := strconv.Atoi(results[0][0][0].String); warnings > expected {
		return fmt.Errorf("table %s would truncate a value; compare its column types with those of the source", w.table.Name)
	}
	return nil
}

// runEach executes one statement for each row, in few packets.
func (w *rowWriter) runEach(ctx context.Context, rows int, statement func(row int) string) error {
	queue := sink.Script{Limit: w.session.Script.Limit}
	for row := range rows {
		queue.Add(statement(row))
		if err := queue.Send(ctx, w.session); err != nil {
			return err
		}
	}
	queue.Flush()
	return queue.Send(ctx, w.session)
}

// insertAll inserts rows with statements that fit in a packet. If onDuplicate has assignments, they are upserts.
func (w *rowWriter) insertAll(ctx context.Context, rows []literalRow, onDuplicate string) error {
	return w.statements(rows).Insert(onDuplicate, w.session.Script.Limit, func(i mysqltable.Insertion) error {
		return w.run(ctx, i.SQL, rows[i.Start:i.End])
	})
}

// updateAll sets the fields of each row that exists.
func (w *rowWriter) updateAll(ctx context.Context, rows []literalRow) error {
	r := w.statements(rows)
	statement := func(row int) string {
		first := w.keys
		if rows[row].lenient || w.keys == len(w.fields) { // the expected warnings include those for the key
			first = 0
		}
		update, _ := r.Update(row, first, nil) // the values are literals already
		return update
	}
	var strict []int
	for i, row := range rows {
		if !row.lenient {
			strict = append(strict, i)
		} else if err := w.run(ctx, statement(i), rows[i:i+1]); err != nil {
			return err
		}
	}
	return w.runEach(ctx, len(strict), func(i int) string { return statement(strict[i]) })
}

func (w *rowWriter) delete(ctx context.Context, rows []literalRow) error {
	for _, group := range groups(w.session, rows, w.keys) {
		if err := w.session.Run(ctx, w.statements(group).Delete()); err != nil {
			return err
		}
	}
	return nil
}

// lookupAndWrite updates the rows whose exact keys exist, and inserts the others.
func (w *rowWriter) lookupAndWrite(ctx context.Context, rows []literalRow) error {
	exists := make([]bool, len(rows))
	err := w.reader(nil).lookup(ctx, w.fields[:w.keys], rows, func(i int, _ tabledef.Row) error {
		exists[i] = true
		return nil
	})
	if err != nil {
		return err
	}
	var present, absent []literalRow
	for i, row := range rows {
		if exists[i] {
			present = append(present, row)
		} else {
			absent = append(absent, row)
		}
	}
	if err := w.update(ctx, present); err != nil {
		return err
	}
	return w.insert(ctx, absent)
}
