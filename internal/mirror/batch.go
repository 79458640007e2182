package mirror

import (
	"context"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// batch holds the row events of one target transaction, by table.
type batch struct{ tables []*tableBatch }

// tableBatch holds the events of one table, and after merge their net effect.
type tableBatch struct {
	*mirrored
	events []rowEvent
	// replayFromStart is set if Applied is to be ignored.
	replayFromStart bool
	effect
}

// effect is the result of merging a table's events.
type effect struct {
	// layout is that of the rows below. It is nil until the events have been merged.
	*layout
	// clear is set if all existing rows must be deleted first.
	clear bool
	// changes is used for a table with a key, and updates is set if it stems from an update.
	changes []*change
	updates bool
	// added, removed and last are used for a table without a key. last is the position of its last event.
	added, removed []tabledef.Row
	last           position
	// origins holds, for each row of added, the index in removed of the stored row that it replaces, or -1.
	origins []int

	obstacles obstacles
}

type rowEvent struct {
	*subscription.Event
	def *tabledef.Table
}

func (e rowEvent) is(typ string) bool { return string(e.View.Type) == typ }

// plan applies the definitions that the events refer to, and groups the row events by table.
func (l *lane[C]) plan(ctx context.Context, events []subscription.Event) (*batch, error) {
	for _, dropped := range []bool{true, false} { // a dropped table can free a name
		for i := 0; i < len(events) && string(events[i].View.Type) == tabledef.EventType; i++ {
			if e := &events[i]; e.Table != nil && e.Table.Dropped == dropped {
				if _, err := l.define(ctx, e.Table, e); err != nil {
					return nil, err
				}
			}
		}
	}
	b, byDef := &batch{}, map[*tabledef.Table]*tableBatch{}
	for i := range events {
		e := &events[i]
		def, err := definitionOf(e)
		if err != nil {
			return nil, err
		}
		if def == nil || def.Dropped && !e.Removes() {
			continue
		}
		t, ok := byDef[def]
		if !ok {
			m, err := l.define(ctx, def, e)
			if err != nil {
				return nil, err
			}
			t = b.tableFor(m, def, e)
			byDef[def] = t
		}
		if t != nil {
			t.events = append(t.events, rowEvent{e, def})
		}
	}
	return b, nil
}

// definitionOf returns the definition of the table whose rows an event changes, or nil if it changes none.
func definitionOf(e *subscription.Event) (*tabledef.Table, error) {
	switch string(e.View.Type) {
	case tabledef.RowRead, tabledef.RowInserted, tabledef.RowUpdated, tabledef.RowDeleted, tabledef.TableTruncated:
		if e.Table == nil {
			return nil, rejectedFailure("", "", "event %d of topic %s has no table definition, because an older release or "+
				"another producer wrote it; restart the subscription from the end, then run `gesta sources resync`",
				e.View.Offset, e.View.Topic)
		}
		return e.Table, nil
	}
	if e.Removes() {
		return e.Table, nil
	}
	return nil, nil
}

// tableFor returns the part of the batch for the events under def, of which e is the first. It returns nil if they no
// longer apply to the table.
func (b *batch) tableFor(m *mirrored, def *tabledef.Table, e *subscription.Event) *tableBatch {
	if m == nil || m.Definition.Dropped && !(def.Dropped && e.Removes()) || // erasure also applies to a kept table
		m.obsolete(def, e) {
		return nil
	}
	if i := slices.IndexFunc(b.tables, func(t *tableBatch) bool { return t.mirrored == m }); i >= 0 {
		return b.tables[i]
	}
	b.tables = append(b.tables, &tableBatch{mirrored: m})
	return b.tables[len(b.tables)-1]
}

// prepare keeps the batch's tables from being altered, and merges their events under the layouts that they have now.
func (l *lane[C]) prepare(ctx context.Context, c C, b *batch) error {
	if len(b.tables) == 0 {
		return nil
	}
	names := make([]Name, len(b.tables))
	for i, t := range b.tables {
		names[i] = t.Name
	}
	versions, err := l.dialect.Pin(ctx, c, names)
	if err != nil {
		return err
	}
	for i, t := range b.tables {
		if l.unfinished[t.mirrored] = true; t.version != versions[i] {
			t.cached, t.nullRows, t.version = nil, nil, versions[i]
		}
		if err := l.describe(ctx, c, t.mirrored); err != nil {
			return err
		}
		if err := l.resetIfEmpty(ctx, c, t); err != nil {
			return err
		}
		if err := t.merge(); err != nil {
			return err
		}
	}
	return nil
}

func (t *tableBatch) uncheckedReplay() bool {
	return len(t.Definition.Key) == 0 && !t.replayChecked && !t.Applied.before(positionOf(t.events[0].Event))
}

var errFound = errors.New("found a row")

// resetIfEmpty lets a table without a key receive its events again if it has been emptied.
func (l *lane[C]) resetIfEmpty(ctx context.Context, c C, t *tableBatch) error {
	if !t.uncheckedReplay() {
		return nil
	}
	t.replayChecked = true
	y := t.cached
	q := y.query([]Field{{Column: y.table.Columns[0]}}, nil)
	err := l.dialect.Read(ctx, c, q, func(int, tabledef.Row) error { return errFound })
	if errors.Is(err, errFound) {
		return nil
	}
	t.replayFromStart = err == nil
	return err
}
