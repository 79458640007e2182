package sqlsink

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// Kinds maps column names to the kind of their values. Columns with only null values are omitted, unless they copy a
// captured column.
type Kinds map[string]filter.Kind

// Names returns the sorted column names.
func (k Kinds) Names() []string { return slices.Sorted(maps.Keys(k)) }

// Kinds returns the value kinds of the plan's key columns and of the columns that wanted selects.
func (b *Batch) Kinds(p *Plan, wanted func(column string) bool) Kinds {
	k := Kinds{}
	for i, name := range b.Columns {
		if !wanted(name) {
			continue
		}
		for _, t := range b.Touches {
			if i < len(t.Values) {
				k.add(name, t.Values[i].Kind)
			}
		}
		if _, copied := b.Origin(name); copied && k[name] == filter.None {
			k[name] = filter.Text
		}
	}
	for i, c := range p.Keys {
		for _, t := range b.Touches {
			k.add(c.Name, t.Key[i].Kind)
		}
	}
	return k
}

// add widens a column's kind so that it can also hold values of the given kind.
func (k Kinds) add(name string, kind filter.Kind) {
	before := k[name]
	switch {
	case kind <= filter.Null, before == kind:
	case before == filter.None:
		k[name] = kind
	case before == filter.JSON || kind == filter.JSON:
		k[name] = filter.JSON
	default:
		k[name] = filter.Text
	}
}

// HasNull reports whether the batch has an explicit null for a column that wanted selects.
func (b *Batch) HasNull(wanted func(column string) bool) bool {
	for i, name := range b.Columns {
		null := func(t Touch) bool { return i < len(t.Values) && t.Values[i].Kind == filter.Null }
		if wanted(name) && slices.ContainsFunc(b.Touches, null) {
			return true
		}
	}
	return false
}
