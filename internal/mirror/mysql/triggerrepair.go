package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// maxSavedRows limits the rows that are held in memory while a trigger may change them.
const maxSavedRows = 50_000

// insert inserts rows, and corrects the values that triggers have replaced.
func (w *rowWriter) insert(ctx context.Context, rows []literalRow) error {
	if err := w.insertAll(ctx, rows, ""); err != nil {
		return err
	}
	changed, err := w.changedBy(ctx, "insert", rows)
	if err != nil || len(changed) == 0 {
		return err
	}
	if err := w.updateAll(ctx, changed); err != nil {
		return err
	}
	return w.requireUnchangedBy(ctx, "update", changed)
}

// update updates rows. A row whose values a trigger has replaced is deleted and inserted again.
func (w *rowWriter) update(ctx context.Context, rows []literalRow) error {
	if err := w.updateAll(ctx, rows); err != nil {
		return err
	}
	changed, err := w.changedBy(ctx, "update", rows)
	if err != nil || len(changed) == 0 {
		return err
	}
	if !mysqltable.DetailOf(w.table).Transactional {
		return w.requireUnchangedBy(ctx, "update", changed)
	}
	others := slices.DeleteFunc(storedFields(w.table), func(f mirror.Field) bool { return fieldIndex(w.fields, f.Name) >= 0 })
	r := w.reader(others)
	err = r.lookup(ctx, w.fields[:w.keys], changed, r.collect(func(i int, kept literalRow) {
		row := changed[i]
		changed[i] = literalRow{slices.Concat(row.values, kept.values), row.lenient || kept.lenient, row.warnings + kept.warnings}
	}))
	if err != nil {
		return err
	}
	if err := w.delete(ctx, changed); err != nil {
		return err
	}
	whole := *w
	whole.fields = slices.Concat(w.fields, others)
	if err := whole.insertAll(ctx, changed, ""); err != nil {
		return err
	}
	return w.requireUnchangedBy(ctx, "insert", changed)
}

func (w *rowWriter) requireUnchangedBy(ctx context.Context, event string, rows []literalRow) error {
	changed, err := w.changedBy(ctx, event, rows)
	if len(changed) > 0 {
		return w.triggerFailure(w.table, w.triggers.assigning(), "replaces values in both inserted and updated rows")
	}
	return err
}

// changedBy returns the rows in which the triggers for an event have replaced a value that was just written.
func (w *rowWriter) changedBy(ctx context.Context, event string, rows []literalRow) (changed []literalRow, err error) {
	var checked []int
	for _, a := range w.triggers.assignments {
		if i := fieldIndex(w.fields, a.column); a.event != event || i < 0 {
			continue
		} else if i < w.keys || w.keys == 0 {
			return nil, w.triggerFailure(w.table, a.trigger, "can change column "+mysqltable.Quote(a.column)+", by which rows are identified")
		} else {
			checked = append(checked, i)
		}
	}
	if len(checked) == 0 {
		return nil, nil
	}
	for _, group := range groups(w.session, rows, len(w.fields)) {
		index := []byte("case")
		match := w.statements(group)
		for i := range group {
			index = append(match.AppendMatch(append(index, " when "...), i), " then if(true"...)
			for _, k := range checked {
				index = match.AppendEqual(append(index, " and "...), i, k)
			}
			index = fmt.Appendf(index, ", -1, %d)", i)
		}
		err := w.reader(nil).read(ctx, string(index)+" end", " where "+match.AnyKey(), func(i int, _ tabledef.Row) error {
			if i >= 0 {
				changed = append(changed, group[i])
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return changed, nil
}

// savedRows are the rows of another table that an effect can change.
type savedRows struct {
	writer *rowWriter
	where  string
	rows   []literalRow
}

// revertEffects applies an operation without lasting effects on other mirrored tables. It removes the rows that the
// triggers can change, so that their inserts cannot conflict, and puts those rows back in place of the triggers' work.
func (w *rowWriter) revertEffects(ctx context.Context, rows []literalRow, op operation) error {
	if len(rows) == 0 {
		return nil
	}
	var saved []*savedRows
	for _, e := range w.triggers.effects {
		where, err := w.affectedRows(ctx, e, rows)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(saved, func(s *savedRows) bool { return s.writer.table == e.table && s.where == where }) {
			continue
		}
		s, err := w.remove(ctx, e, where)
		if err != nil {
			return err
		}
		saved = append(saved, s)
	}
	if err := op(w, ctx, rows); err != nil {
		return err
	}
	for _, s := range saved {
		if err := w.session.Run(ctx, "delete from "+s.writer.name()+s.where); err != nil {
			return err
		}
	}
	for _, s := range saved {
		if err := s.writer.insertAll(ctx, s.rows, ""); err != nil {
			return err
		}
	}
	return nil
}

// remove reads and deletes rows of an effect's table.
func (w *rowWriter) remove(ctx context.Context, e *effect, where string) (*savedRows, error) {
	other := &rowWriter{dialect: w.dialect, session: w.session, table: e.table, fields: storedFields(e.table)}
	s, r := &savedRows{writer: other, where: where}, other.reader(other.fields)
	err := r.read(ctx, "0", fmt.Sprintf("%s limit %d for update", where, maxSavedRows+1),
		r.collect(func(_ int, row literalRow) { s.rows = append(s.rows, row) }))
	switch {
	case err != nil || len(s.rows) == 0:
		return s, err
	case len(s.rows) > maxSavedRows:
		return nil, w.triggerFailure(w.table, e.trigger, fmt.Sprintf("can change more than %d rows of table %s", maxSavedRows, e.table.Name))
	}
	return s, w.session.Run(ctx, "delete from "+other.name()+where)
}

// affectedRows returns a WHERE clause that covers the rows that an effect can insert or change while rows are written.
func (w *rowWriter) affectedRows(ctx context.Context, e *effect, rows []literalRow) (string, error) {
	if e.sequence != nil {
		column := mysqltable.Quote(e.sequence.Name)
		results, err := w.session.Query(ctx, "select coalesce(max("+column+"), 0) from "+w.Qualified(e.table.Name.Table))
		if err != nil {
			return "", err
		}
		return " where " + column + " > " + results[0][0][0].String, nil
	}
	var conditions []string
	for _, b := range e.bindings {
		values := map[string]bool{b.constant: true}
		if b.source != nil {
			var err error
			if values, err = w.oldAndNew(ctx, b.source, rows); err != nil {
				return "", err
			}
		}
		condition := mysqltable.Quote(b.column.Name) + " in (" + strings.Join(slices.Sorted(maps.Keys(values)), ", ") + ")"
		if len(values) == 0 {
			condition = "false"
		} else if values["null"] && e.inserts {
			condition += " or " + mysqltable.Quote(b.column.Name) + " is null"
		}
		conditions = append(conditions, "("+condition+")")
	}
	return " where " + strings.Join(conditions, " and "), nil
}

// oldAndNew returns the literals that a column has in the given rows, both now and once they are written.
func (w *rowWriter) oldAndNew(ctx context.Context, c *mirror.Column, rows []literalRow) (map[string]bool, error) {
	values, i := map[string]bool{}, fieldIndex(w.fields, c.Name)
	if i >= 0 {
		for _, row := range rows {
			values[string(row.values[i])] = true
		}
	}
	if i >= 0 && (i < w.keys || w.keys == 0) {
		return values, nil
	} else if w.keys == 0 {
		return nil, w.uncapturedFailure(strings.Join(w.triggers.names, ", "), c)
	}
	r := w.reader(withFormats([]mirror.Field{{Column: c}}))
	return values, r.lookup(ctx, w.fields[:w.keys], rows, r.collect(func(_ int, row literalRow) { values[string(row.values[0])] = true }))
}

// checkInsertEffects fails if the rows that an insert trigger changes depend on a column's default.
func (w *rowWriter) checkInsertEffects() error {
	for _, e := range w.triggers.effects {
		for _, b := range e.bindings {
			if e.event == "insert" && b.source != nil && fieldIndex(w.fields, b.source.Name) < 0 {
				return w.uncapturedFailure(e.trigger, b.source)
			}
		}
	}
	return nil
}

func (w *rowWriter) uncapturedFailure(trigger string, c *mirror.Column) error {
	return w.triggerFailure(w.table, trigger, "selects rows of another mirrored table by the uncaptured column "+mysqltable.Quote(c.Name))
}

// clearInChunks deletes all rows of a table whose triggers have effects.
func (w *rowWriter) clearInChunks(ctx context.Context) error {
	if len(w.table.Key) == 0 {
		return w.triggerFailure(w.table, w.triggers.effects[0].trigger, "writes to another mirrored table, and the table has no primary key")
	}
	for _, name := range w.table.Key {
		w.fields = append(w.fields, mirror.Field{Column: w.table.ColumnFold(name)})
	}
	w.fields, w.keys = withFormats(w.fields), len(w.fields)
	r := w.reader(w.fields)
	for {
		var keys []literalRow
		err := r.read(ctx, "0", fmt.Sprint(" limit ", maxConditions), r.collect(func(_ int, key literalRow) { keys = append(keys, key) }))
		if err != nil || len(keys) == 0 {
			return err
		}
		if err := w.revertEffects(ctx, keys, (*rowWriter).delete); err != nil {
			return err
		}
	}
}
