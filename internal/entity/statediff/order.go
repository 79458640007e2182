package statediff

import (
	"fmt"
	"slices"
)

// equalInAnyOrder reports whether two values are equal if their arrays are treated as multisets.
func (s Strictness) equalInAnyOrder(a, b any) bool {
	n := numbering{strictness: s, ids: map[any]int{}}
	return n.id(a) == n.id(b)
}

// numbering assigns the same ID to values that differ only in order. A collection is identified by the sorted IDs of
// its parts, so each value is visited once, however deeply it is nested.
type numbering struct {
	strictness Strictness
	ids        map[any]int
}

type (
	arrayKey  string
	objectKey string
	memberKey struct {
		name  string
		value int
	}
)

func (n numbering) id(value any) int {
	var parts []int
	switch v := n.strictness.normalize(value).(type) {
	case []any:
		for _, element := range v {
			parts = append(parts, n.id(element))
		}
		slices.Sort(parts)
		return n.intern(arrayKey(fmt.Sprint(parts)))
	case map[string]any:
		for name, member := range v {
			parts = append(parts, n.intern(memberKey{name, n.id(member)}))
		}
		slices.Sort(parts)
		return n.intern(objectKey(fmt.Sprint(parts)))
	default:
		return n.intern(v)
	}
}

func (n numbering) intern(key any) int {
	id, known := n.ids[key]
	if !known {
		id = len(n.ids)
		n.ids[key] = id
	}
	return id
}
