package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer by queuing statements on a session.
type writer struct {
	dialect *Dialect
	*sqlsink.Rows
	session *Session
}

// Writer returns the writer for a batch.
func (d *Dialect) Writer(_ context.Context, s *Session, r *sqlsink.Rows) (sqlsink.Writer, error) {
	return &writer{d, r, s}, nil
}

// EncodeKey returns the canonical text of a key value.
func (*writer) EncodeKey(f *sqlsink.Field, value filter.Result) (string, error) {
	return columnOf(f).key(value)
}

// Find returns the keys of the rows that have one of the given keys.
func (w *writer) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	return w.session.Select(ctx, w.SelectKeys()+"where "+in(w.Keys, keys))
}

// DeleteMatching queues the statements that delete the rows with the given values.
func (w *writer) DeleteMatching(_ context.Context, columns []*sqlsink.Field, keys [][]string) error {
	w.delete(columns, keys)
	return nil
}

// DeleteSiblings queues one statement per parent that deletes its other rows.
func (w *writer) DeleteSiblings(_ context.Context, parents []sqlsink.Parent) error {
	n := len(parents[0].Key)
	for _, p := range parents {
		keep := make([][]string, len(p.Keep))
		for i, key := range p.Keep {
			keep[i] = key[n:]
		}
		statement := "delete from " + w.Table.Quoted + " where " + exactly(w.Keys[:n], p.Key) + " and not (" + in(w.Keys[n:], keep) + ")"
		if err := w.fits(len(statement)); err != nil {
			return err
		}
		w.session.Script.Add(statement)
	}
	return nil
}

// Apply queues the statements for the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	deleted, shapes := w.Shapes(changes)
	w.delete(w.Keys, deleted)
	for _, s := range shapes {
		if err := w.write(ctx, s); err != nil {
			return err
		}
	}
	w.recordDeletions(changes)
	return w.checkCollisions(ctx, changes)
}

// appendRow appends a parenthesized list of a key and the values that a shape selects from others.
func appendRow(dst []byte, fields []*sqlsink.Field, key []string, at []int, others []filter.Result) (_ []byte, err error) {
	dst = append(dst, '(')
	for i, part := range key {
		dst = append(columnOf(fields[i]).appendKey(dst, part), ',')
	}
	for i, k := range at {
		if dst, err = columnOf(fields[len(key)+i]).write(dst, others[k]); err != nil {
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
func (w *writer) upsert(s *sqlsink.Shape) error {
	change := w.sameRow()
	if set := s.Set("{} = values({})", "{} = default"); set != "" {
		change += ", " + set
	}
	return w.insert(s, " on duplicate key update "+change)
}

// sameRow returns an assignment that leaves the key unchanged, but fails with error 1690 if the conflicting row has a
// different key. A unique index may have been added since the catalog was read, and the server would otherwise update
// the wrong row.
func (w *writer) sameRow() string {
	same := make([]string, len(w.Keys))
	for i, c := range w.Keys { // not Join, whose format must not contain the table's name
		same[i] = fmt.Sprintf("%s.%s = values(%[2]s)", w.Table.Quoted, c.Quoted)
	}
	name := w.Keys[0].Quoted
	was := w.Table.Quoted + "." + name
	return fmt.Sprintf("%[1]s = if(%[2]s or 9223372036854775807 + length(values(%[1]s)) + 1 > 0, %[3]s, %[3]s)", name, strings.Join(same, " and "), was)
}

func (w *writer) insert(s *sqlsink.Shape, tail string) error {
	if len(s.Changes) == 0 {
		return nil
	}
	head := fmt.Sprintf("insert into %s (%s) values ", w.Table.Quoted, sqlsink.List(s.Fields))
	now := []byte(head)
	for _, c := range s.Changes {
		begin := len(now)
		if begin > len(head) {
			now = append(now, ',')
		}
		var err error
		if now, err = appendRow(now, s.Fields, c.Key, s.At, c.Values); err != nil {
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
func (w *writer) write(ctx context.Context, s *sqlsink.Shape) error {
	var unique map[string][]string
	if more, exists := w.Table.Detail.(*table); exists {
		unique = more.unique
	}
	if !s.UpdateFirst && len(unique) <= 1 {
		return w.upsert(s)
	}
	existing, err := w.lock(ctx, s.Changes)
	if err != nil {
		return err
	}
	add, change := *s, *s
	add.Changes, change.Changes = nil, nil
	for _, c := range s.Changes {
		if c.Clear || !existing[sqlsink.MapKey(c.Key)] {
			add.Changes = append(add.Changes, c)
		} else {
			change.Changes = append(change.Changes, c)
		}
	}
	if s.UpdateFirst || !sameNames(unique["PRIMARY"], w.Plan.KeyNames()) { // the primary key is checked first
		err = w.update(&change)
	} else {
		err = w.upsert(&change)
	}
	return cmp.Or(err, w.insert(&add, ""))
}

// update writes one UPDATE statement per row.
func (w *writer) update(s *sqlsink.Shape) (err error) {
	others := s.Others()
	if len(others)+len(s.Reset) == 0 {
		return nil
	}
	for _, c := range s.Changes {
		set := []byte("update " + w.Table.Quoted + " set " + sqlsink.Join(s.Reset, "{} = default,", ""))
		for i, at := range s.At {
			set = append(append(set, others[i].Quoted...), " = "...)
			if set, err = columnOf(others[i]).write(set, c.Values[at]); err != nil {
				return err
			}
			set = append(set, ',')
		}
		if err := w.fits(len(set)); err != nil {
			return err
		}
		w.session.Script.Add(string(set[:len(set)-1]) + " where " + in(w.Keys, [][]string{c.Key}))
	}
	return nil
}

// lock sends the queued statements, locks the existing rows among the changes, and returns the set of their keys.
func (w *writer) lock(ctx context.Context, changes []*sqlsink.Change) (map[string]bool, error) {
	existing := map[string]bool{}
	for part := range slices.Chunk(changes, maxKeysPerQuery) {
		keys := make([][]string, len(part))
		for i, c := range part {
			keys[i] = c.Key
		}
		found, err := w.session.Select(ctx, w.SelectKeys()+"where "+in(w.Keys, keys)+" for update")
		if err != nil {
			return nil, err
		}
		for _, row := range found {
			w.canonicalize(row)
			existing[sqlsink.MapKey(row)] = true
		}
	}
	return existing, nil
}

// in returns a condition that matches any of the keys. A single key uses equality, because MariaDB uses no index for a
// one-element list.
func in(columns []*sqlsink.Field, keys [][]string) string {
	var parts []string
	if len(keys) == 1 {
		for i, part := range keys[0] {
			parts = append(parts, columns[i].Quoted+" = "+string(columnOf(columns[i]).appendKey(nil, part)))
		}
		return strings.Join(parts, " and ")
	}
	for _, key := range keys {
		row, _ := appendRow(nil, columns, key, nil, nil) // only other values can be invalid
		parts = append(parts, string(row))
	}
	return "(" + sqlsink.List(columns) + ") in (" + strings.Join(parts, ",") + ")"
}

// maxKeysPerQuery limits the number of keys in one condition.
const maxKeysPerQuery = 1000

func (w *writer) delete(columns []*sqlsink.Field, keys [][]string) {
	for part := range slices.Chunk(keys, maxKeysPerQuery) {
		if !slices.ContainsFunc(columns, folds) {
			w.session.Script.Add("delete from " + w.Table.Quoted + " where " + in(columns, part))
			continue
		}
		for _, key := range part {
			w.session.Script.Add("delete from " + w.Table.Quoted + " where " + exactly(columns, key))
		}
	}
}

// exactly returns a condition that matches a key, but not the keys that equal it only under the collation.
func exactly(columns []*sqlsink.Field, key []string) string {
	condition := in(columns, [][]string{key})
	for i, f := range columns {
		if folds(f) {
			condition += fmt.Sprintf(" and cast(convert(%s using utf8mb4) as binary) = cast(%s as binary)", f.Quoted, mysqltable.Text(key[i]))
		}
	}
	return condition
}

func folds(f *sqlsink.Field) bool { return columnOf(f).folds }

// canonicalize converts the key in the leading columns of a result row to its canonical text.
func (w *writer) canonicalize(row []string) {
	for i, f := range w.Keys {
		row[i] = columnOf(f).keyFromServer(row[i])
	}
}

// checkCollisions rejects a batch that wrote a key that equals another row's key under the column's collation. Only the
// server can detect this, so the pending statements are executed first.
func (w *writer) checkCollisions(ctx context.Context, changes []*sqlsink.Change) error {
	if !slices.ContainsFunc(w.Keys, folds) {
		return nil
	}
	written := slices.DeleteFunc(slices.Clone(changes), func(c *sqlsink.Change) bool { return !c.Write })
	existing, err := w.lock(ctx, written)
	if err != nil {
		return err
	}
	for _, c := range written {
		if !existing[sqlsink.MapKey(c.Key)] {
			const why = "key %.200q collides with another row's key under the column's collation; change the collation to %s"
			return sqlsink.MappingFailure(w.Keys[0].Name, fmt.Errorf(why, c.Key, mysqltable.BinaryCollation[w.session.Info.MariaDB]))
		}
	}
	return nil
}
