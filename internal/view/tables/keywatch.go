package tables

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/notice"
)

// A live query that reads one key is not woken by the commits that write other keys, so the cost of a commit does not
// grow with the number of such queries. All of them are woken by whatever may affect any key: a write that does not
// list its keys, a new catalog, other warnings, or a probe. Each then checks whether it must run again.

// KeyWatch counts the commits that write a key while live queries read it. The set's lock guards its fields.
type KeyWatch struct {
	key     string
	queries int
	writes  map[string]uint64 // by the stored name of the view
	written chan struct{}     // closed and replaced when writes changes, or queries becomes 0
}

// keyWatches has the watches of all keys. The set's lock guards its fields.
type keyWatches struct {
	byKey map[string]*KeyWatch
	// general is closed and replaced after a change that may affect any key.
	general chan struct{}
	// catalog and probes are what notifyKeyWatches has last seen.
	catalog *Catalog
	probes  uint64
}

// watchedTable is what the watches need to know about a table.
type watchedTable struct {
	// keyed counts those of Table.changes that have affected only the keys that they list.
	keyed uint64
	// valueKinds is the last result of Table.valueKinds.
	valueKinds [4]int
	// The remaining fields are what notifyKeyWatches has last seen.
	changes, unkeyed uint64
	warnings         []notice.Notice
}

// WatchKey returns the watch of a key. The caller must pass it to UnwatchKey.
func (s *Set) WatchKey(key string) (w *KeyWatch) {
	s.Update(func() {
		byKey := s.watches.byKey
		if byKey[key] == nil {
			byKey[key] = &KeyWatch{key: key, writes: map[string]uint64{}, written: make(chan struct{})}
		}
		w = byKey[key]
		w.queries++
		s.notifyKeyWatches() // it sees nothing while there are no watches
	})
	return w
}

// UnwatchKey undoes WatchKey.
func (s *Set) UnwatchKey(w *KeyWatch) {
	s.Update(func() {
		w.queries--
		if w.queries == 0 {
			delete(s.watches.byKey, w.key)
			wakeAll(&w.written)
		}
	})
}

// record notes the keys of a committed update. The caller holds the write lock.
func (ws *keyWatches) record(u *Update) {
	t := u.Table
	previous := t.watched.valueKinds
	t.watched.valueKinds = t.valueKinds()
	// Once any key has stored the text "120" in total, `where key = 'a' and total > 100` gets a warning. Such a commit
	// therefore counts for all keys.
	if len(u.Only) == 0 || t.watched.valueKinds != previous {
		return
	}
	t.watched.keyed++
	for i := range u.Only {
		if w := ws.byKey[u.Only[i].Key]; w != nil {
			w.writes[t.Def.Name]++
			wakeAll(&w.written)
		}
	}
}

// valueKinds changes when a column without a type receives a new kind of value, which affects comparisons in all rows.
func (t *Table) valueKinds() [4]int {
	withInt64, withText := t.Plan.Int64Columns()
	notations := 0
	for _, held := range t.textNotations() {
		notations += int(held) // the sum grows with each new one
	}
	return [4]int{len(t.textColumns()), len(withInt64), len(withText), notations}
}

// notifyKeyWatches wakes all live queries by key if more than single keys has changed since the last call. The caller
// holds the write lock.
func (s *Set) notifyKeyWatches() {
	ws := &s.watches
	if len(ws.byKey) == 0 {
		return
	}
	isGeneral := ws.catalog != s.Catalog() || ws.probes != s.o.Probes()
	ws.catalog, ws.probes = s.Catalog(), s.o.Probes()
	for _, t := range s.all {
		seen := &t.watched
		if !t.Def.Serving || (!isGeneral && seen.changes == t.changes) {
			continue
		}
		warnings := s.o.Warnings(t)
		unkeyed := t.changes - seen.keyed
		isGeneral = isGeneral || unkeyed != seen.unkeyed || !slices.Equal(warnings, seen.warnings)
		seen.changes, seen.unkeyed, seen.warnings = t.changes, unkeyed, warnings
	}
	if isGeneral {
		wakeAll(&ws.general)
	}
}

// CountChanges counts the transactions that may have changed the rows of some tables or, unless key is nil, the rows of
// that key. The caller holds the read lock.
func CountChanges(some []*Table, key *KeyWatch) (changes uint64) {
	for _, t := range some {
		if key == nil {
			changes += t.changes
		} else {
			changes += t.changes - t.watched.keyed + key.writes[t.Def.Name]
		}
	}
	return changes
}

// IsUnwatched reports whether the watch has stopped counting. The caller holds the read lock.
func (w *KeyWatch) IsUnwatched() bool { return w.queries == 0 }

// KeySignals returns channels that are closed by the next write of a key, and by the next change that may affect any key.
func (s *Set) KeySignals(w *KeyWatch) (written, general <-chan struct{}) {
	s.Inspect(func() { written, general = w.written, s.watches.general })
	return written, general
}
