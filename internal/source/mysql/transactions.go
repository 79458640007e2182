package mysql

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"
	"uuid"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// idleBytes and idleTime limit how much binlog and time may pass without captured changes before the checkpoint is
	// written anyway. A stale checkpoint would eventually refer to purged transactions.
	idleBytes, idleTime = 16 << 20, time.Minute
)

// txnAssembler assembles binlog events into batches: one per transaction, or several if it is too large. It skips
// transactions that the checkpoint already covers. It performs no I/O itself, so it can be tested with recorded
// binlogs.
type txnAssembler struct {
	cdc.Translator
	bounds cdc.Bounds
	emit   func(source.Batch) error
	// onBegin is called before each transaction that is not in the log yet, and can block. onEmitted is called after it
	// has been emitted.
	onBegin   func() error
	onEmitted func(gtid, time.Time) error
	// flagExcluded marks the excluded columns of a table; see feed.flagExcluded.
	flagExcluded func(name string, of *cdc.Relation) (*cdc.Relation, *lineage, error)
	// complete fetches the values that the binlog omitted from a row.
	complete func(*cdc.Change, omitted, *changePos) error
	// truncated generates the deletions for the rows that a TRUNCATE removes. pending holds the transaction's events
	// that are not in the log yet.
	truncated func(of *cdc.Relation, pending []source.Event, add func(*cdc.Change) error) error
	// onStatement returns the effect of a statement on the captured tables.
	onStatement func(g gtid, schema, text string) (*outcome, error)
	// onStale schedules a snapshot of a table with changes that the stream cannot deliver, for the given reason.
	onStale func(name, reason string) (*outcome, error)
	// onXACommit receives the notes of an XA transaction when it commits.
	onXACommit func([]note, gtid)
	// onPrepared receives the current set of unresolved XA transactions.
	onPrepared func(map[string]preparedTxn)
	// draining reports whether a Drain call is waiting. If so, drained receives the checkpoint's position.
	draining func() bool
	drained  func(gtids)
	// onUnseenXA is called on the commit of an XA transaction that was prepared before the source started.
	onUnseenXA func(name string) patch
	// onRollback is called when rows that were already translated are rolled back.
	onRollback func()
	// skipsGaps reports whether an operator has accepted the gaps in the current transaction.
	skipsGaps func() bool

	at           gtids // transactions that have been captured
	newest       *commitStamp
	part         *part // progress within a transaction that is split
	preparedTxns map[string]preparedTxn
	xa           xaStates
	// replaying holds the MariaDB domains in which the stream has not reached at yet.
	replaying map[string]bool

	open             bool
	standalone       bool // the next statement is a transaction of its own
	replayed         bool // the current transaction is in at
	covered          bool // the current transaction is already in the log
	pos              changePos
	previousInDomain string // MariaDB only: the domain's position before the current transaction
	rows             uint64
	miscounted       bool // another read of the current transaction may count its rows differently
	events           []source.Event
	splitter         cdc.Splitter
	tables           []*tabledef.Table // definitions that precede the events
	saved            []savepoint
	statements       map[loggedStatement]bool // statements of an unresolved XA transaction
	stale            map[string]string        // reasons by table, for the calls of markStale in this transaction
	changes          patch                    // checkpoint changes other than the position

	dirty   map[string]bool // source IDs that have advanced since the checkpoint was written
	size    uint64          // binlog bytes read since then
	written time.Time
	// unwritten reports that the latest batch has no events and is not due, so that only a later batch writes it.
	unwritten bool
}

// omitted describes the values that the binlog left out of a row.
type omitted struct {
	some bool
	// changed lists the columns that were modified but sent only as a JSON diff.
	changed []int
}

// handle processes one binlog event.
func (t *txnAssembler) handle(h *replication.EventHeader, e replication.Event) error {
	t.size += uint64(h.EventSize)
	switch e := e.(type) {
	case *replication.GTIDEvent:
		return t.beginMySQL(h, e)
	case *replication.GtidTaggedLogEvent:
		return t.beginMySQL(h, &e.GTIDEvent)
	case *replication.MariadbGTIDEvent:
		return t.beginMariaDB(h, e)
	case *replication.QueryEvent:
		return t.statement(string(e.Schema), string(e.Query))
	case *replication.XIDEvent:
		return t.finish()
	case *replication.HeartbeatEvent:
		return t.idle()
	case *replication.GenericEvent:
		if h.EventType == replication.XA_PREPARE_LOG_EVENT {
			return t.prepared(len(e.Data) > 0 && e.Data[0] == 1)
		}
	}
	return nil
}

// beginMySQL starts the transaction that a MySQL GTID event announces.
func (t *txnAssembler) beginMySQL(h *replication.EventHeader, e *replication.GTIDEvent) error {
	if h.EventType == replication.ANONYMOUS_GTID_EVENT {
		return stop("the binlog contains transactions without GTIDs; set gtid_mode to ON")
	}
	if len(e.SID) != 16 || e.GNO < 1 {
		return errMalformed(errors.New("invalid GTID"))
	}
	sourceID := uuid.UUID(e.SID).String()
	if tag := e.Tag.String(); tag != "" {
		sourceID += ":" + tag
	}
	at := time.Unix(int64(h.Timestamp), 0)
	if e.OriginalCommitTimestamp != 0 {
		at = time.UnixMicro(int64(e.OriginalCommitTimestamp))
	}
	return t.begin(gtid{sourceID: sourceID, number: uint64(e.GNO)}, at, true)
}

const preparedXA = 0x40 // MariaDB's GTID event flag for a prepared XA transaction

// beginMariaDB starts the transaction that a MariaDB GTID event announces.
func (t *txnAssembler) beginMariaDB(h *replication.EventHeader, e *replication.MariadbGTIDEvent) error {
	g := gtid{sourceID: domainOf(e.GTID.DomainID), server: e.GTID.ServerID, number: e.GTID.SequenceNumber}
	err := t.begin(g, time.Unix(int64(h.Timestamp), 0), e.IsStandalone())
	if e.Flags&preparedXA != 0 {
		t.xa.begin(t)
	}
	return err
}

// begin starts transaction g, which committed at the given time, and determines whether the checkpoint already covers
// it. standalone means that the next statement completes it, unless that is BEGIN.
func (t *txnAssembler) begin(g gtid, at time.Time, standalone bool) error {
	t.open, t.standalone, t.rows, t.saved, t.changes = true, standalone, 0, nil, nil
	t.pos, t.previousInDomain = changePos{gtid: g, time: at, seen: g}, ""
	if t.at.mariadb && len(t.at.bySource[g.sourceID].spans) > 0 {
		t.previousInDomain = string(t.at.bySource[g.sourceID].append(nil))
	}
	t.events, t.tables, t.stale, t.miscounted = nil, nil, nil, false
	if t.passesPosition(g) && !t.skipsGaps() {
		return errMissingTransaction(t.at.last(g.sourceID))
	}
	t.replayed = t.captured(g)
	if t.covered = t.replayed; !t.covered {
		return t.onBegin()
	}
	name := g.String()
	if t.newest != nil && t.newest.GTID == name && t.newest.Time != at.UnixMicro() {
		return gap("transaction %s has commit time %s on the server, but was captured with commit time %s: the server was "+
			"reset or restored from a backup", name, at.UTC().Format(time.RFC3339Nano), time.UnixMicro(t.newest.Time).UTC().Format(time.RFC3339Nano))
	}
	for _, h := range t.preparedTxns {
		if h.GTID == name && !h.Emitted { // reread the rows of a prepared XA transaction, for when it commits
			t.covered, t.previousInDomain = false, h.Previous
			return t.onBegin()
		}
	}
	return nil
}

// restart prepares for a stream that starts after known, which can be earlier than the captured position.
func (t *txnAssembler) restart(known gtids) {
	t.replaying = map[string]bool{}
	for domain := range t.at.bySource {
		if t.at.mariadb && known.last(domain) != t.at.last(domain) {
			t.replaying[domain] = true
		}
	}
}

// passesPosition reports whether a MariaDB stream has reached g without the last captured transaction of its domain. The
// server checks only the earlier position at which the stream started.
func (t *txnAssembler) passesPosition(g gtid) bool {
	if !t.replaying[g.sourceID] {
		return false
	}
	last := t.at.last(g.sourceID)
	return g.server == last.server && g.number > last.number
}

// captured reports whether g, the next transaction of the stream, is in at. MariaDB's sequence numbers can repeat, so
// the order of the binlog decides there.
func (t *txnAssembler) captured(g gtid) bool {
	if !t.at.mariadb {
		return t.at.has(g)
	}
	if !t.replaying[g.sourceID] {
		return false
	}
	last := t.at.last(g.sourceID)
	if g.server != last.server || g.number < last.number {
		return true
	}
	delete(t.replaying, g.sourceID)
	return g == last
}

// inParts reports whether part of the current transaction is already in the log.
func (t *txnAssembler) inParts() bool { return t.part != nil && t.part.GTID == t.pos.gtid.String() }

// inexact reports whether rows of the current transaction may be skipped or repeated.
func (t *txnAssembler) inexact() bool { return t.inParts() && (t.part.Inexact || t.miscounted) }

// checkPosition precedes the rows of a captured table. It marks the table as stale if they may be skipped or repeated.
func (t *txnAssembler) checkPosition(name string) error {
	if t.inParts() && t.rows < t.part.Rows && slices.Contains(t.part.Added, name) {
		t.miscounted = true
	}
	if !t.inexact() {
		return nil
	}
	return t.markStale(name, staleSelection)
}

// partNumber returns how many parts of the current transaction have been emitted.
func (t *txnAssembler) partNumber() int {
	if t.inParts() {
		return t.part.Number
	}
	return 0
}

// merge adds entries to a section of the checkpoint update that is written with the current transaction.
func (t *txnAssembler) merge(section string, entries patch) {
	if pending, ok := t.changes[section].(patch); ok {
		maps.Copy(pending, entries)
	} else {
		t.set(section, entries)
	}
}

// change adds the events for one row. Rows always arrive in the same order, so their index serves as a position.
func (t *txnAssembler) change(c *cdc.Change, lacks omitted) error {
	t.rows++
	if t.covered || t.inParts() && t.rows <= t.part.Rows {
		return nil
	}
	if lacks.some {
		if err := t.complete(c, lacks, &t.pos); err != nil {
			return err
		}
	}
	return t.add(c)
}

// add appends the events for a change and splits the transaction if it exceeds the commit limits.
func (t *txnAssembler) add(c *cdc.Change) error {
	before := len(t.events)
	t.events = t.Append(t.events, c, &t.pos)
	switch {
	case !t.splitter.Split(t.events, before, t.bounds):
		return nil
	case t.pos.notes != nil:
		return t.xa.tooLarge(t)
	}
	return t.split(before)
}

// split emits the first count buffered events as one part of a transaction that is too large for a single commit. They
// must cover exactly the rows before the current one, because the checkpoint records that row count.
func (t *txnAssembler) split(count int) error {
	next := &part{GTID: t.pos.gtid.String(), Rows: t.rows - 1, Number: t.partNumber() + 1}
	next.Inexact = t.inexact() || t.miscounted
	t.part = next
	events, rest, tables := t.events[:count:count], t.events[count:], t.tables
	t.events, t.tables = append(make([]source.Event, 0, count), rest...), nil
	cdc.MarkPart(events, next.GTID, next.Number, false)
	return t.emit(source.Batch{Events: events, Tables: tables, Patch: patch{"part": next}.Bytes()})
}

// finish emits the remaining events of the current transaction.
func (t *txnAssembler) finish() error {
	t.open = false
	if t.covered {
		return nil
	}
	t.markCaptured()
	split := t.inParts()
	if split {
		cdc.MarkPart(t.events, t.part.GTID, t.part.Number+1, true)
		t.set("part", nil)
		t.part = nil
	}
	events, tables := t.events, t.tables
	due := t.changes["tables"] != nil || t.changes["lineages"] != nil || len(tables) > 0 || split
	t.events, t.tables = nil, nil
	last := t.pos.gtid
	if t.at.mariadb { // a replayed transaction must not move the position back
		last = t.at.last(last.sourceID)
	}
	if len(events) == 0 && t.changes == nil && !due {
		if err := t.onEmitted(last, t.pos.time); err != nil {
			return err
		}
		return t.idle()
	}
	if err := t.emit(source.Batch{Events: events, Tables: tables, Patch: t.checkpointPatch(), ForceCheckpoint: due}); err != nil {
		return err
	}
	t.unwritten = len(events) == 0 && !due
	if err := t.onEmitted(last, t.pos.time); err != nil || !t.draining() {
		return err
	}
	return t.idle() // a busy server sends no heartbeats
}

// markCaptured adds the current transaction to the captured set.
func (t *txnAssembler) markCaptured() {
	g := t.pos.gtid
	if t.replayed {
		return // an XA transaction whose rows were read again
	}
	t.at.add(g)
	t.newest = &commitStamp{GTID: g.String(), Time: t.pos.time.UnixMicro(), Previous: t.previousInDomain}
	t.dirty[g.sourceID] = true
}

// pendingChanges returns the checkpoint changes, other than the position, to write with the current transaction.
func (t *txnAssembler) pendingChanges() patch {
	if t.changes == nil {
		t.changes = patch{}
	}
	return t.changes
}

// set replaces a section of the checkpoint update that is written with the current transaction.
func (t *txnAssembler) set(name string, value any) { t.pendingChanges()[name] = value }

// checkpointPatch returns the pending checkpoint update and resets it.
func (t *txnAssembler) checkpointPatch() json.RawMessage {
	t.size, t.written = 0, time.Now()
	at := patch{}
	for sourceID := range t.dirty {
		if len(t.dirty) == 1 && t.changes == nil {
			clear(t.dirty)
			return appendPositionPatch(make([]byte, 0, 256), t.at, sourceID, t.newest)
		}
		at[sourceID] = string(t.at.bySource[sourceID].append(nil))
	}
	clear(t.dirty)
	all := patch{"at": at, "newest": t.newest}
	maps.Copy(all, t.changes)
	t.changes = nil
	return all.Bytes()
}

// idle writes the checkpoint periodically, or immediately while draining, even though there are no events.
func (t *txnAssembler) idle() error {
	draining, behind := t.draining(), len(t.dirty) > 0 || t.unwritten
	if t.open || !draining && (!behind || t.size < idleBytes && time.Since(t.written) < idleTime) {
		return nil
	}
	if behind {
		t.unwritten = false
		if err := t.emit(source.Batch{Patch: t.checkpointPatch(), ForceCheckpoint: true}); err != nil {
			return err
		}
	}
	if draining {
		t.drained(t.at.clone())
	}
	return nil
}

// errRewind ends a binlog stream so that a new one starts immediately from an earlier position.
var errRewind = errors.New("restarting the binlog stream from an earlier position")
