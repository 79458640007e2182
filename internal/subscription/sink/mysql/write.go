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

// writer makes statements of changes to rows.
type writer struct {
	session
	ctx    context.Context
	target string
	table  *table
	keys   []*column
	batch  *sqlsink.Batch
	// open: the columns are what events bring.
	open   bool
	script *script
}

// shape is a set of columns that some rows have in common: one statement writes them all.
type shape struct {
	columns []*column // those of the key first
	at      []int     // where the others are in the batch
	changes []*sqlsink.Change
}

// statements delete what goes, then write what stays.
func (w *writer) statements(changes []*sqlsink.Change) error {
	var gone [][]string
	var shapes []*shape
	by := map[string]*shape{}
	for _, c := range changes {
		if c.Clear {
			gone = append(gone, c.Key)
		}
		if !c.Write {
			continue
		}
		set, name := w.columns(c)
		s := by[name]
		if s == nil {
			s = w.shape(set)
			by[name], shapes = s, append(shapes, s)
		}
		s.changes = append(s.changes, c)
	}
	w.delete(gone)
	for _, s := range shapes {
		if err := w.write(s); err != nil {
			return err
		}
	}
	return nil
}

// columns gives the places of the values that a change has, and a name for them.
func (w *writer) columns(c *sqlsink.Change) (set []int, name string) {
	places := make([]byte, 0, 2*len(c.Values))
	for i, v := range c.Values {
		if v.Kind == filter.None {
			continue
		}
		of := w.table.find(w.batch.Columns[i])
		if of == nil && v.Kind == filter.Null && w.table.ours || of != nil && of.generated && w.open || slices.Contains(w.keys, of) {
			continue // it is made with its first value, or has one already
		}
		set, places = append(set, i), append(places, byte(i), byte(i>>8))
	}
	return set, string(places)
}

func (w *writer) shape(at []int) *shape {
	s := &shape{columns: slices.Clone(w.keys), at: at}
	for _, i := range at {
		c := w.table.find(w.batch.Columns[i])
		if c == nil {
			c = &column{name: w.batch.Columns[i], scale: -1} // the server says that it is not there
		}
		s.columns = append(s.columns, c)
	}
	return s
}

// lacks reports whether a new row needs a value that the shape has not.
func (w *writer) lacks(s *shape) bool {
	for i := range w.table.columns {
		if c := &w.table.columns[i]; c.needed && !c.generated && !slices.Contains(s.columns, c) {
			return true
		}
	}
	return false
}

// each joins what a format makes of the columns' names.
func each(columns []*column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(format, "?", quote(c.name))
	}
	return strings.Join(parts, between)
}

// row appends a row's values between brackets.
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

// fits refuses an event that the server would not take even alone.
func (w *writer) fits(bytes int) error {
	const others = 64 << 10 // for the rest of the statements
	if bytes+others < w.about.packet {
		return nil
	}
	return &subscription.Failure{Fault: subscription.FaultEvent, Code: "1153", Words: fmt.Sprintf(
		"the row has %d bytes, but the server's max_allowed_packet is %d", bytes, w.about.packet)}
}

// upsert writes rows, many by one statement.
func (w *writer) upsert(s *shape) error {
	change := w.sameRow()
	if others := s.columns[len(w.keys):]; len(others) > 0 {
		change += ", " + each(others, "? = values(?)", ", ")
	}
	return w.insert(s, " on duplicate key update "+change)
}

// sameRow leaves the key as it is, and fails with 1690 where that is another one: somebody may have made a unique index
// since the catalogue was read, and the server would change the row that it meets there.
func (w *writer) sameRow() string {
	same := each(w.keys, w.target+".? = values(?)", " and ")
	name := quote(w.keys[0].name)
	was := w.target + "." + name
	return fmt.Sprintf("%[1]s = if(%[2]s or 9223372036854775807 + length(values(%[1]s)) + 1 > 0, %[3]s, %[3]s)", name, same, was)
}

func (w *writer) insert(s *shape, tail string) error {
	if len(s.changes) == 0 {
		return nil
	}
	head := fmt.Sprintf("insert into %s (%s) values ", w.target, each(s.columns, "?", ", "))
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
		if len(now) > w.script.most && begin > len(head) { // the last row begins a statement of its own
			last := string(now[begin+1:])
			w.script.add(string(now[:begin]) + tail)
			now = append(append(now[:0], head...), last...)
		}
	}
	w.script.add(string(now) + tail)
	return nil
}

// write has the rows of a shape written. Where an insert would be held against constraints that the row fulfils and the
// change alone does not, or could meet another row in another unique index, the keys are looked up first, and those
// that are missing are inserted plainly.
func (w *writer) write(s *shape) error {
	single := w.table.strict || w.lacks(s)
	if !single && !w.table.clashes {
		return w.upsert(s)
	}
	there, err := w.lock(s.changes)
	if err != nil {
		return err
	}
	add, change := *s, *s
	add.changes, change.changes = nil, nil
	for _, c := range s.changes {
		if c.Clear || !there[sqlsink.Name(c.Key)] {
			add.changes = append(add.changes, c)
		} else {
			change.changes = append(change.changes, c)
		}
	}
	if single || !w.table.first {
		err = w.update(&change)
	} else {
		err = w.upsert(&change)
	}
	return cmp.Or(err, w.insert(&add, ""))
}

// update changes rows one by one.
func (w *writer) update(s *shape) (err error) {
	others := s.columns[len(w.keys):]
	if len(others) == 0 {
		return nil
	}
	for _, c := range s.changes {
		set := []byte("update " + w.target + " set ")
		for i, at := range s.at {
			set = append(append(set, quote(others[i].name)...), " = "...)
			if set, err = others[i].write(set, c.Values[at]); err != nil {
				return err
			}
			set = append(set, ',')
		}
		if err := w.fits(len(set)); err != nil {
			return err
		}
		w.script.add(string(set[:len(set)-1]) + " where " + w.in([][]string{c.Key}))
	}
	return nil
}

// lock finds the rows that are there, by the names of their keys, and lets nobody else change them.
func (w *writer) lock(changes []*sqlsink.Change) (map[string]bool, error) {
	there := map[string]bool{}
	for part := range slices.Chunk(changes, mostKeys) {
		found, err := w.find(part, " for update")
		if err != nil {
			return nil, err
		}
		for _, row := range found {
			there[sqlsink.Name(w.keyOf(row))] = true
		}
	}
	return there, nil
}

// find asks for the keys of rows.
func (w *writer) find(changes []*sqlsink.Change, how string) (result, error) {
	keys := make([][]string, len(changes))
	for i, c := range changes {
		keys[i] = c.Key
	}
	answers, err := w.query(w.ctx, "select "+each(w.keys, "?", ", ")+" from "+w.target+" where "+w.in(keys)+how)
	if err != nil {
		return nil, err
	}
	return answers[0], nil
}

// in is the condition that a row has one of the keys. MariaDB finds a list of one by no index.
func (w *writer) in(keys [][]string) string {
	var b []byte
	if len(keys) == 1 {
		for i, part := range keys[0] {
			b = w.keys[i].appendKey(append(append(b, quote(w.keys[i].name)...), " = "...), part)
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
	return "(" + each(w.keys, "?", ", ") + ") in (" + string(b) + ")"
}

// mostKeys is how many keys stand in one condition.
const mostKeys = 1000

func (w *writer) delete(keys [][]string) {
	folds := w.folds()
	for part := range slices.Chunk(keys, mostKeys) {
		if !folds {
			w.script.add("delete from " + w.target + " where " + w.in(part))
			continue
		}
		for _, key := range part { // a row whose key only looks the same to the column stays
			condition := w.in([][]string{key})
			for i, c := range w.keys {
				if c.folds {
					const same = " and cast(convert(%s using utf8mb4) as binary) = cast(%s as binary)"
					condition += fmt.Sprintf(same, quote(c.name), text(key[i]))
				}
			}
			w.script.add("delete from " + w.target + " where " + condition)
		}
	}
}

func (w *writer) folds() bool {
	return slices.ContainsFunc(w.keys, func(c *column) bool { return c.folds })
}

// keyOf is the key that a row of an answer begins with.
func (w *writer) keyOf(row []sql.NullString) []string {
	key := make([]string, len(w.keys))
	for i, c := range w.keys {
		key[i] = c.given(row[i].String)
	}
	return key
}

// apart refuses a batch in which a row was written whose key is another one's to the column: only the server can tell.
// What was to be run is run before.
func (w *writer) apart(changes []*sqlsink.Change) error {
	if !w.folds() {
		return nil
	}
	w.script.flush()
	if err := w.script.send(w.ctx, w.session); err != nil {
		return err
	}
	written := slices.DeleteFunc(slices.Clone(changes), func(c *sqlsink.Change) bool { return !c.Write })
	there, err := w.lock(written)
	if err != nil {
		return err
	}
	for _, c := range written {
		if !there[sqlsink.Name(c.Key)] {
			const why = "key %.200q collides with another row's key under the column's collation; change the collation to %s"
			return sqlsink.Refuse(w.keys[0].name, fmt.Errorf(why, c.Key, exact[w.about.maria]))
		}
	}
	return nil
}
