package postgres

import (
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// idleWAL is the amount of WAL without captured changes after which the checkpoint is written and confirmed anyway.
const idleWAL = 16 << 20

// emitFunc receives a batch and the position that may be confirmed once the batch is committed.
type emitFunc func(b source.Batch, upTo LSN) error

// txnAssembler assembles pgoutput messages into batches: one per transaction, or several if it is too large. It skips
// changes that the checkpoint already covers. It performs no I/O itself, so it can be tested with recorded streams.
type txnAssembler struct {
	decoder
	translator
	bounds cdc.Bounds
	emit   emitFunc
	// describe adds catalog information to a Relation message.
	describe func(rel *Relation, modifiers []int32) error
	// onPartition receives the Relation message of a table's partition, even if the change that follows is skipped.
	onPartition func(table uint32, leaf *Relation, at LSN)
	// filter selects tables and columns; see selection.filter.
	filter func(*Relation, changePos) (selected *Relation, lost string, err error)
	// prepare completes a change before it is translated; see pipeline.prepare.
	prepare func(*Change, changePos) (skip bool, lost string, err error)
	// truncated generates the deletions for the rows that a TRUNCATE removes. pending holds the transaction's events
	// that are not in the log yet.
	truncated func(rel *Relation, pending []source.Event, add func(*Change) error) error
	// onMessage handles a logical decoding message, such as a watermark.
	onMessage func(prefix, text []byte) error

	at      LSN   // all transactions before this position have been captured
	written LSN   // position of the last batch
	part    *part // progress within the next transaction, if it is split

	open     bool // a transaction is in progress
	covered  bool // the current transaction is already in the log
	commit   LSN
	pos      changePos
	changes  uint64
	events   []source.Event
	splitter cdc.Splitter
	message  message
	// described is the table of the latest Relation message, if no change has followed it.
	described uint32
	lost      patch // checkpoint updates for the selected tables that need a new snapshot because of this transaction
}

// handle processes one pgoutput message.
func (t *txnAssembler) handle(b []byte) error {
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
		t.described = m.relation.ID
		if t.describe != nil {
			return t.describe(m.relation, m.modifiers)
		}
	case msgInsert, msgUpdate, msgDelete:
		return t.change(&m.change)
	case msgText:
		if t.onMessage != nil && !t.covered {
			return t.onMessage(m.prefix, m.text)
		}
	case msgTruncate:
		for _, rel := range m.tables {
			if err := t.change(&Change{Op: opTruncate, Relation: rel}); err != nil {
				return err
			}
		}
	}
	return nil
}

// begin starts a transaction and determines whether the checkpoint already covers it.
func (t *txnAssembler) begin(m *message) error {
	t.open, t.commit, t.changes = true, m.commit, 0
	t.pos = changePos{lsn: m.commit, time: m.time, xid: m.xid, resumed: t.inParts()}
	// t.at is the end of a record, and m.commit is the start of the commit record. The commit record therefore starts
	// before t.at exactly if it also ends at or before it. Its end is not known until the Commit message.
	t.covered = m.commit < t.at
	if t.part != nil && !t.covered && m.commit > t.part.Commit {
		return &source.GapError{Message: "the rest of the transaction at " + t.part.Commit.String() + " is missing", Resyncable: true}
	}
	return nil
}

// inParts reports whether part of the current transaction is already in the log.
func (t *txnAssembler) inParts() bool { return t.part != nil && t.part.Commit == t.commit }

// change adds the events for one change. A transaction's changes always arrive in the same order, so their index serves
// as a position; their LSNs cannot.
func (t *txnAssembler) change(c *Change) error {
	t.changes++
	// The first change to a partition follows a Relation message for the root and then one for the partition.
	if t.pos.leaf, t.described = t.described, 0; t.pos.leaf == c.Relation.ID || c.Op == opTruncate {
		t.pos.leaf = 0
	}
	if t.pos.leaf != 0 && t.onPartition != nil {
		t.onPartition(c.Relation.ID, t.relations[t.pos.leaf], t.pos.lsn)
	}
	if t.covered || t.inParts() && t.changes <= t.part.Changes {
		return nil
	}
	if t.filter != nil { // skipped changes are counted too, so that stored positions stay valid
		selected, lost, err := t.filter(c.Relation, t.pos)
		if t.markLost(lost); selected == nil || err != nil {
			return err
		}
		c.Relation = selected
	}
	if t.prepare != nil {
		skip, lost, err := t.prepare(c, t.pos)
		if t.markLost(lost); skip || err != nil {
			return err
		}
	}
	if c.Op == opTruncate && t.truncated != nil {
		if err := t.truncated(c.Relation, t.events, t.add); err != nil {
			return err
		}
	}
	return t.add(c)
}

// markLost requests a new snapshot of the named table, if any, with the transaction's next batch.
func (t *txnAssembler) markLost(name string) {
	if name == "" || t.lost[name] != nil {
		return
	}
	if t.lost == nil {
		t.lost = patch{}
	}
	t.lost[name] = patch{"published": interrupted}
}

// add appends the events for a change and starts a new part of the transaction if necessary.
func (t *txnAssembler) add(c *Change) error {
	before := len(t.events)
	t.events = t.Append(t.events, c, &t.pos)
	if t.splitter.Split(t.events, before, t.bounds) {
		return t.split(before)
	}
	return nil
}

// split emits the first count events of a split transaction, which cover the changes before the current one.
func (t *txnAssembler) split(count int) error {
	next := &part{Commit: t.commit, Changes: t.changes - 1, Number: 1}
	if t.inParts() {
		next.Number += t.part.Number
	}
	t.part = next
	events, rest := t.events[:count:count], t.events[count:]
	t.events = append(make([]source.Event, 0, len(t.events)), rest...)
	cdc.MarkPart(events, t.commit.String(), next.Number, false)
	return t.emit(source.Batch{Events: events, Patch: t.withLost(patch{"at": t.at, "part": next})}, t.at)
}

// finish handles a Commit message. It emits the transaction's remaining events with the new position.
func (t *txnAssembler) finish(m *message) error {
	t.open = false
	if t.covered {
		return nil
	}
	t.at = m.end
	events := t.events
	t.events = nil
	switch {
	case t.inParts():
		cdc.MarkPart(events, t.commit.String(), t.part.Number+1, true)
		t.part, t.written = nil, t.at
		return t.emit(source.Batch{Events: events, Patch: t.withLost(patch{"at": t.at, "part": nil}), ForceCheckpoint: len(events) == 0}, t.at)
	case t.lost != nil:
		t.written = t.at
		return t.emit(source.Batch{Events: events, Patch: t.withLost(patch{"at": t.at}), ForceCheckpoint: true}, t.at)
	case len(events) == 0:
		return t.flushIfIdle()
	}
	t.written = t.at
	return t.emit(source.Batch{Events: events, Patch: positionPatch(t.at)}, t.at)
}

// withLost encodes the checkpoint update p. It adds, and then clears, the entries of t.lost, which make the next feed
// take a new snapshot of those tables.
func (t *txnAssembler) withLost(p patch) []byte {
	if t.lost != nil {
		p["tables"], t.lost = t.lost, nil
	}
	return p.Bytes()
}

// idle reports that the server has no more changes up to end. It is ignored within a transaction.
func (t *txnAssembler) idle(end LSN, replyRequested bool) error {
	if t.open {
		return nil
	}
	t.at = max(t.at, end)
	if replyRequested {
		return t.flush()
	}
	return t.flushIfIdle()
}

// flushIfIdle writes the checkpoint after idleWAL bytes without events. Otherwise, the server would retain its WAL
// indefinitely.
func (t *txnAssembler) flushIfIdle() error {
	if t.at < t.written+idleWAL {
		return nil
	}
	return t.flush()
}

// flush emits a batch that only writes the current position to the checkpoint.
func (t *txnAssembler) flush() error {
	t.written = t.at
	return t.emit(source.Batch{Patch: positionPatch(t.at), ForceCheckpoint: true}, t.at)
}

// changePos is the position of a change in the replication stream.
type changePos struct {
	lsn  LSN
	time time.Time
	xid  uint32 // transaction ID
	leaf uint32 // OID of the row's partition if the stream has just announced it, otherwise 0
	// resumed is set if an earlier feed has written the first parts of the transaction.
	resumed bool
}

func (p *changePos) String() string  { return p.lsn.String() }
func (p *changePos) Time() time.Time { return p.time }
