package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer. It writes one row at a time, with one prepared statement per set of columns.
type writer struct {
	*Dialect
	session *Session
	table   *table
	keys    []*column
	// columns is parallel to the batch's columns.
	columns []*column
	remove  string
	upserts map[string]*upsert
}

func (d *Dialect) writer(s *Session, t *table, columns []string) *writer {
	w := &writer{Dialect: d, session: s, table: t, keys: t.named(d.plan.KeyNames()), columns: t.named(columns)}
	w.remove = fmt.Sprintf("delete from %s where %s", Quote(d.plan.Table), joinColumns(w.keys, "? = %", " and "))
	w.upserts = map[string]*upsert{}
	return w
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

// KeyEncoder returns the function that encodes keys for the given columns.
func (w *writer) KeyEncoder(names []string) func(int, filter.Result) (string, error) {
	columns := w.table.named(names)
	return func(i int, value filter.Result) (string, error) { return columns[i].key(value) }
}

// clearBatchSize is the number of streams per DELETE statement. Most tables have no index for this lookup.
const clearBatchSize = 500

// DeleteMatching deletes the rows with the given values.
func (w *writer) DeleteMatching(ctx context.Context, names []string, keys [][]string) error {
	if !w.table.exists {
		return nil
	}
	columns := w.table.named(names)
	for part := range slices.Chunk(keys, clearBatchSize) {
		one := "(" + joinColumns(columns, "%", ", ") + ")"
		text := fmt.Sprintf("delete from %s where (%s) in (values %s)", Quote(w.plan.Table), joinColumns(columns, "?", ", "), strings.Repeat(one+", ", len(part)-1)+one)
		if _, err := w.session.Tx.ExecContext(ctx, text, anyOf(slices.Concat(part...))...); err != nil {
			return failure(err, true)
		}
	}
	return nil
}

// DeleteSiblings looks up the rows of each parent, and deletes those that it does not keep. A statement could not list
// the others, because the number of parameters is limited.
func (w *writer) DeleteSiblings(ctx context.Context, parents []sqlsink.Parent) error {
	if !w.table.exists {
		return nil
	}
	n := len(parents[0].Key)
	lookup, err := w.session.Tx.PrepareContext(ctx, fmt.Sprintf("select %s from %s where %s",
		joinColumns(w.keys[n:], "coalesce(cast(? as text), '')", ", "), Quote(w.plan.Table), joinColumns(w.keys[:n], "? = %", " and ")))
	if err != nil {
		return w.Failure(err)
	}
	defer lookup.Close()
	uncanceled := context.WithoutCancel(ctx) // the driver starts a goroutine for each cancelable statement
	for _, p := range parents {
		unlisted, err := w.unlisted(uncanceled, lookup, p)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for _, key := range unlisted {
			if _, err := w.run(uncanceled, w.session, w.remove, anyOf(key)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// unlisted returns the keys of the rows that a parent has and does not keep. lookup selects their other key columns.
func (w *writer) unlisted(ctx context.Context, lookup *sql.Stmt, p sqlsink.Parent) (keys [][]string, _ error) {
	found, err := lookup.QueryContext(ctx, anyOf(p.Key)...)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for found.Next() {
		key := make([]string, len(w.keys))
		var into []any
		for i := copy(key, p.Key); i < len(key); i++ {
			into = append(into, &key[i])
		}
		if err := found.Scan(into...); err != nil {
			return nil, err
		}
		if _, kept := slices.BinarySearchFunc(p.Keep, key, slices.Compare); !kept {
			keys = append(keys, key)
		}
	}
	return keys, found.Err()
}

// Apply writes the changes in order.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	uncanceled := context.WithoutCancel(ctx) // the driver starts a goroutine for each cancelable statement
	for _, c := range changes {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := w.change(uncanceled, c); err != nil {
			return err
		}
	}
	return w.recordDeletions(uncanceled, changes)
}

// Versions reads the versions of existing and deleted rows.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	known := map[string]*sqlsink.Version{}
	row, err := w.session.Tx.PrepareContext(ctx, fmt.Sprintf("select %s from %s where %s", Quote(w.plan.Version), Quote(w.plan.Table), joinColumns(w.keys, "? = %", " and ")))
	if err != nil {
		return nil, err
	}
	deleteStmt, err := w.session.Tx.PrepareContext(ctx, "select version from gesta_deleted where mark = ? and key = ?")
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		var text sql.NullString
		if err := row.QueryRowContext(ctx, anyOf(key)...).Scan(&text); err == sql.ErrNoRows {
			err = deleteStmt.QueryRowContext(ctx, w.mark(), sqlsink.KeyText(key)).Scan(&text)
			if err != nil && err != sql.ErrNoRows {
				return nil, err
			}
		} else if err != nil {
			return nil, err
		}
		known[sqlsink.MapKey(key)] = sqlsink.ParseVersion(text.String)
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
func (w *writer) recordDeletions(ctx context.Context, changes []*sqlsink.Change) (err error) {
	if w.plan.Version == "" {
		return nil
	}
	for _, c := range changes {
		if c.Write {
			_, err = w.run(ctx, w.session, "delete from gesta_deleted where mark = ? and key = ?", w.mark(), sqlsink.KeyText(c.Key))
		} else {
			_, err = w.run(ctx, w.session, "insert into gesta_deleted values (?, ?, ?) on conflict (mark, key) do update set version = excluded.version", w.mark(), sqlsink.KeyText(c.Key), c.Version.String())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// upsert holds the statements that write a set of columns. Their arguments are the values followed by the key.
type upsert struct {
	update, insert string
	// updateFirst is set if an insert would be checked against more than the column types, so that an existing row must
	// not be written by the insert's ON CONFLICT clause.
	updateFirst bool
}

func (w *writer) newUpsert(set []*column) *upsert {
	table, all := Quote(w.plan.Table), slices.Concat(set, w.keys)
	conflict, change := "nothing", joinColumns(w.keys, "? = ?", ", ")
	if len(set) > 0 {
		change = joinColumns(set, "? = %", ", ")
		conflict = "update set " + joinColumns(set, "? = excluded.?", ", ")
	}
	return &upsert{
		update: fmt.Sprintf("update %s set %s where %s", table, change, joinColumns(w.keys, "? = %", " and ")),
		insert: fmt.Sprintf("insert into %s (%s) values (%s) on conflict (%s) do %s",
			table, joinColumns(all, "?", ", "), joinColumns(all, "%", ", "), joinColumns(w.keys, "?", ", "), conflict),
		updateFirst: w.table.strict || w.table.omitsRequired(all),
	}
}

func (w *writer) change(ctx context.Context, c *sqlsink.Change) error {
	if c.Clear {
		if _, err := w.run(ctx, w.session, w.remove, anyOf(c.Key)...); err != nil {
			return err
		}
	}
	if !c.Write {
		return nil
	}
	args, set := make([]any, 0, len(c.Key)+len(c.Values)), make([]*column, 0, len(c.Values))
	name := make([]byte, len(c.Values))
	for i, v := range c.Values {
		if v.Kind == filter.None || w.columns[i].generated && w.plan.DynamicColumns {
			continue
		}
		value, err := w.columns[i].write(v)
		if err != nil {
			return err
		}
		name[i], args, set = 1, append(args, value), append(set, w.columns[i])
	}
	u := w.upserts[string(name)]
	if u == nil {
		u = w.newUpsert(set)
		w.upserts[string(name)] = u
	}
	return w.put(ctx, u, append(args, anyOf(c.Key)...))
}

// put updates a row if it exists and inserts it otherwise.
func (w *writer) put(ctx context.Context, u *upsert, args []any) error {
	if u.updateFirst {
		result, err := w.run(ctx, w.session, u.update, args...)
		if err != nil {
			return err
		}
		if n, err := result.RowsAffected(); n > 0 || err != nil {
			return err
		}
	}
	_, err := w.run(ctx, w.session, u.insert, args...)
	return err
}

// omitsRequired reports whether columns omits a column that an insert requires.
func (t *table) omitsRequired(columns []*column) bool {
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
		parts[i] = strings.ReplaceAll(name, "?", Quote(c.name))
		if strings.Contains(format, "%") {
			parts[i] += "?" + value
		}
	}
	return strings.Join(parts, between)
}

// tryWrite has SQLite compile the statements of a batch.
func (d *Dialect) tryWrite(ctx context.Context, s *Session, t *table) error {
	var names []string
	for _, c := range d.plan.Columns {
		names = append(names, c.Name)
	}
	w := d.writer(s, t, names)
	u := w.newUpsert(w.columns)
	for _, text := range []string{u.update, u.insert, w.remove} {
		if _, err := s.Tx.PrepareContext(ctx, text); err != nil {
			return err
		}
	}
	return nil
}
