package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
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
	key, err := mysqltable.TypeOf(f).EncodeKey(sqltable.Mapped(value))
	return key, sqlsink.ValueFailure(f, err)
}

// Find returns the keys of the rows that have one of the given keys.
func (w *writer) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	return w.session.Select(ctx, w.SelectKeys()+"where "+w.keyRows(w.Keys, keys).AnyKey())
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
		parent := w.keyRows(w.Keys[:n], [][]string{p.Key})
		parent.Compare = exactly
		statement := parent.Delete() + " and not (" + w.keyRows(w.Keys[n:], keep).AnyKey() + ")"
		if err := w.queue(statement, len(statement)); err != nil {
			return err
		}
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

// rows returns the rows of a shape.
func (w *writer) rows(s *sqlsink.Shape) *mysqltable.Rows {
	literal := func(dst []byte, row, column int) ([]byte, error) {
		c := s.Changes[row]
		f := s.Fields[column]
		if column < len(c.Key) {
			return mysqltable.TypeOf(f).AppendKey(dst, c.Key[column]), nil
		}
		dst, err := mysqltable.TypeOf(f).Append(dst, sqltable.Mapped(c.Values[s.At[column-len(c.Key)]]))
		return dst, sqlsink.ValueFailure(f, err)
	}
	return &mysqltable.Rows{Table: &w.Table.Table, Columns: s.Fields, Keys: len(w.Keys),
		Len: len(s.Changes), Literal: literal}
}

// keyRows returns rows that consist of a key.
func (w *writer) keyRows(columns []*sqlsink.Field, keys [][]string) *mysqltable.Rows {
	literal := func(dst []byte, row, column int) ([]byte, error) {
		return mysqltable.TypeOf(columns[column]).AppendKey(dst, keys[row][column]), nil
	}
	return &mysqltable.Rows{Table: &w.Table.Table, Columns: columns, Keys: len(columns),
		Len: len(keys), Literal: literal, Tuples: true}
}

// queue queues a statement, unless its largest row, which has the given size, exceeds the server's packet limit.
func (w *writer) queue(statement string, bytes int) error {
	const others = 64 << 10 // reserved for the other statements
	if bytes+others < w.session.Info.maxPacket {
		w.session.Script.Add(statement)
		return nil
	}
	return &subscription.Failure{Fault: subscription.FaultEvent, Code: "1153", Message: fmt.Sprintf(
		"the row has %d bytes, but the server's max_allowed_packet is %d; raise that setting", bytes, w.session.Info.maxPacket)}
}

// upsert writes rows with multi-row INSERT ... ON DUPLICATE KEY UPDATE statements.
func (w *writer) upsert(s *sqlsink.Shape) error {
	return w.insert(s, sqltable.JoinAssignments(w.sameRow(), mysqltable.Overwrite(s.Others(), s.Reset)))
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

func (w *writer) insert(s *sqlsink.Shape, onDuplicate string) error {
	return w.rows(s).Insert(onDuplicate, w.session.Script.Limit, func(i mysqltable.Insertion) error {
		return w.queue(i.SQL, i.Largest)
	})
}

// write writes the rows of a shape. An upsert is unsafe if the insert would be checked against constraints that the
// full row satisfies but the partial change does not, or if it could conflict on another unique index. In those cases,
// the keys are looked up first and missing rows are written with a plain INSERT.
func (w *writer) write(ctx context.Context, s *sqlsink.Shape) error {
	var unique map[string][]string
	if more, exists := w.Table.Detail.(*mysqltable.Detail); exists {
		unique = more.Unique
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
func (w *writer) update(s *sqlsink.Shape) error {
	if len(s.At)+len(s.Reset) == 0 {
		return nil
	}
	r := w.rows(s)
	for row := range r.Len {
		statement, err := r.Update(row, r.Keys, s.Reset)
		if err != nil {
			return err
		}
		if err := w.queue(statement, len(statement)); err != nil {
			return err
		}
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
		found, err := w.session.Select(ctx, w.SelectKeys()+"where "+w.keyRows(w.Keys, keys).AnyKey()+" for update")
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

// maxKeysPerQuery limits the number of keys in one condition.
const maxKeysPerQuery = 1000

func (w *writer) delete(columns []*sqlsink.Field, keys [][]string) {
	for part := range slices.Chunk(keys, maxKeysPerQuery) {
		r := w.keyRows(columns, part)
		r.Compare = exactly
		if !slices.ContainsFunc(columns, folds) {
			w.session.Script.Add(r.Delete())
			continue
		}
		for row := range part {
			w.session.Script.Add(r.DeleteRow(row))
		}
	}
}

// exactly returns the comparison that matches a key, but not the keys that equal it only under the collation.
func exactly(t *mysqltable.Type) mysqltable.Comparison {
	switch t.Collation {
	case "", mysqltable.BinaryCollation[false], mysqltable.BinaryCollation[true]:
		return mysqltable.Collated
	}
	return mysqltable.Spelled
}

// folds reports whether a column's collation treats some different strings as equal.
func folds(f *sqlsink.Field) bool { return exactly(mysqltable.TypeOf(f)) != mysqltable.Collated }

// canonicalize converts the key in the leading columns of a result row to its canonical text.
func (w *writer) canonicalize(row []string) {
	for i, f := range w.Keys {
		row[i] = mysqltable.TypeOf(f).KeyFromServer(row[i])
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
