package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer by queuing statements on a session.
type writer struct {
	*Dialect
	session *Session
	table   *table
	keys    []*column
	// columns is parallel to the batch's columns.
	columns []*column
}

func (d *Dialect) writer(s *Session, t *table, columns []string) *writer {
	return &writer{Dialect: d, session: s, table: t, keys: t.named(d.plan.KeyNames()), columns: t.named(columns)}
}

// shape is a sqlsink.Shape with the descriptions of its columns.
type shape struct {
	columns []*column // key columns first
	at      []int     // index in the batch of each non-key column
	changes []*sqlsink.Change
}

// KeyEncoder returns the function that encodes keys for the given columns.
func (w *writer) KeyEncoder(names []string) func(int, filter.Result) (string, error) {
	columns := w.table.named(names)
	return func(i int, value filter.Result) (string, error) { return columns[i].key(value) }
}

// DeleteMatching queues the statements that delete the rows with the given values.
func (w *writer) DeleteMatching(_ context.Context, columns []string, keys [][]string) error {
	if w.table.exists {
		by := *w
		by.keys = w.table.named(columns)
		by.delete(keys)
	}
	return nil
}

// DeleteSiblings queues one statement per parent that deletes its other rows.
func (w *writer) DeleteSiblings(_ context.Context, parents []sqlsink.Parent) error {
	if !w.table.exists {
		return nil
	}
	n := len(parents[0].Key)
	byParent, byItem := *w, *w
	byParent.keys, byItem.keys = w.keys[:n], w.keys[n:]
	for _, p := range parents {
		keep := make([][]string, len(p.Keep))
		for i, key := range p.Keep {
			keep[i] = key[n:]
		}
		statement := "delete from " + w.target() + " where " + byParent.exactly(p.Key) + " and not (" + byItem.in(keep) + ")"
		if err := w.fits(len(statement)); err != nil {
			return err
		}
		w.session.Script.Add(statement)
	}
	return nil
}

// Apply queues the statements for the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	deleted, shapes := sqlsink.Shapes(changes, w.omits)
	w.delete(deleted)
	for _, of := range shapes {
		s := &shape{columns: slices.Clone(w.keys), at: of.Columns, changes: of.Changes}
		for _, at := range s.at {
			s.columns = append(s.columns, w.columns[at])
		}
		if err := w.write(ctx, s); err != nil {
			return err
		}
	}
	w.recordDeletions(changes)
	return w.checkCollisions(ctx, changes)
}

// omits reports whether a value is not written, because its column is generated, is a key column whose name differs in
// case, or is not created until it has a value.
func (w *writer) omits(i int, v filter.Result) bool {
	c := w.columns[i]
	return c.generated && w.plan.DynamicColumns || slices.Contains(w.keys, c) ||
		v.Kind == filter.Null && w.table.managed && w.table.find(c.name) == nil
}

// omitsRequired reports whether the shape omits a column that an insert requires.
func (w *writer) omitsRequired(s *shape) bool {
	for i := range w.table.columns {
		if c := &w.table.columns[i]; c.required && !c.generated && !slices.Contains(s.columns, c) {
			return true
		}
	}
	return false
}

// joinColumns substitutes each quoted column name for ? in format and joins the results.
func joinColumns(columns []*column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(format, "?", Quote(c.name))
	}
	return strings.Join(parts, between)
}

// row appends a parenthesized list of a row's values.
func (w *writer) row(dst []byte, s *shape, c *sqlsink.Change) (_ []byte, err error) {
	dst = append(dst, '(')
	for i, part := range c.Key {
		dst = append(s.columns[i].appendKey(dst, part), ',')
	}
	for i, at := range s.at {
		if dst, err = s.columns[len(c.Key)+i].write(dst, c.Values[at]); err != nil {
			return nil, err
		}
		dst = append(dst, ',')
	}
	dst[len(dst)-1] = ')'
	return dst, nil
}

// fits rejects a row that exceeds the server's packet limit on its own.
func (w *writer) fits(bytes int) error {
	const others = 64 << 10 // reserved for the other statements
	if bytes+others < w.session.Info.maxPacket {
		return nil
	}
	return &subscription.Failure{Fault: subscription.FaultEvent, Code: "1153", Message: fmt.Sprintf(
		"the row has %d bytes, but the server's max_allowed_packet is %d; raise that setting", bytes, w.session.Info.maxPacket)}
}

// upsert writes rows with multi-row INSERT ... ON DUPLICATE KEY UPDATE statements.
func (w *writer) upsert(s *shape) error {
	change := w.sameRow()
	if others := s.columns[len(w.keys):]; len(others) > 0 {
		change += ", " + joinColumns(others, "? = values(?)", ", ")
	}
	return w.insert(s, " on duplicate key update "+change)
}

// sameRow returns an assignment that leaves the key unchanged, but fails with error 1690 if the conflicting row has a
// different key. A unique index may have been added since the catalog was read, and the server would otherwise update
// the wrong row.
func (w *writer) sameRow() string {
	same := make([]string, len(w.keys))
	for i, c := range w.keys { // not joinColumns, whose format must not contain the table's name
		same[i] = fmt.Sprintf("%s.%s = values(%[2]s)", w.target(), Quote(c.name))
	}
	name := Quote(w.keys[0].name)
	was := w.target() + "." + name
	return fmt.Sprintf("%[1]s = if(%[2]s or 9223372036854775807 + length(values(%[1]s)) + 1 > 0, %[3]s, %[3]s)", name, strings.Join(same, " and "), was)
}

func (w *writer) insert(s *shape, tail string) error {
	if len(s.changes) == 0 {
		return nil
	}
	head := fmt.Sprintf("insert into %s (%s) values ", w.target(), joinColumns(s.columns, "?", ", "))
	now := []byte(head)
	for _, c := range s.changes {
		begin := len(now)
		if begin > len(head) {
			now = append(now, ',')
		}
		var err error
		if now, err = w.row(now, s, c); err != nil {
			return err
		}
		if err := w.fits(len(now) - begin); err != nil {
			return err
		}
		if len(now) > w.session.Script.Limit && begin > len(head) { // move the last row to a new statement
			last := string(now[begin+1:])
			w.session.Script.Add(string(now[:begin]) + tail)
			now = append(append(now[:0], head...), last...)
		}
	}
	w.session.Script.Add(string(now) + tail)
	return nil
}

// write writes the rows of a shape. An upsert is unsafe if the insert would be checked against constraints that the
// full row satisfies but the partial change does not, or if it could conflict on another unique index. In those cases,
// the keys are looked up first and missing rows are written with a plain INSERT.
func (w *writer) write(ctx context.Context, s *shape) error {
	single := w.table.strict || w.omitsRequired(s)
	if !single && !w.table.otherUnique {
		return w.upsert(s)
	}
	if err := w.session.sendQueued(ctx); err != nil { // the lookup must not find rows that the batch deletes
		return err
	}
	existing, err := w.lock(ctx, s.changes)
	if err != nil {
		return err
	}
	add, change := *s, *s
	add.changes, change.changes = nil, nil
	for _, c := range s.changes {
		if c.Clear || !existing[sqlsink.MapKey(c.Key)] {
			add.changes = append(add.changes, c)
		} else {
			change.changes = append(change.changes, c)
		}
	}
	if single || !w.table.keyIsPrimary {
		err = w.update(&change)
	} else {
		err = w.upsert(&change)
	}
	return cmp.Or(err, w.insert(&add, ""))
}

// update writes one UPDATE statement per row.
func (w *writer) update(s *shape) (err error) {
	others := s.columns[len(w.keys):]
	if len(others) == 0 {
		return nil
	}
	for _, c := range s.changes {
		set := []byte("update " + w.target() + " set ")
		for i, at := range s.at {
			set = append(append(set, Quote(others[i].name)...), " = "...)
			if set, err = others[i].write(set, c.Values[at]); err != nil {
				return err
			}
			set = append(set, ',')
		}
		if err := w.fits(len(set)); err != nil {
			return err
		}
		w.session.Script.Add(string(set[:len(set)-1]) + " where " + w.in([][]string{c.Key}))
	}
	return nil
}

// lock locks the existing rows among the changes and returns the set of their key names.
func (w *writer) lock(ctx context.Context, changes []*sqlsink.Change) (map[string]bool, error) {
	existing := map[string]bool{}
	for part := range slices.Chunk(changes, maxKeysPerQuery) {
		found, err := w.find(ctx, part, " for update")
		if err != nil {
			return nil, err
		}
		for _, row := range found {
			existing[sqlsink.MapKey(w.keyOf(row))] = true
		}
	}
	return existing, nil
}

// find selects the keys of the existing rows among the changes.
func (w *writer) find(ctx context.Context, changes []*sqlsink.Change, how string) (Result, error) {
	keys := make([][]string, len(changes))
	for i, c := range changes {
		keys[i] = c.Key
	}
	results, err := w.session.Query(ctx, "select "+joinColumns(w.keys, "?", ", ")+" from "+w.target()+" where "+w.in(keys)+how)
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// in returns a condition that matches any of the keys. A single key uses equality, because MariaDB uses no index for a
// one-element list.
func (w *writer) in(keys [][]string) string {
	var b []byte
	if len(keys) == 1 {
		for i, part := range keys[0] {
			b = w.keys[i].appendKey(append(append(b, Quote(w.keys[i].name)...), " = "...), part)
			b = append(b, " and "...)
		}
		return strings.TrimSuffix(string(b), " and ")
	}
	for i, key := range keys {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '(')
		for k, part := range key {
			if k > 0 {
				b = append(b, ',')
			}
			b = w.keys[k].appendKey(b, part)
		}
		b = append(b, ')')
	}
	return "(" + joinColumns(w.keys, "?", ", ") + ") in (" + string(b) + ")"
}

// maxKeysPerQuery limits the number of keys in one condition.
const maxKeysPerQuery = 1000

func (w *writer) delete(keys [][]string) {
	folds := w.folds()
	for part := range slices.Chunk(keys, maxKeysPerQuery) {
		if !folds {
			w.session.Script.Add("delete from " + w.target() + " where " + w.in(part))
			continue
		}
		for _, key := range part {
			w.session.Script.Add("delete from " + w.target() + " where " + w.exactly(key))
		}
	}
}

// exactly returns a condition that matches a key, but not the keys that equal it only under the collation.
func (w *writer) exactly(key []string) string {
	condition := w.in([][]string{key})
	for i, c := range w.keys {
		if c.folds {
			const same = " and cast(convert(%s using utf8mb4) as binary) = cast(%s as binary)"
			condition += fmt.Sprintf(same, Quote(c.name), Text(key[i]))
		}
	}
	return condition
}

func (w *writer) folds() bool {
	return slices.ContainsFunc(w.keys, func(c *column) bool { return c.folds })
}

// keyOf returns the canonical key from the leading columns of a result row.
func (w *writer) keyOf(row []sql.NullString) []string {
	key := make([]string, len(w.keys))
	for i, c := range w.keys {
		key[i] = c.keyFromServer(row[i].String)
	}
	return key
}

// checkCollisions rejects a batch that wrote a key that equals another row's key under the column's collation. Only the
// server can detect this, so the pending statements are executed first.
func (w *writer) checkCollisions(ctx context.Context, changes []*sqlsink.Change) error {
	if !w.folds() {
		return nil
	}
	if err := w.session.sendQueued(ctx); err != nil {
		return err
	}
	written := slices.DeleteFunc(slices.Clone(changes), func(c *sqlsink.Change) bool { return !c.Write })
	existing, err := w.lock(ctx, written)
	if err != nil {
		return err
	}
	for _, c := range written {
		if !existing[sqlsink.MapKey(c.Key)] {
			const why = "key %.200q collides with another row's key under the column's collation; change the collation to %s"
			return sqlsink.MappingFailure(w.keys[0].name, fmt.Errorf(why, c.Key, BinaryCollation[w.session.Info.MariaDB]))
		}
	}
	return nil
}
