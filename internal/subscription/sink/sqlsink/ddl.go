package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Need is a column that the plan or a batch writes.
type Need struct {
	// Column has only a name if it is derived from an event field.
	Column
	Key bool
	// Table is the target, and Has its column of that name, or nil.
	Table *Table
	Has   *Field

	batch *Batch
	at    int // in Touch.Key or Touch.Values
}

// Values yields the batch's values for the column.
func (n *Need) Values(yield func(filter.Result) bool) {
	for i := range n.batch.Touches {
		values := n.batch.Touches[i].Values
		if n.Key {
			values = n.batch.Touches[i].Key
		}
		if n.at < len(values) && !yield(values[n.at]) {
			return
		}
	}
}

// hasValue reports whether the batch has a value other than null for the column.
func (n *Need) hasValue() bool {
	for v := range n.Values {
		if v.Kind > filter.Null {
			return true
		}
	}
	return false
}

// ValueKind returns the kind that can hold all of the column's values, or None if there are only nulls so far.
func (n *Need) ValueKind() (kind filter.Kind) {
	if n.Kind != filter.None {
		return n.Kind
	}
	for v := range n.Values {
		switch {
		case v.Kind <= filter.Null, v.Kind == kind:
		case kind == filter.None, v.Kind == filter.JSON:
			kind = v.Kind
		case kind != filter.JSON:
			kind = filter.Text
		}
	}
	return cmp.Or(kind, n.batch.assumed)
}

// Definition is a column to create, or to convert if Existing is set.
type Definition struct {
	Name, Quoted, Type, Comment string
	Key                         bool
	Existing                    *Field
}

// PrimaryKey returns the constraint for the key columns of a new table.
func PrimaryKey(columns []Definition) string {
	var keys []string
	for _, c := range columns {
		if c.Key {
			keys = append(keys, c.Quoted)
		}
	}
	return "primary key (" + strings.Join(keys, ", ") + ")"
}

// String returns the column's name and type as SQL. A key column is NOT NULL.
func (d Definition) String() string {
	if d.Key {
		return d.Quoted + " " + d.Type + " not null"
	}
	return d.Quoted + " " + d.Type
}

// needs returns the key columns, the configured columns, and those that are derived from the batch's event fields.
func (s *Sink[S]) needs(b *Batch) (all []Need) {
	for i, c := range s.plan.Keys {
		all = append(all, Need{Column: c, Key: true, at: i})
	}
	for i, c := range s.plan.Columns {
		all = append(all, Need{Column: c, at: i})
	}
	configured := len(all)
	for i := len(s.plan.Columns); i < len(b.Columns); i++ {
		if !slices.ContainsFunc(s.plan.Keys, func(k Column) bool { return s.syntax.fold(k.Name) == s.syntax.fold(b.Columns[i]) }) {
			all = append(all, Need{Column: Column{Name: b.Columns[i]}, at: i})
		}
	}
	if !s.syntax.Embedded { // SQLite's columns are in the order of the fields
		slices.SortFunc(all[configured:], func(a, b Need) int { return strings.Compare(a.Name, b.Name) })
	}
	return all
}

// definitions returns the columns that must be created or converted for a batch, as far as that is permitted and their
// types are known. A table cannot be created until the types of its key columns are.
func (s *Sink[S]) definitions(t *Table, b *Batch) (all []Definition) {
	if s.plan.NoCreate {
		return nil
	}
	needs := s.needs(b)
	for i := range needs {
		n := &needs[i]
		n.Table, n.Has, n.batch = t, t.Find(n.Name), b
		dropped := slices.ContainsFunc(t.Dropped, func(name string) bool { return strings.EqualFold(name, n.Name) })
		if t.Exists && n.Has == nil && (n.Key || !t.Managed || dropped || s.denied.Load() && !n.hasValue()) {
			continue
		}
		if typ, comment := s.dialect.Define(n); typ != "" {
			name := n.Name
			if n.Has != nil {
				name = n.Has.Name
			}
			all = append(all, Definition{name, s.syntax.Quote(name), typ, comment, n.Key, n.Has})
		} else if n.Key && !t.Exists {
			return nil
		}
	}
	return all
}

// describe reads the target from the catalog. No transaction is open before or after the call.
func (s *Sink[S]) describe(ctx context.Context, c S) (*Table, error) {
	if err := c.Begin(ctx); err != nil {
		return nil, err
	}
	defer c.Rollback()
	if s.plan.Custom() {
		return s.dialect.DescribeStatements(ctx, c)
	}
	return s.dialect.Describe(ctx, c, s.plan.Table)
}

// changeTable calls change with a table's current description, and commits. Workers take turns if the database permits
// that, so a later one sees the DDL of an earlier one.
func (s *Sink[S]) changeTable(ctx context.Context, c S, name string, change func(*Table) error) error {
	err := c.Begin(ctx)
	if err == nil && s.syntax.Lock != "" {
		err = c.Exec(ctx, fmt.Sprintf(s.syntax.Lock, s.syntax.Text("gesta "+s.dialect.Quote(name))))
	}
	if err != nil {
		return err
	}
	t, err := s.dialect.Describe(ctx, c, name)
	if err != nil {
		return err
	}
	if err := change(t); err != nil {
		return err
	}
	return CommitRepeatable(ctx, c)
}

// changeColumns creates or converts the columns that missing returns for a table's current description.
func (s *Sink[S]) changeColumns(ctx context.Context, c S, name string, missing func(*Table) []Definition) error {
	return s.changeTable(ctx, c, name, func(t *Table) error {
		if columns := missing(t); len(columns) > 0 {
			return s.dialect.ChangeTable(ctx, c, t, columns)
		}
		return nil
	})
}

// ensure runs the DDL that a batch needs, and returns and caches the target's description. No transaction is open
// before or after the call.
func (s *Sink[S]) ensure(ctx context.Context, c S, b *Batch) (*Table, error) {
	t, err := s.describe(ctx, c)
	if err == nil && !t.Exists && s.shadow != nil && !s.plan.Custom() {
		if err = s.createShadow(ctx, c, s.plan.Live, s.plan.Table); err == nil {
			t, err = s.describe(ctx, c)
		}
	}
	if err != nil {
		return nil, err
	}
	denied := s.denied.Load()
	missing := func(t *Table) []Definition { return s.definitions(t, b) }
	if columns := missing(t); len(columns) > 0 {
		if err := b.checkOneType(columns); err != nil {
			return nil, err
		}
		if err := s.changeColumns(ctx, c, t.Name, missing); t.Exists && !denied && s.isDenied(err) {
			c.Rollback()
			s.denied.Store(true)
			return s.ensure(ctx, c, b)
		} else if err != nil {
			return nil, err
		}
		if t, err = s.describe(ctx, c); err != nil {
			return nil, err
		}
	}
	if t.Exists {
		if err := s.dialect.CheckTable(ctx, c, t); err != nil {
			return nil, err
		}
	}
	s.known.Store(t)
	return t, nil
}

// isDenied reports whether err shows that the sink's role lacks a privilege.
func (s *Sink[S]) isDenied(err error) bool {
	var f *subscription.Failure
	return errors.As(s.dialect.Failure(err), &f) && slices.Contains(s.syntax.Denied, f.Code)
}

// typeNotes returns a warning for each existing column whose type is not the declared one. The sink does not convert
// it, because that could lock a large table for a long time, or change its values.
func (s *Sink[S]) typeNotes(t *Table) (notes []string) {
	for _, c := range slices.Concat(s.plan.Keys, s.plan.Columns) {
		if f := t.Find(c.Name); f != nil && c.Type != "" && !s.dialect.SameType(c.Type, f) {
			notes = append(notes, fmt.Sprintf("warning: column %s of table %s keeps its type %s, because type: %s applies only "+
				"to a new column; alter the column in the database, or drop the table and restart the subscription", f.Quoted, t.Quoted, f.Type, c.Type))
		}
	}
	return notes
}
