package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer applies one batch.
type writer struct {
	ctx        context.Context
	tx         *sql.Tx
	plan       *sqlsink.Plan
	table      *table
	statements map[string]*sql.Stmt
}

// run executes a statement, preparing it once per batch.
func (w *writer) run(text string, args ...any) (sql.Result, error) {
	s := w.statements[text]
	if s == nil {
		var err error
		if s, err = w.tx.PrepareContext(w.ctx, text); err != nil {
			return nil, failure(err, w.plan.Open)
		}
		w.statements[text] = s
	}
	result, err := s.ExecContext(w.ctx, args...)
	return result, failure(err, true)
}

func (w *writer) keyColumns() []*column {
	names := make([]string, len(w.plan.Keys))
	for i, k := range w.plan.Keys {
		names[i] = k.Name
	}
	return w.columns(names)
}

func (w *writer) columns(names []string) []*column {
	columns := make([]*column, len(names))
	for i, name := range names {
		if columns[i] = w.table.find(name); columns[i] == nil {
			columns[i] = &column{name: name} // let SQLite report the missing column
		}
	}
	return columns
}

// clearBatchSize is the number of streams per DELETE statement. Most tables have no index for this lookup.
const clearBatchSize = 500

// clear deletes all rows that belong to deleted streams.
func (w *writer) clear(b *sqlsink.Batch) error {
	if !w.table.exists {
		return nil
	}
	columns := w.columns(b.OfStream)
	keys := b.GoneKeys(func(i int, value filter.Result) (string, error) { return columns[i].key(value) })
	for part := range slices.Chunk(keys, clearBatchSize) {
		one := "(" + joinColumns(columns, "%", ", ") + ")"
		text := fmt.Sprintf("delete from %s where (%s) in (values %s)", quote(w.plan.Table), joinColumns(columns, "?", ", "), strings.Repeat(one+", ", len(part)-1)+one)
		if _, err := w.tx.ExecContext(w.ctx, text, anyOf(slices.Concat(part...))...); err != nil {
			return failure(err, true)
		}
	}
	return nil
}

func (w *writer) write(b *sqlsink.Batch) error {
	columns := w.keyColumns()
	keys, err := b.Key(func(i int, value filter.Result) (string, error) { return columns[i].key(value) })
	if err != nil {
		return err
	}
	known, err := w.versions(keys)
	if err != nil {
		return err
	}
	changes, err := b.Changes(keys, w.plan.Version, known)
	if err != nil {
		return err
	}
	if err := w.clear(b); err != nil {
		return err
	}
	u := newUpsert(w, b, columns)
	ctx := w.ctx
	w.ctx = context.WithoutCancel(ctx) // the driver starts a goroutine for each cancelable statement
	defer func() { w.ctx = ctx }()
	for _, c := range changes {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := u.change(c); err != nil {
			return err
		}
	}
	return w.recordDeletions(changes)
}

// versions reads the versions of the existing and deleted rows that the batch touches.
func (w *writer) versions(keys [][]string) (map[string]*sqlsink.Version, error) {
	known := map[string]*sqlsink.Version{}
	if w.plan.Version == "" {
		return known, nil
	}
	row, err := w.tx.PrepareContext(w.ctx, fmt.Sprintf("select %s from %s where %s", quote(w.plan.Version), quote(w.plan.Table), joinColumns(w.keyColumns(), "? = %", " and ")))
	if err != nil {
		return nil, err
	}
	gone, err := w.tx.PrepareContext(w.ctx, "select version from gesta_deleted where mark = ? and key = ?")
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		name := sqlsink.Name(key)
		if _, seen := known[name]; seen {
			continue
		}
		var text sql.NullString
		if err := row.QueryRowContext(w.ctx, anyOf(key)...).Scan(&text); err == sql.ErrNoRows {
			err = gone.QueryRowContext(w.ctx, w.mark(), sqlsink.KeyText(key)).Scan(&text)
			if err != nil && err != sql.ErrNoRows {
				return nil, err
			}
		} else if err != nil {
			return nil, err
		}
		known[name] = sqlsink.ReadVersion(text.String)
	}
	return known, nil
}

func (w *writer) mark() string { return markOfRows(w.plan.Table, w.table) }

func markOfRows(name string, t *table) string { return name + " " + t.mark }

func anyOf(key []string) []any {
	all := make([]any, len(key))
	for i, part := range key {
		all[i] = part
	}
	return all
}

// recordDeletions stores the versions of deleted rows, and removes the entries of rows that exist again.
func (w *writer) recordDeletions(changes []*sqlsink.Change) (err error) {
	if w.plan.Version == "" {
		return nil
	}
	for _, c := range changes {
		if c.Write {
			_, err = w.run("delete from gesta_deleted where mark = ? and key = ?", w.mark(), sqlsink.KeyText(c.Key))
		} else {
			_, err = w.run("insert into gesta_deleted values (?, ?, ?) on conflict (mark, key) do update set version = excluded.version", w.mark(), sqlsink.KeyText(c.Key), c.Version.String())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// upsert writes row changes, with one prepared statement per set of columns.
type upsert struct {
	*writer
	keys    []*column
	columns []*column // the batch's columns
	remove  string
	update  map[string]string
	insert  map[string]string
	simple  map[string]bool
}

func newUpsert(w *writer, b *sqlsink.Batch, keys []*column) *upsert {
	u := &upsert{writer: w, keys: keys, update: map[string]string{}, insert: map[string]string{}, simple: map[string]bool{}}
	for _, name := range b.Columns {
		c := w.table.find(name)
		if c == nil {
			c = &column{name: name} // let SQLite report the missing column
		}
		u.columns = append(u.columns, c)
	}
	u.remove = fmt.Sprintf("delete from %s where %s", quote(w.plan.Table), joinColumns(keys, "? = %", " and "))
	return u
}

func (u *upsert) change(c *sqlsink.Change) error {
	if c.Clear {
		if _, err := u.run(u.remove, anyOf(c.Key)...); err != nil {
			return err
		}
	}
	if !c.Write {
		return nil
	}
	args, set := make([]any, 0, len(c.Key)+len(c.Values)), make([]*column, 0, len(c.Values))
	name := make([]byte, len(c.Values))
	for i, v := range c.Values {
		if v.Kind == filter.None {
			continue
		}
		value, err := u.columns[i].write(v)
		if err != nil {
			return err
		}
		name[i], args, set = 1, append(args, value), append(set, u.columns[i])
	}
	return u.put(string(name), set, append(args, anyOf(c.Key)...))
}

// put updates a row if it exists and inserts it otherwise. A single upsert does both if inserts are checked only
// against column types.
func (u *upsert) put(name string, set []*column, args []any) error {
	if u.insert[name] == "" {
		u.prepare(name, set)
	}
	if !u.simple[name] {
		result, err := u.run(u.update[name], args...)
		if err != nil {
			return err
		}
		if n, err := result.RowsAffected(); n > 0 || err != nil {
			return err
		}
	}
	_, err := u.run(u.insert[name], args...)
	return err
}

func (u *upsert) prepare(name string, set []*column) {
	table, keys := quote(u.plan.Table), joinColumns(u.keys, "?", ", ")
	all := append(append([]*column(nil), set...), u.keys...)
	conflict, change := "nothing", joinColumns(u.keys, "? = ?", ", ")
	if len(set) > 0 {
		change = joinColumns(set, "? = %", ", ")
		conflict = "update set " + joinColumns(set, "? = excluded.?", ", ")
	}
	u.simple[name] = !u.table.strict && !u.table.lacks(all)
	u.update[name] = fmt.Sprintf("update %s set %s where %s", table, change, joinColumns(u.keys, "? = %", " and "))
	u.insert[name] = fmt.Sprintf("insert into %s (%s) values (%s) on conflict (%s) do %s", table, joinColumns(all, "?", ", "), joinColumns(all, "%", ", "), keys, conflict)
}

// lacks reports whether columns omits a column that an insert requires.
func (t *table) lacks(columns []*column) bool {
	for _, c := range t.columns {
		found := !c.required
		for _, has := range columns {
			found = found || strings.EqualFold(has.name, c.name)
		}
		if !found {
			return true
		}
	}
	return false
}

// joinColumns expands format for each column and joins the results. In format, ? is the column name and % is a
// parameter.
func joinColumns(columns []*column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		name, value, _ := strings.Cut(format, "%")
		parts[i] = strings.ReplaceAll(name, "?", quote(c.name))
		if strings.Contains(format, "%") {
			parts[i] += "?" + value
		}
	}
	return strings.Join(parts, between)
}

// tryWrite has SQLite compile the statements of a batch.
func (w *writer) tryWrite() error {
	b := &sqlsink.Batch{}
	var set []*column
	for _, c := range w.plan.Columns {
		b.Columns = append(b.Columns, c.Name)
	}
	u := newUpsert(w, b, w.keyColumns())
	set = u.columns
	u.prepare("", set)
	for _, text := range []string{u.update[""], u.insert[""], u.remove} {
		if _, err := w.tx.PrepareContext(w.ctx, text); err != nil {
			return err
		}
	}
	return nil
}
