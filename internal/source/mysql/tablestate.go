package mysql

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableState records a table's definition as of its snapshot. It is part of the checkpoint.
type tableState struct {
	// Columns holds one string per column: its type, character set and name, separated by spaces.
	Columns []string `json:"columns"`
	// Nullable lists the columns that allow NULL.
	Nullable []string `json:"nullable"`
	// Dropped lists, in lower case, the names that columns have lost by a drop or a rename. Events and their copies
	// still have values under these names.
	Dropped []string `json:"dropped"`
	// Key lists the key columns.
	Key []string `json:"key"`
	keyHistory
	// Legacy marks a table without a key that an earlier release has captured. It is not read until a resync, because
	// an upgrade must not send its rows to the subscriptions again.
	Legacy bool `json:"legacy"`
	// Types describes the columns at the stream's position, whereas the other fields can be ahead of it.
	Types declaredTypes `json:"types"`
	// Cascade identifies the foreign keys whose cascading changes are missing from the binlog, if there are any.
	Cascade string `json:"cascade"`
	// Target is the target topic and key prefix. Excluded lists the excluded columns.
	Target   string   `json:"to"`
	Excluded []string `json:"excluded"`
	// NeedsSnapshot is set until the table's snapshot is complete.
	NeedsSnapshot bool `json:"unread"`
	// RepeatSnapshot requests another snapshot after the current one, whose earlier rows may be out of date.
	RepeatSnapshot bool `json:"again"`
	// Rescheduled is set if a pending snapshot has been requested again, because the stream has omitted changes.
	// It matters only during the first snapshot, so nothing clears it.
	Rescheduled bool `json:"rescheduled,omitempty"`
	// Explained reports that the stream has shown why the pending snapshot may delete most rows.
	Explained bool `json:"explained"`
	// ResumeKey is the key of the last row that the snapshot has read.
	ResumeKey []string `json:"after"`
	// SnapshotAt is when the last snapshot completed, in Unix seconds.
	SnapshotAt int64 `json:"read,omitempty"`
}

// stateOf returns a table's current state, including its target and excluded columns.
func (cn *Connector) stateOf(t *table, cascades *cascadeGraph) *tableState {
	m := &tableState{Key: t.key, Types: t.types, Cascade: cascades.describe(t.tableName)}
	m.Unkeyed = len(t.key) == 0
	for _, c := range t.columns {
		m.Columns = append(m.Columns, columnEntry(&c))
		if c.nullable {
			m.Nullable = append(m.Nullable, c.name)
		}
	}
	if cn.routing != nil {
		rows, rel := cn.rows, &cdc.Relation{Schema: t.schema, Table: t.name}
		m.Target = cdc.TopicOf(cn.routing, rel) + "/" + rows.KeyPrefix(cn.routing, rel)
		for _, c := range t.columns {
			if rows.Excludes(rel, c.name) {
				m.Excluded = append(m.Excluded, c.name)
			}
		}
	}
	return m
}

// columnEntry returns a column's entry in tableState.Columns.
func columnEntry(c *catalogColumn) string {
	return strings.ReplaceAll(c.typ, " ", "_") + " " + c.charset + " " + c.name
}

// hasKeyOf reports whether a table has the state's key columns, and their values have the same text form. Otherwise, a
// snapshot cannot continue after a key that it has read.
func (s *tableState) hasKeyOf(t *table) bool {
	now := &tableState{Key: t.key}
	for i := range t.columns {
		now.Columns = append(now.Columns, columnEntry(&t.columns[i]))
	}
	columns := func(m *tableState) []cdc.Column { return keyRelation(&cdc.Relation{}, m.keyColumns()).Columns }
	was := columns(s)
	return slices.Equal(t.key, s.Key) && !slices.ContainsFunc(columns(now), func(c cdc.Column) bool {
		return slices.ContainsFunc(was, func(old cdc.Column) bool { return old.Name == c.Name && old.Type != c.Type })
	})
}

// inherit copies the history of a table from its previous state. dropped lists the names that a statement has removed,
// which the catalog may already show again.
func (s *tableState) inherit(was *tableState, dropped []string) {
	names := s.columnNames()
	gone := slices.DeleteFunc(was.columnNames(), func(name string) bool { return slices.Contains(names, name) })
	s.Dropped = slices.Concat(was.Dropped, dropped, gone)
	slices.Sort(s.Dropped)
	s.Dropped, s.SnapshotAt = slices.Compact(s.Dropped), was.SnapshotAt
	s.FormerKeys, s.Explained, s.Legacy = was.FormerKeys, was.Explained, was.Legacy && len(s.Key) == 0
	s.Unkeyed = s.Unkeyed || was.Unkeyed || len(was.Key) == 0 && len(was.Columns) > 0
	if key := was.keyColumns(); len(key) > 0 && !slices.Equal(key, s.keyColumns()) {
		same := func(other []string) bool { return slices.Equal(key, other) }
		s.FormerKeys = append(slices.DeleteFunc(slices.Clone(was.FormerKeys), same), key)
	}
}

// keyColumns returns the entries of Columns that form the key.
func (s *tableState) keyColumns() []string {
	return slices.DeleteFunc(slices.Clone(s.Columns), func(entry string) bool {
		return !slices.Contains(s.Key, strings.SplitN(entry, " ", 3)[2])
	})
}

// columnNames returns the names of the columns in lower case.
func (s *tableState) columnNames() (names []string) {
	for _, text := range s.Columns {
		names = append(names, strings.ToLower(strings.SplitN(text, " ", 3)[2]))
	}
	return names
}

// changed returns why a table needs a new snapshot, or "".
func (s *tableState) changed(now *tableState, t *table) string {
	switch {
	case !slices.Equal(s.Key, now.Key):
		return "has a different key"
	case s.Cascade != now.Cascade: // the stream was checked for cascades with the wrong foreign keys
		return "has different cascading foreign keys"
	case s.Target != "" && s.Target != now.Target:
		return "has a different target topic or key prefix"
	case slices.ContainsFunc(s.Excluded, func(name string) bool { return !slices.Contains(now.Excluded, name) }):
		return "has a column that is no longer excluded"
	}
	was, dropped := map[string][]string{}, len(s.Columns)
	for _, text := range s.Columns {
		parts := strings.SplitN(text, " ", 3)
		was[parts[2]] = parts
	}
	for _, c := range t.columns {
		if was[c.name] != nil {
			dropped--
		}
	}
	for i, c := range t.columns {
		switch before, now := was[c.name], strings.SplitN(now.Columns[i], " ", 3); {
		case before == nil && (c.backfilled || dropped > 0 || slices.Contains(s.Dropped, strings.ToLower(c.name))):
			// if another column is gone, this one may be its new name
			return "has a new column " + c.name + " that may contain values"
		case before != nil && (before[1] != now[1] || before[0] != now[0] && !widened(before[0], now[0])):
			return "has a modified column " + c.name
		case !c.nullable && slices.Contains(s.Nullable, c.name):
			return "has a column " + c.name + " that no longer allows NULL"
		}
	}
	return ""
}

// widened reports whether a type change only increases the maximum length.
func widened(was, now string) bool {
	var from, to int
	for _, typ := range []string{"varchar(%d)", "varbinary(%d)"} {
		if _, err := fmt.Sscanf(was, typ, &from); err != nil {
			continue
		}
		_, err := fmt.Sscanf(now, typ, &to)
		return err == nil && to >= from
	}
	return false
}

// same reports whether the stored state already matches the current one.
func (s *tableState) same(now *tableState) bool {
	return s.Target == now.Target && s.Cascade == now.Cascade && slices.Equal(s.Columns, now.Columns) && slices.Equal(s.Key, now.Key) &&
		slices.Equal(s.Excluded, now.Excluded) && slices.Equal(s.Nullable, now.Nullable) && slices.Equal(s.Dropped, now.Dropped) &&
		s.Unkeyed == now.Unkeyed && s.Types != nil && slices.Equal(s.Types, now.Types)
}

// declaredTypes returns s.Types. If a release has written the state, it derives them from the stored columns and from
// current, the catalog's types.
func (s *tableState) declaredTypes(current declaredTypes) declaredTypes {
	if s.Types != nil {
		return s.Types
	}
	types := current.byColumn()
	for _, entry := range s.Columns {
		parts := strings.SplitN(entry, " ", 3)
		if parts[0] != "longtext" {
			types[strings.ToLower(parts[2])] = declaredAs(parts[0])
		}
	}
	return newDeclaredTypes(types)
}

// trackedTable holds the information about a captured table that is not in the checkpoint.
type trackedTable struct {
	tableName        // as the server spells it
	rows      uint64 // estimated row count
	// version changes whenever the stream shows that the table's definition may have changed. It is never reused.
	version uint64
	// described is the table as the catalog showed it at describedAt, for this version. The next snapshot consumes it.
	described   *table
	describedAt time.Time
	attempt     uint64        // the value of feed.attempts when its latest snapshot started, or 0
	checked     *cdc.Relation // the latest layout that passed checkStreamedColumns
	busy        bool          // it has no key, and the attempts to take its snapshot have failed so far

	ambiguousKey []string // see table.ambiguousKey
}

// setState replaces a table's state, which restarts a running snapshot. The caller holds merger.mu.
func (f *feed) setState(name string, m *tableState) {
	if f.checkpoint.Tables[name] = m; m.NeedsSnapshot && !f.connector.outbox {
		f.state.UpdateTable(name, func(p *source.TableProgress) { *p = source.TableProgress{Table: name, Total: f.tracked[name].rows} })
	}
}
