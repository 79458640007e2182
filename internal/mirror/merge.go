package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// change is the net effect of a batch on one row of a table with a key.
type change struct {
	// values starts with the key. A deletion leaves the rest in place for moveValues.
	values tabledef.Row
	// origin is the key of the stored row that has the unchanged values, or nil if there is none.
	origin tabledef.Row
	// deleted is set if the stored row must be deleted, and exists if the row exists after the batch. moved is set if
	// origin is the key of another row.
	deleted, exists, moved bool
	// missing is set if no stored row has the unchanged values.
	missing bool
}

// mergeEarly merges the tables whose layouts are likely to be known, while the database is busy.
func (b *batch) mergeEarly() {
	for _, t := range b.tables {
		if t.cached != nil && !t.uncheckedReplay() && t.merge() != nil {
			t.effect = effect{} // prepare reports the error
		}
	}
}

// merge computes the net effect of the events under the table's cached layout, unless that has been done.
func (t *tableBatch) merge() error {
	if t.layout == t.cached {
		return nil
	}
	t.effect = effect{layout: t.cached}
	return newMerger(t).run()
}

// merger holds the state for merging the events of one table.
type merger struct {
	*tableBatch
	binding *binding
	// byKey indexes changes. It is nil while their identities ascend, as in most snapshots, and highest is the last
	// one.
	byKey   map[string]*change
	highest []byte
	// byValues indexes the first indexed elements of added.
	byValues map[string][]int
	indexed  int

	// The following fields are memory for reuse.
	identity []byte
	cells    tabledef.Row
	spare    []change
}

func newMerger(t *tableBatch) *merger {
	if t.keys == 0 {
		return &merger{tableBatch: t, byValues: map[string][]int{}}
	}
	t.changes = make([]*change, 0, len(t.events))
	return &merger{tableBatch: t, spare: make([]change, len(t.events))}
}

func (m *merger) run() error {
	for i := m.start(); i < len(m.events); i++ {
		e := m.events[i]
		if m.binding == nil || m.binding.def != e.def {
			m.binding = newBinding(m.layout, e.def)
		}
		var err error
		switch {
		case e.is(tabledef.TableTruncated):
		case m.keys > 0:
			err = m.mergeKeyed(i)
		case m.clear || m.replayFromStart || e.Late || m.Applied.before(positionOf(e.Event)):
			err = m.mergeKeyless(e)
		}
		if err != nil {
			var column unknownColumn
			errors.As(err, &column)
			return rejectedFailure(m.Name.String(), string(column), "cannot apply event %d of topic %s: %v; skip the event, "+
				"then run `gesta sources resync %s`", e.View.Offset, e.View.Topic, err, e.def.Source)
		}
	}
	if last := positionOf(m.events[len(m.events)-1].Event); m.clear || m.replayFromStart || m.Applied.before(last) {
		m.last = last
	}
	return nil
}

// start finds the last event that empties the table, and returns the index of the first event that still matters. With
// a key, that is the start of its commit, because a commit does not preserve the order between rows.
func (m *merger) start() int {
	for i, e := range slices.Backward(m.events) {
		if m.keys == 0 && (e.is(tabledef.TableTruncated) || e.Removes()) { // all rows are one stream
			m.clear = true
			return i + 1
		}
		if e.is(tabledef.TableTruncated) {
			for m.clear = true; i > 0 && m.events[i-1].Commit == e.Commit; {
				i--
			}
			return i
		}
	}
	return 0
}

func (m *merger) newRow() tabledef.Row {
	n := len(m.fields)
	if len(m.cells) < n {
		m.cells = make(tabledef.Row, n*min(len(m.events), 256))
	}
	row := m.cells[:n:n]
	m.cells = m.cells[n:]
	return row
}

// changeOf returns the change of the row with the given key. It is new unless seen is set.
func (m *merger) changeOf(key tabledef.Row) (c *change, seen bool) {
	m.identity = appendIdentity(m.identity[:0], key)
	if m.byKey == nil && cmp.Or(cmp.Compare(len(m.identity), len(m.highest)), bytes.Compare(m.identity, m.highest)) > 0 {
		m.highest = append(m.highest[:0], m.identity...)
	} else if c = m.index()[string(m.identity)]; c != nil {
		return c, true
	}
	c, m.spare = &m.spare[0], m.spare[1:]
	if c.origin, m.changes = key, append(m.changes, c); m.byKey != nil {
		m.byKey[string(m.identity)] = c
	}
	return c, false
}

// index returns byKey, and builds it on the first call.
func (m *merger) index() map[string]*change {
	if m.byKey == nil {
		m.byKey = make(map[string]*change, len(m.events))
		var identity []byte
		for _, c := range m.changes {
			identity = appendIdentity(identity[:0], c.values[:m.keys])
			m.byKey[string(identity)] = c
		}
	}
	return m.byKey
}

func (m *merger) mergeKeyed(i int) error {
	e, row := m.events[i], m.newRow()
	key := row[:m.keys]
	if e.is(tabledef.RowDeleted) || e.Removes() {
		ok, err := m.deletedKey(e, row)
		if ok {
			c, seen := m.changeOf(key)
			if c.deleted, c.exists = true, false; !seen {
				c.values = key
			}
		}
		return err
	}
	p, err := m.binding.parse(e.View.Event, row)
	switch {
	case err != nil:
		return err
	case !p.hasAfter || slices.ContainsFunc(key, isUnchanged):
		return errMalformed
	case slices.ContainsFunc(key, func(v tabledef.Value) bool { return v == nil }):
		return nil // a lagging source defined the key before its migration; the snapshot has the row
	}
	c, seen := m.changeOf(key)
	if seen && c.exists {
		fillUnchanged(row, c.values)
	} else if seen {
		c.origin, c.moved = nil, false
	}
	c.values, c.exists, m.updates = row, true, m.updates || e.is(tabledef.RowUpdated)
	if e.is(tabledef.RowInserted) && slices.ContainsFunc(row, isUnchanged) {
		return m.moveValues(i, c)
	}
	return nil
}

func fillUnchanged(row, from tabledef.Row) {
	for i, v := range from {
		if isUnchanged(row[i]) {
			row[i] = v
		}
	}
}

// deletedKey stores the key of a deletion in row. It returns false if no row can have that key.
func (m *merger) deletedKey(e rowEvent, row tabledef.Row) (ok bool, err error) {
	key := row[:m.keys]
	if e.Removes() {
		return m.binding.parseStreamKey(string(e.View.Key), row) && m.possibleKey(key), nil
	}
	p, err := m.binding.parse(e.View.Event, row)
	if err != nil {
		return false, err
	}
	members, err := m.binding.readRow(&scanner{data: p.key}, row)
	if errors.Is(err, errMalformed) {
		return false, err
	}
	formerKey := err != nil || members != m.keys || slices.ContainsFunc(key, func(v tabledef.Value) bool { return len(v) == 0 })
	return !formerKey && (!m.FormerKeys || m.possibleKey(key)), nil
}

// moveValues finds the unchanged values of the i-th event, an insertion that stands for a key change. They are in the
// row that the commit deletes. If that is ambiguous, they become NULL. The source omits them only if the row has been
// changed again, so a later event deletes or completes the row.
func (m *merger) moveValues(i int, c *change) error {
	if slices.ContainsFunc(m.binding.blank, isUnchanged) {
		return nil // the event has an older definition
	}
	var deletion rowEvent
	commit, others := m.events[i].Commit, 0
	for _, step := range []int{-1, 1} {
		for j := i + step; j >= 0 && j < len(m.events) && m.events[j].Commit == commit && others < 2; j += step {
			if e := m.events[j]; e.is(tabledef.RowDeleted) {
				deletion, others = e, others+1
			} else if e.is(tabledef.RowInserted) {
				others++
			}
		}
	}
	if others != 1 || deletion.Event == nil {
		return nil
	}
	old := m.newRow()
	if ok, err := m.deletedKey(deletion, old); !ok {
		return err
	}
	c.origin, c.moved = old[:m.keys], true
	if former := m.index()[string(appendIdentity(nil, c.origin))]; former != nil {
		fillUnchanged(c.values, former.values)
		c.origin = former.origin
	}
	return nil
}

var errNoBefore = errors.New("the table has no key, and the event lacks the old row")

// mergeKeyless treats the table as a multiset of rows.
func (m *merger) mergeKeyless(e rowEvent) error {
	after, before, origin := m.newRow(), tabledef.Row(nil), -1
	p, err := m.binding.parse(e.View.Event, after)
	if err != nil {
		return err
	}
	if e.is(tabledef.RowUpdated) || e.is(tabledef.RowDeleted) {
		if before, err = m.oldRow(e, p); before == nil {
			return err
		}
		origin = m.remove(before)
	}
	if e.is(tabledef.RowDeleted) {
		return nil
	}
	if !p.hasAfter {
		return errMalformed
	}
	fillUnchanged(after, before)
	m.added, m.origins = append(m.added, nullUnchanged(after)), append(m.origins, origin)
	return nil
}

// oldRow returns the row that an event changes. It returns nil for a deletion by a key that the table no longer has.
func (m *merger) oldRow(e rowEvent, p payload) (tabledef.Row, error) {
	if _, keyed := (&scanner{data: p.key}).member(true); keyed && e.is(tabledef.RowDeleted) {
		return nil, nil
	}
	if p.before == nil {
		return nil, errNoBefore
	}
	row := m.newRow()
	if members, err := m.binding.readRow(&scanner{data: p.before}, row); err != nil {
		return nil, err
	} else if members == 0 {
		return nil, errNoBefore
	}
	if err := m.binding.resolve(e.View.Event, tabledef.MetadataColumnTextBefore, row); err != nil {
		return nil, err
	}
	return nullUnchanged(row), nil
}

// remove cancels an equal row that the batch has added, or else deletes a stored one. It returns the row's origin.
func (m *merger) remove(row tabledef.Row) (origin int) {
	for ; m.indexed < len(m.added); m.indexed++ {
		values := string(appendIdentity(m.identity[:0], m.added[m.indexed]))
		m.byValues[values] = append(m.byValues[values], m.indexed)
	}
	m.identity = appendIdentity(m.identity[:0], row)
	if equal := m.byValues[string(m.identity)]; len(equal) > 0 {
		m.added[equal[0]], m.byValues[string(m.identity)] = nil, equal[1:]
		return m.origins[equal[0]]
	}
	m.removed = append(m.removed, row)
	return len(m.removed) - 1
}

// nullUnchanged replaces the unchanged values of a row with NULL, in place.
func nullUnchanged(row tabledef.Row) tabledef.Row {
	for i, v := range row {
		if len(v) == 0 {
			row[i] = nil
		}
	}
	return row
}
