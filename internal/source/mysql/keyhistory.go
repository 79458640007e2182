package mysql

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// keyHistory describes the rows of a table in the log that a snapshot under its current key cannot replace.
type keyHistory struct {
	// FormerKeys lists the table's earlier keys, each as entries of tableState.Columns.
	FormerKeys [][]string `json:"former_keys"`
	// Unkeyed reports that the log may have rows from a time when the table had no key.
	Unkeyed bool `json:"unkeyed"`
}

// add records the given keys, except those that have the form of current or of a recorded one.
func (h *keyHistory) add(current []string, keys ...[]string) {
	for _, key := range keys {
		same := func(other []string) bool { return sameKeyForm(key, other) }
		if len(key) > 0 && !same(current) && !slices.ContainsFunc(h.FormerKeys, same) {
			h.FormerKeys = append(slices.Clip(h.FormerKeys), key)
		}
	}
}

// sameKeyForm reports whether two keys give their streams names of the same form.
func sameKeyForm(a, b []string) bool {
	columns := func(key []string) []cdc.Column { return keyRelation(&cdc.Relation{}, key).Columns }
	return slices.EqualFunc(columns(a), columns(b), func(x, y cdc.Column) bool { return x.Type == y.Type })
}

// definedKey returns the key of a definition as entries of tableState.Columns.
func definedKey(def *tabledef.Table) (key []string) {
	for _, c := range def.Columns {
		if typ, _, _ := strings.Cut(c.Type.Native, " "); slices.Contains(def.Key, c.Name) {
			key = append(key, typ+"  "+c.Name)
		}
	}
	return key
}

// inheritKeys records in a table's new state which keys its rows in the log have. The previous state does not show that
// if it was ahead of the stream, or if the table is new and replaces a dropped one. It returns why the table needs a
// snapshot, or "". The caller holds merger.mu.
func (s *schemaTracker) inheritKeys(name string, now *tableState) (reason string) {
	latest := s.latest(name)
	if latest == nil {
		return ""
	}
	dropped, current, key := s.checkpoint.DroppedKeys[name], now.keyColumns(), definedKey(latest)
	now.Unkeyed = now.Unkeyed || dropped.Unkeyed || len(key) == 0
	now.add(current, dropped.FormerKeys...)
	if now.add(current, key); !sameKeyForm(key, current) {
		return "has rows with a different key"
	}
	return ""
}

// retainKeys keeps the part of a dropped table's key history that its last definition does not show, for a later table
// with the same name. A completed snapshot leaves no such part. The caller holds merger.mu.
func (s *schemaTracker) retainKeys(name string, o *outcome) {
	m, latest := s.checkpoint.Tables[name], s.latest(name)
	if !m.NeedsSnapshot || latest == nil {
		return
	}
	key := definedKey(latest)
	h := keyHistory{Unkeyed: m.Unkeyed && len(key) > 0}
	h.add(key, m.FormerKeys...)
	if h.add(key, m.keyColumns()); !h.Unkeyed && len(h.FormerKeys) == 0 {
		return
	}
	if s.checkpoint.DroppedKeys == nil {
		s.checkpoint.DroppedKeys = map[string]keyHistory{}
	}
	s.checkpoint.DroppedKeys[name] = h
	o.set("dropped_keys", name, h)
}
