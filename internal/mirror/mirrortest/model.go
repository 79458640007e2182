package mirrortest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// model is a source table that changes at random and emits the events that a source would.
type model struct {
	*rand.Rand
	def  *tabledef.Table
	rows [][]string
	// streams holds, for each stream that currently stands for a row, the deletion that would end it.
	streams map[string]Event
	// stale is set while a snapshot is pending.
	stale bool
}

var (
	modelTypes = []tabledef.Type{Integer, Bigint, Text, Varchar, Numeric, Date, Bytea, JSON}
	modelNames = []string{"a", "b", "c", "d", "e", "f"}
	samples    = map[tabledef.Kind][]string{
		tabledef.Int:     {"0", "1", "2", "3", "7", "-7", "2147483647"},
		tabledef.Text:    {`"a"`, `"A"`, `"a "`, `""`, `"7"`, `"007"`, `"é\\\n\"'"`, `"x/y"`},
		tabledef.Decimal: {"0.25", "7.01", "-1.75", "99999999.99", "2.55"},
		tabledef.Date:    {`"2026-01-31"`, `"1999-12-31"`, `"2000-02-29"`, `"1000-01-01"`},
		tabledef.Bytes:   {`"\\x"`, `"\\x00"`, `"\\x00ff"`, `"\\x37"`},
		tabledef.JSON:    {JSONNull, `"null"`, "7", `{"a":[1,null]}`},
	}
)

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func canBeKey(t tabledef.Type) bool {
	return t.Kind != tabledef.JSON && t.Kind != tabledef.Bytes && t.Native != "text"
}

func (m *model) isKey(i int) bool { return slices.Contains(m.def.Key, m.def.Columns[i].Name) }

func (m *model) value(i int) string {
	if c := m.def.Columns[i]; c.NotNull || m.IntN(4) > 0 {
		return pick(m.Rand, samples[c.Type.Kind])
	}
	return "null"
}

func (m *model) newRow() []string {
	row := make([]string, len(m.def.Columns))
	for i := range row {
		row[i] = m.value(i)
	}
	return row
}

func (m *model) stream(row []string) string { return Deleted(m.def, row...).Stream }

// find returns the index of the row that has the key of row, or -1. Without a key, it finds none.
func (m *model) find(row []string) int {
	return slices.IndexFunc(m.rows, func(other []string) bool { return len(m.def.Key) > 0 && m.stream(other) == m.stream(row) })
}

// emit returns a row event, and tracks its stream.
func (m *model) emit(typ string, before, after []string) Event {
	e := Change(m.def, typ, before, after)
	if delete(m.streams, e.Stream); after != nil && len(m.def.Key) > 0 {
		m.streams[e.Stream] = Deleted(m.def, m.rows[m.find(after)]...)
	}
	return e
}

// write performs a random statement.
func (m *model) write() (events []Event) {
	row, keyed := m.newRow(), len(m.def.Key) > 0
	if n := m.IntN(20); len(m.rows) == 0 || n < 9 {
		if m.find(row) >= 0 {
			return nil
		}
		m.rows = append(m.rows, row)
		return []Event{m.emit("RowInserted", nil, row)}
	} else if n == 9 {
		m.rows = nil
		return append(m.sweep(), Truncated(m.def))
	}
	i := m.IntN(len(m.rows))
	old := m.rows[i]
	switch other := m.find(row); {
	case m.IntN(3) == 0:
		m.rows = slices.Delete(m.rows, i, i+1)
		return []Event{m.emit("RowDeleted", old, nil)}
	case !keyed:
		m.rows[i] = row
		return []Event{m.emit("RowUpdated", old, row)}
	case other < 0 && m.IntN(2) == 0:
		m.rows[i] = row
		return []Event{m.emit("RowDeleted", old, nil), m.emit("RowInserted", nil, row)}
	}
	sent := slices.Clone(row)
	for c := range row {
		if m.isKey(c) {
			row[c], sent[c] = old[c], old[c]
		} else if m.IntN(3) == 0 {
			row[c], sent[c] = old[c], Unchanged
		}
	}
	m.rows[i] = row
	return []Event{m.emit("RowUpdated", nil, sent)}
}

// sweep returns the deletions for the streams that no row has, with their keys as they once were.
func (m *model) sweep() (events []Event) {
	for _, stream := range slices.Sorted(maps.Keys(m.streams)) {
		if e := m.streams[stream]; !slices.ContainsFunc(m.rows, func(row []string) bool { return m.stream(row) == stream }) {
			events = append(events, m.deletion(e))
			delete(m.streams, stream)
		}
	}
	return events
}

// deletion adapts a tracked deletion to the current names of its key columns, as far as they are still in the key.
func (m *model) deletion(e Event) Event {
	former := *e.Table
	former.Columns, former.Key = slices.Clone(former.Columns), nil
	for i, c := range former.Columns {
		former.Columns[i].Name = fmt.Sprint("former", i)
		if now := slices.IndexFunc(m.def.Columns, func(now tabledef.Column) bool { return now.ID == c.ID }); now >= 0 {
			former.Columns[i].Name = m.def.Columns[now].Name
		}
		if slices.Contains(e.Table.Key, c.Name) {
			former.Key = append(former.Key, former.Columns[i].Name)
		}
	}
	renamed := Deleted(&former, e.row...)
	renamed.Table = m.def
	return renamed
}

// snapshot returns the commits of a snapshot.
func (m *model) snapshot() [][]Event {
	m.stale = false
	var events []Event
	if len(m.def.Key) == 0 {
		events = append(events, Truncated(m.def))
	}
	for _, row := range m.rows {
		events = append(events, m.emit("RowRead", nil, row))
	}
	return append(slices.Collect(slices.Chunk(events, 3)), m.sweep())
}

// alter performs a random migration, and returns the new definition.
func (m *model) alter() Event {
	old, oldRows := m.def, m.rows
	m.def = Next(old, func(t *tabledef.Table) {
		for range 1 + m.IntN(2) {
			m.alterOnce(t)
		}
	})
	m.rows = nil
	for _, was := range oldRows {
		row := m.newRow()
		for i, c := range m.def.Columns {
			j := slices.IndexFunc(old.Columns, func(o tabledef.Column) bool { return o.ID == c.ID })
			switch {
			case j < 0 && !c.NotNull:
				row[i] = "null"
			case j >= 0 && old.Columns[j].Type.Kind == c.Type.Kind && (was[j] != "null" || !c.NotNull):
				row[i] = was[j]
			default:
				m.stale = true
			}
		}
		if m.find(row) < 0 {
			m.rows = append(m.rows, row)
		}
	}
	m.stale = m.stale || len(m.rows) != len(oldRows)
	return Defined(m.def)
}

func (m *model) alterOnce(t *tabledef.Table) {
	i, name := m.IntN(len(t.Columns)), pick(m.Rand, modelNames)
	c, key := &t.Columns[i], slices.Index(t.Key, t.Columns[i].Name)
	switch typ := pick(m.Rand, modelTypes); m.IntN(7) {
	case 0, 1:
		if t.Index(name) < 0 {
			t.Columns = append(t.Columns, tabledef.Column{Name: name, Type: typ, NotNull: m.IntN(3) == 0})
		}
	case 2:
		if key < 0 && len(t.Columns) > 1 {
			t.Columns = slices.Delete(t.Columns, i, i+1)
		}
	case 3: // a rename, or a swap if the name is taken
		swap := map[string]string{c.Name: name, name: c.Name}
		for j := range t.Columns {
			t.Columns[j].Name = cmp.Or(swap[t.Columns[j].Name], t.Columns[j].Name)
		}
		for j := range t.Key {
			t.Key[j] = cmp.Or(swap[t.Key[j]], t.Key[j])
		}
		m.stale = true
	case 4:
		if key < 0 || canBeKey(typ) {
			c.Type, m.stale = typ, true
		}
	case 5:
		c.NotNull = !c.NotNull
	case 6:
		t.Key, m.stale = nil, true
		for _, c := range t.Columns {
			if canBeKey(c.Type) && len(t.Key) < 2 && m.IntN(2) == 0 {
				t.Key = append(t.Key, c.Name)
			}
		}
	}
}

// recreate drops the table and creates it again, and returns both definitions.
func (m *model) recreate() (dropped, created Event) {
	gone := Next(m.def, func(t *tabledef.Table) { t.Dropped = true })
	m.def = Next(gone, func(t *tabledef.Table) {
		t.Dropped, t.Key = false, []string{"a"}
		t.Columns = []tabledef.Column{Column("a", Integer), Column(pick(m.Rand, modelNames[1:]), pick(m.Rand, modelTypes))}
	})
	m.rows, m.stale = nil, true
	return Defined(gone), Defined(m.def)
}
