package sqlsink

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// Kinds are those of the values that columns got, by their names. What got nothing but null is not there.
type Kinds map[string]filter.Kind

// Names are sorted.
func (k Kinds) Names() []string { return slices.Sorted(maps.Keys(k)) }

// Kinds looks at the values of the plan's keys and of the columns that are wanted.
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
	}
	for i, c := range p.Keys {
		for _, t := range b.Touches {
			k.add(c.Name, t.Key[i].Kind)
		}
	}
	return k
}

// add finds a kind that holds both.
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
