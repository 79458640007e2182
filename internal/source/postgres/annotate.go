package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// annotator adds to streamed relations what their definitions need and a Relation message lacks. The names and types of
// the columns come from the message. Everything else comes from the catalog's latest layout, as it does for a snapshot.
// Only the stream uses it.
type annotator struct {
	feed   *feed
	tables map[uint32]*annotated // by table OID
}

// annotated caches the result for one Relation message.
type annotated struct {
	types []typeRef // the declared type of each column
	from  *Relation // the message's relation, with its excluded columns marked
	rel   *Relation
	enums []enumColumn
	// rel is based on layout, which was the latest at the given version of the catalog.
	layout  *layout
	version uint64
	xid     uint32 // the latest transaction that used rel
	// otherKey is set if rel does not have the key that the table had when the feed opened.
	otherKey bool
}

// enumColumn holds the known labels of a column that is an enum or an array of enums.
type enumColumn struct {
	index  int
	array  bool
	labels map[string]bool
}

// recordTypes records the types in a Relation message.
func (a *annotator) recordTypes(rel *Relation, modifiers []int32) {
	types := make([]typeRef, len(rel.Columns))
	for i := range rel.Columns {
		types[i] = typeRef{rel.Columns[i].Type, modifiers[i]}
	}
	a.tables[rel.ID] = &annotated{types: types}
}

// annotate replaces a change's relation with the annotated one. It reports whether the relation has a different key
// from the table had when the feed opened.
func (a *annotator) annotate(ctx context.Context, c *Change, at changePos) (otherKey bool, err error) {
	f, t := a.feed, a.tables[c.Relation.ID]
	announced := t.from != c.Relation
	switch {
	case announced || !t.hasLabels(c): // a schema change or a new label, which the catalog may not include yet
		if e := f.catalog.entry(nameOf(c.Relation)); !e.seen.sees(at.xid) {
			if err = f.awaitVisible(ctx, at.xid); err == nil {
				err = f.catalog.refresh(ctx, f.sql, nameOf(c.Relation))
			}
		}
	case t.xid == at.xid || t.version == f.catalog.version.Load(): // a new definition would split the transaction
		c.Relation, t.xid = t.rel, at.xid
		return t.otherKey, nil
	}
	if err != nil {
		return false, err
	}
	t.version = f.catalog.version.Load()
	if l := f.catalog.entry(nameOf(c.Relation)).layout; announced || l != t.layout {
		t.from, t.layout = c.Relation, l
		if err = a.build(ctx, t); err != nil {
			return false, err
		}
	}
	c.Relation, t.xid = t.rel, at.xid
	return t.otherKey, nil
}

// build derives the annotated relation from t.from and t.layout.
func (a *annotator) build(ctx context.Context, t *annotated) error {
	f, name, l := a.feed, nameOf(t.from), t.layout
	if l == nil || l.rel.ID != t.from.ID { // the table has been dropped or replaced since
		l = &layout{rel: &Relation{}}
	}
	rel, previous := *t.from, f.latestDefinition(t.from)
	sameName := func(x, y Column) bool { return x.Name == y.Name }
	if slices.EqualFunc(rel.Columns, l.rel.Columns, sameName) && slices.Equal(t.types, l.types) {
		rel.Columns = slices.Clone(l.rel.Columns)
	} else {
		f.catalog.invalidate(name)
		types, err := readTypes(ctx, f.sql, t.types)
		if err != nil {
			return err
		}
		rel.Columns = make([]Column, len(t.types))
		for i, known := range identifyColumns(t.from.Columns, l.rel.Columns, previous.Columns) {
			c := types.column(t.from.Columns[i].Name, t.types[i])
			c.Number, c.NotNull = cmp.Or(known.Number, f.states.state(name.String()).renamedFrom(c.Name)), known.NotNull
			if j := slices.IndexFunc(l.rel.Columns, func(now Column) bool { return now.Number == c.Number }); j >= 0 && l.types[j] == t.types[i] {
				c.Initial = l.rel.Columns[j].Initial
			}
			rel.Columns[i] = c
		}
	}
	rel.KeyOrder = streamedKey(t.from, &rel, l, previous)
	var key rowKey
	for _, column := range rel.KeyOrder {
		key = append(key, rel.Columns[slices.IndexFunc(rel.Columns, func(c Column) bool { return c.Name == column })].Number)
	}
	if !slices.Equal(key, l.key) {
		f.catalog.invalidate(name)
	}
	t.rel, t.enums = &rel, nil
	t.otherKey = f.byName[name] != nil && !slices.Equal(key, f.byName[name].key)
	for i := range rel.Columns {
		c := &rel.Columns[i]
		c.Key, c.Excluded = slices.Contains(rel.KeyOrder, c.Name), t.from.Columns[i].Excluded
		if typ := cmp.Or(c.SQLType.Element, &c.SQLType); typ.Kind == tabledef.Enum {
			e := enumColumn{index: i, array: c.SQLType.Kind == tabledef.Array, labels: map[string]bool{}}
			for _, label := range typ.Labels {
				e.labels[label] = true
			}
			t.enums = append(t.enums, e)
		}
	}
	f.states.recordKey(&rel, t.types)
	return f.states.save(ctx)
}

// streamedKey returns the names of the key columns of a streamed relation, in index order. sent is the relation as in
// its message, which marks the key only if that is the replica identity. rel has the column numbers.
func streamedKey(sent, rel *Relation, l *layout, previous *tabledef.Table) []string {
	var marked []string
	for _, c := range sent.Columns {
		if c.Key && sent.Identity != 'f' {
			marked = append(marked, c.Name)
		}
	}
	fits := func(names []string) bool {
		return marked == nil || slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(marked)))
	}
	if names := l.key.names(rel); l.rel.ID != 0 && len(names) == len(l.key) && fits(names) {
		return names
	}
	if names := keyOf(previous).names(rel); fits(names) {
		return names
	}
	return marked
}

// knownColumn is a column of a table's current layout or of its previous definition.
type knownColumn struct {
	Number  int
	NotNull bool
	names   []string
	// required is set if the column is in every row that is streamed after the previous definition.
	required bool
}

// identifyColumns matches the columns of a Relation message, which has no attribute numbers, with the table's current
// columns and those of its previous definition. The message lies between the two in time, and all three are in
// attribute order. The result is zero for a column that matches none.
func identifyColumns(sent, current []Column, previous []tabledef.Column) []knownColumn {
	var known []knownColumn
	for _, c := range previous {
		if c.Number != 0 {
			known = append(known, knownColumn{Number: c.Number, NotNull: c.NotNull, names: []string{c.Name}})
		}
	}
	for _, c := range current {
		i, found := slices.BinarySearchFunc(known, c.Number, func(k knownColumn, n int) int { return k.Number - n })
		if !found {
			known = slices.Insert(known, i, knownColumn{Number: c.Number})
		}
		known[i].NotNull, known[i].names, known[i].required = c.NotNull, append(known[i].names, c.Name), found
	}
	result := make([]knownColumn, len(sent))
	for i, c := range sent {
		at := slices.IndexFunc(known, func(k knownColumn) bool { return slices.Contains(k.names, c.Name) || k.required && !c.Excluded })
		if at >= 0 && !slices.ContainsFunc(known[:at], func(k knownColumn) bool { return k.required }) {
			result[i], known = known[at], known[at+1:]
		}
	}
	return result
}

// hasLabels reports whether the relation's types have all the enum values of a change's new row.
func (t *annotated) hasLabels(c *Change) bool {
	for i := range t.enums {
		e := &t.enums[i]
		if c.New != nil && c.New[e.index].Kind == cellText && !e.hasLabels(c.New[e.index].Text) {
			return false
		}
	}
	return true
}

// hasLabels reports whether a value of the column consists of known labels.
func (e *enumColumn) hasLabels(text []byte) bool {
	if !e.array {
		return e.labels[string(text)]
	}
	if bytes.ContainsAny(text, `"[`) { // labels that need quotes, or explicit bounds
		var labels []*string
		list := (&codec{form: asList, delimiter: ','}).Append(nil, text)
		return json.Unmarshal(list, &labels) == nil && !slices.ContainsFunc(labels, func(l *string) bool { return l != nil && !e.labels[*l] })
	}
	for label := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '{' || r == '}' || r == ',' }) {
		if !e.labels[string(label)] && string(label) != "NULL" {
			return false
		}
	}
	return true
}
