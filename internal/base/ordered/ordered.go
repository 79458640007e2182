// Package ordered provides a sorted map with string keys that can be copied in constant time.
//
// A Map is a value. Set and Delete take logarithmic time and never affect a copy, because they replace the nodes on one
// path of a tree and share all others. A state machine can therefore publish a new immutable state for each change
// without cloning it, and Diff finds the differences between two states without visiting what they share.
//
// The tree is a treap whose priorities are hashes of the keys, so its shape depends only on the set of keys. The hash
// is seeded for each process, which prevents an unbalanced tree from chosen keys, and affects no result.
package ordered

import (
	"encoding/json"
	"hash/maphash"
	"iter"
	"maps"
	"strings"
)

// Map is a sorted map. The zero value is empty. Its JSON form is that of a map[string]V.
type Map[V any] struct {
	root *node[V]
	len  int
}

// Set is a sorted set of strings.
type Set = Map[struct{}]

// node is an immutable subtree. Its entry has a higher priority than all entries below it.
type node[V any] struct {
	*entry[V]
	left, right *node[V]
}

// entry is separate from node so that copying a path copies no values.
type entry[V any] struct {
	key      string
	priority uint64
	value    V
}

var seed = maphash.MakeSeed()

// above reports whether e belongs closer to the root than other.
func (e *entry[V]) above(other *entry[V]) bool {
	return e.priority > other.priority || e.priority == other.priority && e.key < other.key
}

// Len returns the number of entries.
func (m Map[V]) Len() int { return m.len }

// IsZero reports whether the map is empty.
func (m Map[V]) IsZero() bool { return m.root == nil }

// Get returns the value of a key, and whether it exists.
func (m Map[V]) Get(key string) (value V, ok bool) {
	for n := m.root; n != nil; {
		switch order := strings.Compare(key, n.key); {
		case order < 0:
			n = n.left
		case order > 0:
			n = n.right
		default:
			return n.value, true
		}
	}
	return value, false
}

// At returns the value of a key, or the zero value if it does not exist.
func (m Map[V]) At(key string) V {
	value, _ := m.Get(key)
	return value
}

// AtBytes is like At, but needs no allocation to convert the key.
func (m Map[V]) AtBytes(key []byte) (value V) {
	for n := m.root; n != nil; {
		switch {
		case string(key) == n.key:
			return n.value
		case string(key) < n.key:
			n = n.left
		default:
			n = n.right
		}
	}
	return value
}

// Has reports whether a key exists.
func (m Map[V]) Has(key string) bool {
	_, ok := m.Get(key)
	return ok
}

// Set adds or replaces an entry.
func (m *Map[V]) Set(key string, value V) {
	if !m.Has(key) {
		m.len++
	}
	m.root = m.root.with(&entry[V]{key, maphash.String(seed, key), value})
}

// Delete removes an entry, if it exists.
func (m *Map[V]) Delete(key string) {
	if m.Has(key) {
		m.root, m.len = m.root.without(key), m.len-1
	}
}

// with returns the tree with e added, or replacing the entry with the same key.
func (n *node[V]) with(e *entry[V]) *node[V] {
	switch {
	case n == nil || e.above(n.entry):
		left, right := n.split(e.key)
		return &node[V]{e, left, right}
	case e.key < n.key:
		return &node[V]{n.entry, n.left.with(e), n.right}
	case e.key > n.key:
		return &node[V]{n.entry, n.left, n.right.with(e)}
	}
	return &node[V]{e, n.left, n.right}
}

// without returns the tree without a key that it contains.
func (n *node[V]) without(key string) *node[V] {
	switch {
	case key < n.key:
		return &node[V]{n.entry, n.left.without(key), n.right}
	case key > n.key:
		return &node[V]{n.entry, n.left, n.right.without(key)}
	}
	return join(n.left, n.right)
}

// split returns the entries before and after a key that the tree does not contain.
func (n *node[V]) split(key string) (before, after *node[V]) {
	if n == nil {
		return nil, nil
	}
	if key < n.key {
		before, after = n.left.split(key)
		return before, &node[V]{n.entry, after, n.right}
	}
	before, after = n.right.split(key)
	return &node[V]{n.entry, n.left, before}, after
}

// join is the inverse of split.
func join[V any](before, after *node[V]) *node[V] {
	switch {
	case before == nil:
		return after
	case after == nil:
		return before
	case before.above(after.entry):
		return &node[V]{before.entry, before.left, join(before.right, after)}
	}
	return &node[V]{after.entry, join(before, after.left), after.right}
}

// All returns the entries in key order. Changes to the map do not affect the iteration.
func (m Map[V]) All() iter.Seq2[string, V] { return m.Range("", "") }

// Range is like All, but returns only the keys that have the prefix and do not sort before from.
func (m Map[V]) Range(prefix, from string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		m.root.walk(max(prefix, from), func(e *entry[V]) bool { return strings.HasPrefix(e.key, prefix) && yield(e.key, e.value) })
	}
}

// walk visits the entries from a key on, in order, until visit returns false.
func (n *node[V]) walk(from string, visit func(*entry[V]) bool) bool {
	return n == nil || (n.key < from || n.left.walk(from, visit) && visit(n.entry)) && n.right.walk(from, visit)
}

// Keys returns the sorted keys.
func (m Map[V]) Keys() (keys []string) {
	for key := range m.All() {
		keys = append(keys, key)
	}
	return keys
}

// Diff reports the entries that were set or deleted between two versions of a map. It calls changed with -1 for each
// entry of was that now lacks, and with 1 for each entry of now that was lacks. A replaced entry is reported as both,
// in that order. changed must not modify the value. The cost depends on the number of changes.
func Diff[V any](was, now Map[V], changed func(key string, value *V, sign int)) {
	diff(was.root, now.root, changed)
}

func diff[V any](was, now *node[V], changed func(string, *V, int)) {
	switch {
	case was == now:
	case now == nil || was != nil && was.above(now.entry): // now would have this key at its root
		changed(was.key, &was.value, -1)
		before, after := now.split(was.key)
		diff(was.left, before, changed)
		diff(was.right, after, changed)
	case was == nil || now.above(was.entry):
		changed(now.key, &now.value, 1)
		before, after := was.split(now.key)
		diff(before, now.left, changed)
		diff(after, now.right, changed)
	default:
		if was.entry != now.entry {
			changed(was.key, &was.value, -1)
			changed(now.key, &now.value, 1)
		}
		diff(was.left, now.left, changed)
		diff(was.right, now.right, changed)
	}
}

// MarshalJSON encodes the map as an object.
func (m Map[V]) MarshalJSON() ([]byte, error) { return json.Marshal(maps.Collect(m.All())) }

// UnmarshalJSON replaces the map with the members of an object.
func (m *Map[V]) UnmarshalJSON(text []byte) error {
	var plain map[string]V
	if err := json.Unmarshal(text, &plain); err != nil {
		return err
	}
	*m = Map[V]{}
	for key, value := range plain {
		m.Set(key, value)
	}
	return nil
}
