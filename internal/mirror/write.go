package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// write applies a merged batch. It returns errObstacles if tables must be altered first.
func (l *lane[C]) write(ctx context.Context, c C, b *batch) error {
	if len(b.tables) == 0 {
		return nil
	}
	tables := make([]*Table, len(b.tables))
	for i, t := range b.tables {
		tables[i] = t.table
	}
	if err := l.dialect.SuspendTriggers(ctx, c, tables); err != nil {
		return err
	}
	// All tables are read and inspected before any is written.
	writers := make([]*writer[C], len(b.tables))
	for i, t := range b.tables {
		writers[i] = &writer[C]{tableBatch: t, ctx: ctx, conn: c, dialect: l.dialect}
		if err := writers[i].plan(); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(b.tables, func(t *tableBatch) bool { return t.obstacles.any() }) {
		return errObstacles
	}
	for _, w := range writers {
		if err := w.run(); err != nil {
			return err
		}
		if w.keys == 0 && w.last != (position{}) || w.trackPartialRows() {
			w.Applied = cmp.Or(w.last, w.Applied)
			if err := l.save(ctx, c, w.record); err != nil {
				return err
			}
		}
	}
	return nil
}

// writer turns the changes of one table into operations.
type writer[C sqlsink.Conn] struct {
	*tableBatch
	ctx     context.Context
	conn    C
	dialect Dialect[C]
	// deletes run before writes.
	deletes, writes []operation[C]
}

type operation[C sqlsink.Conn] struct {
	run  func(context.Context, C, *Rows) error
	rows *Rows
}

func (w *writer[C]) run() error {
	if w.clear {
		if err := w.dialect.Clear(w.ctx, w.conn, w.table); err != nil {
			return err
		}
	}
	for _, op := range slices.Concat(w.deletes, w.writes) {
		if len(op.rows.Values) > 0 {
			if err := op.run(w.ctx, w.conn, op.rows); err != nil {
				return w.explain(op.rows, err)
			}
		}
	}
	return nil
}

func (w *writer[C]) plan() error {
	if w.keys == 0 {
		return w.planKeyless()
	}
	var deleted, replaced []tabledef.Row
	complete := make([]tabledef.Row, 0, len(w.changes))
	var partial shapes
	for _, c := range w.changes {
		if c.deleted {
			deleted = append(deleted, c.values[:w.keys])
		}
		if !c.exists {
			continue
		}
		if w.replace || c.moved {
			replaced = append(replaced, c.values[:w.keys])
		}
		if slices.ContainsFunc(c.values, isUnchanged) || w.replace && len(w.extra) > 0 {
			partial.add(c, w.replace || c.moved)
		} else {
			complete = append(complete, c.values)
		}
	}
	exact := w.keyRows(deleted)
	exact.Exact = true
	w.deletes = []operation[C]{{w.dialect.Delete, exact}, {w.dialect.Delete, w.keyRows(replaced)}}
	for _, s := range partial.all {
		missing, err := w.planPartial(s)
		if err != nil {
			return err
		}
		complete = append(complete, missing...)
	}
	if w.replace {
		return w.insert(w.fields, complete)
	}
	r := w.rows(w.fields, complete)
	r.New = !w.updates
	w.writes = append(w.writes, operation[C]{w.dialect.Upsert, r})
	return w.inspect(r)
}

// planKeyless plans the changes of a table without a key. An updated row is replaced together with the values of the
// columns that only the target has, which also tell it from its duplicates.
func (w *writer[C]) planKeyless() error {
	extra, err := w.readExtra()
	if err != nil {
		return err
	}
	added, removed := slices.Clone(w.added), slices.Clone(w.removed)
	var before, after []tabledef.Row
	for i, origin := range w.origins {
		if values := extra[i]; values != nil {
			before, after = append(before, slices.Concat(removed[origin], values)), append(after, slices.Concat(added[i], values))
			added[i], removed[origin] = nil, nil
		}
	}
	all, isNil := slices.Concat(w.fields, w.extra), func(row tabledef.Row) bool { return row == nil }
	w.deletes = []operation[C]{{w.dialect.DeleteOne, w.rows(all, before)}, {w.dialect.DeleteOne, w.rows(w.fields, slices.DeleteFunc(removed, isNil))}}
	if err := w.insert(all, after); err != nil {
		return err
	}
	return w.insert(w.fields, slices.DeleteFunc(added, isNil))
}

// readExtra assigns a stored row to each update of a table without a key. It returns the values of its extra columns,
// by the index in added.
func (w *writer[C]) readExtra() (map[int]tabledef.Row, error) {
	keys := &Rows{Table: w.table, Engine: w.engine, Columns: w.fields, Keys: len(w.fields), Exact: true}
	var waiting [][]int // by key, the updates that have no row yet
	byValues := map[string]int{}
	for i, origin := range w.origins {
		if origin < 0 || w.added[i] == nil || len(w.extra) == 0 || w.clear {
			continue
		}
		values := string(appendIdentity(nil, w.removed[origin]))
		if _, seen := byValues[values]; !seen {
			byValues[values], keys.Values, waiting = len(waiting), append(keys.Values, w.removed[origin]), append(waiting, nil)
		}
		waiting[byValues[values]] = append(waiting[byValues[values]], i)
	}
	if waiting == nil {
		return nil, nil
	}
	q := &Query{Table: w.table, Engine: w.engine, Columns: slices.Concat(w.fields, w.extra), Keys: keys, Lock: true}
	// Different source values can be equal in the target, so several keys can select the same copies of a row.
	extra, assigned, found := map[int]tabledef.Row{}, map[string]int{}, map[string]int{}
	err := w.dialect.Read(w.ctx, w.conn, q, func(key int, row tabledef.Row) error {
		if len(waiting[key]) > 0 {
			content := string(appendIdentity(nil, row))
			pair := fmt.Sprint(key, " ", content)
			if found[pair]++; found[pair] > assigned[content] {
				assigned[content]++
				extra[waiting[key][0]], waiting[key] = cloneRow(row[len(w.fields):]), waiting[key][1:]
			}
		}
		return nil
	})
	return extra, w.explain(keys, err)
}

// insert plans an insertion. It leaves out the key columns that the target computes.
func (w *writer[C]) insert(columns []Field, values []tabledef.Row) error {
	r := w.rows(columns, values)
	if err := w.inspect(r); err != nil {
		return err
	}
	if generated := func(f Field) bool { return f.Generated }; slices.ContainsFunc(columns, generated) {
		r = project(r, func(i int) bool { return !columns[i].Generated })
	}
	r.Keys = 0
	w.writes = append(w.writes, operation[C]{w.dialect.Insert, r})
	return nil
}

// project returns the columns of r that keep selects.
func project(r *Rows, keep func(column int) bool) *Rows {
	p := *r
	p.Columns, p.Values = nil, make([]tabledef.Row, len(r.Values))
	for i, f := range r.Columns {
		if keep(i) {
			p.Columns = append(p.Columns, f)
			for n, row := range r.Values {
				p.Values[n] = append(p.Values[n], row[i])
			}
		}
	}
	return &p
}

// shape is a group of changes that need the same values from their stored rows.
type shape struct {
	changes []*change
	// reinsert is set if the rows are inserted with those values, rather than updated in place.
	reinsert bool
}

type shapes struct {
	all    []*shape
	byMask map[string]*shape
}

func (s *shapes) add(c *change, reinsert bool) {
	mask := make([]byte, len(c.values)+1)
	for i, v := range c.values {
		if isUnchanged(v) {
			mask[i] = 1
		}
	}
	if reinsert {
		mask[len(c.values)] = 1
	}
	group := s.byMask[string(mask)]
	if group == nil {
		if s.byMask == nil {
			s.byMask = map[string]*shape{}
		}
		group = &shape{reinsert: reinsert}
		s.byMask[string(mask)], s.all = group, append(s.all, group)
	}
	group.changes = append(group.changes, c)
}

// planPartial plans the writes for the changes whose stored rows exist. It returns the other rows with NULL for their
// unchanged values, which the table's snapshot supplies later.
func (w *writer[C]) planPartial(s *shape) (missing []tabledef.Row, err error) {
	sample := s.changes[0].values
	columns := slices.Concat(w.fields, w.extra)
	needed := []Field{{Column: w.fields[0].Column}} // shows whether the row exists
	for i, f := range columns {
		if s.reinsert && (i >= len(sample) || isUnchanged(sample[i])) {
			columns[i].Source = nil
			needed = append(needed, Field{Column: f.Column})
		}
	}
	stored, err := w.readStored(s.changes, needed)
	if err != nil {
		return nil, err
	}
	var found []tabledef.Row
	for n, c := range s.changes {
		switch c.missing = stored[n] == nil; {
		case c.missing:
			missing = append(missing, nullUnchanged(slices.Clone(c.values)))
		case !s.reinsert:
			found = append(found, c.values)
		default:
			row, from := append(make(tabledef.Row, 0, len(columns)), c.values...), stored[n][1:]
			for i, v := range row {
				if isUnchanged(v) {
					row[i], from = from[0], from[1:]
				}
			}
			found = append(found, append(row, from...))
		}
	}
	if s.reinsert {
		return missing, w.insert(columns, found)
	}
	r := project(w.rows(w.fields, found), func(i int) bool { return !isUnchanged(sample[i]) })
	if len(r.Columns) > w.keys {
		w.writes = append(w.writes, operation[C]{w.dialect.Update, r})
	}
	return missing, w.inspect(r)
}

// readStored returns the given columns of each change's stored row, or nil if it has none.
func (w *writer[C]) readStored(changes []*change, columns []Field) ([]tabledef.Row, error) {
	stored := make([]tabledef.Row, len(changes))
	var keys []tabledef.Row
	var indexes []int
	for i, c := range changes {
		if c.origin != nil && !w.clear {
			keys, indexes = append(keys, c.origin), append(indexes, i)
		}
	}
	if keys == nil {
		return stored, nil
	}
	q := w.query(columns, keys)
	q.Lock = true
	err := w.dialect.Read(w.ctx, w.conn, q, func(i int, row tabledef.Row) error {
		stored[indexes[i]] = cloneRow(row)
		return nil
	})
	return stored, w.explain(q.Keys, err)
}

// explain turns a ValueError for one of the rows into a failure. It returns other errors unchanged.
func (t *tableBatch) explain(r *Rows, err error) error {
	var invalid *ValueError
	if !errors.As(err, &invalid) {
		return err
	}
	var key []string
	for _, f := range t.fields[:t.keys] {
		if i := slices.IndexFunc(r.Columns, func(c Field) bool { return c.Column == f.Column }); i >= 0 {
			key = append(key, fmt.Sprintf("%s = %.100s", f.Name, []byte(r.Values[invalid.Row][i])))
		}
	}
	row, column := "a row", r.Columns[invalid.Column].Name
	if key != nil {
		row = "the row with " + strings.Join(key, ", ")
	}
	if l := t.linkTo(column); l != nil && l.Cast != "" {
		row += " under the cast to " + l.Cast + " in the subscription's tables field"
	}
	return rejectedFailure(t.Name.String(), column, "cannot store the value of %s: %s", row, invalid.Reason)
}
