package retention

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// rowLayout describes how one version of a captured table names the streams of its rows.
type rowLayout struct {
	*tabledef.Table
	keyColumns []tabledef.Column // in table order, as in a stream key
}

func layoutOf(t *tabledef.Table) rowLayout {
	isValue := func(c tabledef.Column) bool { return !slices.Contains(t.Key, c.Name) }
	return rowLayout{t, slices.DeleteFunc(slices.Clone(t.Columns), isValue)}
}

// identity returns a string that is equal for versions that name their streams alike.
func (l rowLayout) identity() string { return fmt.Sprint(l.StreamKey(), l.keyColumns) }

// parseKey returns the values of the key columns, and reports whether the stream can belong to the layout.
func (l rowLayout) parseKey(key string) (values []string, ok bool) {
	if len(l.keyColumns) == 0 {
		return nil, key == tabledef.JoinKey(l.KeyPrefix, nil)
	}
	values = tabledef.SplitKey(l.KeyPrefix, key, len(l.keyColumns))
	for i, value := range values {
		typ := &l.keyColumns[i].Type
		hasOneSpelling := typ.Kind == tabledef.Int || typ.Kind == tabledef.UUID
		if hasOneSpelling && !typ.CanFormat(l.Engine, value) {
			return nil, false
		}
	}
	return values, values != nil
}

// layoutChange relates a table's layout to an earlier or later one. The definitions do not show which is earlier: a
// trim copies them, and a drop marks only the layout that is current at the time.
type layoutChange struct {
	from, to rowLayout
}

// hasMoved reports whether the layouts use different streams, so that no record of a resync relates them.
func (c layoutChange) hasMoved() bool { return c.from.StreamKey() != c.to.StreamKey() }

// otherKey returns a row's stream key in c.to, unless its key's values in c.from do not determine it.
func (c layoutChange) otherKey(values []string) (key string, known bool) {
	var others []string
	for _, column := range c.to.keyColumns {
		i := slices.IndexFunc(c.from.keyColumns, func(own tabledef.Column) bool { return c.isSameColumn(&own, &column) })
		if i < 0 {
			return "", false
		}
		own, other := &c.from.keyColumns[i].Type, &column.Type
		sameSpelling := own.Equal(other) || own.Kind == tabledef.Int && other.Kind == tabledef.Int
		if !sameSpelling && !other.CanFormat(c.to.Engine, values[i]) {
			return "", false
		}
		others = append(others, values[i])
	}
	return tabledef.JoinKey(c.to.KeyPrefix, others), len(others) > 0 || len(values) == 0
}

// isSameColumn reports whether a column of c.from is a column of c.to, possibly under another name.
func (c layoutChange) isSameColumn(own, other *tabledef.Column) bool {
	if c.from.SourceID != 0 && c.from.SourceID == c.to.SourceID && own.Number != 0 && other.Number != 0 {
		return own.Number == other.Number
	}
	return own.Name == other.Name || c.from.StreamKey() == c.to.StreamKey() && own.ID == other.ID
}

// layoutChangesOf finds the other layouts of a topic's tables.
func layoutChangesOf(topic string, tables []*tabledef.Table) (all []layoutChange) {
	var layouts []rowLayout
	var identities []string
	for _, t := range tables {
		for ; t != nil; t = t.Previous {
			layout := layoutOf(t)
			layouts = append(layouts, layout)
			identities = append(identities, layout.identity())
		}
	}
	found := map[[2]string]bool{}
	for i, from := range layouts {
		if from.Topic != topic {
			continue
		}
		for j, to := range layouts {
			pair := [2]string{identities[i], identities[j]}
			if pair[0] != pair[1] && isSameTable(from.Table, to.Table) && !found[pair] {
				found[pair] = true
				all = append(all, layoutChange{from, to})
			}
		}
	}
	return all
}

// isSameTable reports whether two definitions appear to describe one table. Without the database's ID of a renamed table,
// it compares the columns.
func isSameTable(a, b *tabledef.Table) bool {
	if a.Name == b.Name && a.Schema == b.Schema && (a.Source == b.Source || a.Topic == b.Topic) {
		return true
	}
	if a.Source != b.Source || a.SourceID != b.SourceID {
		return false
	}
	sameName := func(a, b tabledef.Column) bool { return a.Name == b.Name }
	return a.SourceID != 0 || (a.Dropped || b.Dropped) && slices.EqualFunc(a.Columns, b.Columns, sameName)
}
