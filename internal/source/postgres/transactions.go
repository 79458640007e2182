package postgres

import (
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// idleWAL is how much WAL without any event for us may pass before the cursor is written, and so confirmed.
const idleWAL = 16 << 20

// give takes a batch and the place that may be confirmed once the log has it.
type give func(b source.Batch, upTo LSN) error

// transactions puts the messages of a stream together: a transaction is one batch, or several where it is too large for
// one. What the cursor covers is left out. It does nothing else, so that it can be tried with recorded streams.
type transactions struct {
	decoder
	translator
	bounds cdc.Bounds
	give   give
	// describe completes what the stream says of a table.
	describe func(*Relation) error
	// filter selects tables and columns; see selection.filter.
	filter func(*Relation, place) (selected *Relation, lost string, err error)
	// complete finds large values that the stream left out and the log lacks.
	complete func(*Change, place) error
	// emptied adds the deletions of rows that a TRUNCATE takes away; pending are the transaction's events that the log lacks.
	emptied func(of *Relation, pending []source.Event, add func(*Change) error) error
	// marked takes a message that stands between two transactions.
	marked func(prefix, text []byte) error

	at      LSN   // nothing is missing before it
	written LSN   // the place of the last batch
	part    *part // what the log has of the transaction behind it, where that comes in parts

	open    bool // a transaction is under way
	covered bool // the log has it
	commit  LSN
	place   place
	changes uint64
	events  []source.Event
	bytes   int
	message message
	lost    patch // marks the selected tables of which the transaction's changes were skipped
}

// take handles one message of pgoutput.
func (t *transactions) take(b []byte) error {
	m := &t.message
	if err := t.decode(b, m); err != nil {
		return err
	}
	switch m.kind {
	case msgBegin:
		return t.begin(m)
	case msgCommit:
		return t.finish(m)
	case msgRelation:
		if t.describe != nil {
			return t.describe(m.relation)
		}
	case msgInsert, msgUpdate, msgDelete:
		return t.change(&m.change)
	case msgText:
		if t.marked != nil && !t.covered {
			return t.marked(m.prefix, m.text)
		}
	case msgTruncate:
		for _, of := range m.tables {
			if err := t.change(&Change{Op: opTruncate, Relation: of}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *transactions) begin(m *message) error {
	t.open, t.commit, t.changes = true, m.commit, 0
	t.place = place{lsn: m.commit, time: m.time, xid: m.xid}
	// The place is the end of a record, and this the beginning of the commit's. So that record lies before the place exactly
	// when its end, which comes only with the commit, does not lie beyond.
	t.covered = m.commit < t.at
	if t.part != nil && !t.covered && m.commit > t.part.Commit {
		return &source.Gap{Words: "the rest of the transaction at " + t.part.Commit.String() + " is missing", Rereadable: true}
	}
	return nil
}

// inParts reports whether the log has a part of the transaction under way.
func (t *transactions) inParts() bool { return t.part != nil && t.part.Commit == t.commit }

// change adds the events of one change. The changes of a transaction always come in the same order, so their number is a
// place; their own places in the log are none.
func (t *transactions) change(c *Change) error {
	t.changes++
	if t.covered || t.inParts() && t.changes <= t.part.Changes {
		return nil
	}
	if t.filter != nil { // skipped changes are counted too, so that stored positions stay valid
		selected, lost, err := t.filter(c.Relation, t.place)
		if lost != "" && t.lost[lost] == nil {
			if t.lost == nil {
				t.lost = patch{}
			}
			t.lost[lost] = patch{"published": interrupted}
		}
		if selected == nil || err != nil {
			return err
		}
		c.Relation = selected
	}
	if t.complete != nil {
		if err := t.complete(c, t.place); err != nil {
			return err
		}
	}
	if c.Op == opTruncate && t.emptied != nil {
		if err := t.emptied(c.Relation, t.events, t.add); err != nil {
			return err
		}
	}
	return t.add(c)
}

// add makes the events of what the change under way does.
func (t *transactions) add(c *Change) error {
	before := len(t.events)
	t.events = t.Append(t.events, c, &t.place)
	size := 0
	for i := before; i < len(t.events); i++ {
		size += cdc.SizeOf(&t.events[i])
	}
	if before > 0 && (len(t.events) > t.bounds.Events || t.bytes+size > t.bounds.Bytes) {
		if err := t.cut(before); err != nil {
			return err
		}
	}
	t.bytes += size
	return nil
}

// cut gives the first events of a transaction that is too large for one commit, up to the change before the last.
func (t *transactions) cut(count int) error {
	next := &part{Commit: t.commit, Changes: t.changes - 1, Number: 1}
	if t.inParts() {
		next.Number += t.part.Number
	}
	t.part = next
	events, rest := t.events[:count:count], t.events[count:]
	t.events, t.bytes = append(make([]source.Event, 0, count), rest...), 0
	cdc.MarkPart(events, t.commit.String(), next.Number, false)
	return t.give(source.Batch{Events: events, Moved: t.withLost(patch{"at": t.at, "part": next})}, t.at)
}

func (t *transactions) finish(m *message) error {
	t.open = false
	if t.covered {
		return nil
	}
	t.at = m.end
	events := t.events
	t.events, t.bytes = nil, 0
	switch {
	case t.inParts():
		cdc.MarkPart(events, t.commit.String(), t.part.Number+1, true)
		t.part, t.written = nil, t.at
		return t.give(source.Batch{Events: events, Moved: t.withLost(patch{"at": t.at, "part": nil}), Due: len(events) == 0}, t.at)
	case t.lost != nil:
		t.written = t.at
		return t.give(source.Batch{Events: events, Moved: t.withLost(patch{"at": t.at}), Due: true}, t.at)
	case len(events) == 0:
		return t.passed()
	}
	t.written = t.at
	return t.give(source.Batch{Events: events, Moved: moved(t.at)}, t.at)
}

// withLost encodes a checkpoint update together with the pending marks of tables that lost changes.
func (t *transactions) withLost(p patch) []byte {
	if t.lost != nil {
		p["tables"], t.lost = t.lost, nil
	}
	return p.Bytes()
}

// idle is a place up to which the server has nothing more for us. Within a transaction it means nothing.
func (t *transactions) idle(end LSN, asked bool) error {
	if t.open {
		return nil
	}
	t.at = max(t.at, end)
	if asked {
		return t.move()
	}
	return t.passed()
}

// passed writes the cursor once in a while although nothing came for it: otherwise the server would keep its log for ever.
func (t *transactions) passed() error {
	if t.at < t.written+idleWAL {
		return nil
	}
	return t.move()
}

func (t *transactions) move() error {
	t.written = t.at
	return t.give(source.Batch{Moved: moved(t.at), Due: true}, t.at)
}
