package mysql

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

const (
	// idleBytes and idleTime are how much of the binlog may pass without any event for us before the cursor is written. A cursor that stays
	// behind for too long names transactions that the server has forgotten.
	idleBytes, idleTime = 16 << 20, time.Minute
)

// transactions puts the events of a binlog together: a transaction is one batch, or several where it is too large for one. What the cursor
// covers is left out. It knows no connection, so that it can be tried with recorded binlogs.
type transactions struct {
	cdc.Translator
	bounds cdc.Bounds
	give   func(source.Batch) error
	// passed hears of each transaction that was given.
	passed func(gtid, time.Time)
	// flag marks the excluded columns of a table; see feed.flagExcluded.
	flag func(name string, of *cdc.Relation) (*cdc.Relation, *lineage, error)
	// complete finds values that the binlog left out of a row.
	complete func(*cdc.Change, lacks, *place) error
	// emptied adds the deletions of rows that a TRUNCATE takes away; pending are the transaction's events that the log lacks.
	emptied func(of *cdc.Relation, pending []source.Event, add func(*cdc.Change) error) error
	// defined says what a statement means for the captured tables: which are emptied, and what changes in the cursor.
	defined func(schema, text string) (emptied []*cdc.Relation, changes patch, err error)
	// decided hears of rows that an XA transaction has changed, when others see them.
	decided func([]note, gtid)
	// holds hears which XA transactions nobody has decided.
	holds func(map[string]held)
	// hurry reports whether somebody waits for the cursor, and drained hears what it has.
	hurry   func() bool
	drained func(gtids)
	// unseen has the tables read again, since a transaction was committed whose rows came before the source began.
	unseen func(name string) patch
	// undone hears that rows which it knows of were rolled back.
	undone func()

	at     gtids // nothing of them is missing
	newest *stamp
	part   *part // what the log has of a transaction that comes in parts
	held   map[string]held
	xa     xaStates

	open     bool
	standing bool // the next statement is a transaction of its own
	covered  bool // the log has it
	place    place
	behind   string // where MariaDB's domain was before it
	rows     uint64
	events   []source.Event
	bytes    int
	saved    []savepoint
	changes  patch // of the cursor, beside the place

	dirty   map[string]bool // sources that have gone on since the cursor was written
	size    uint64          // of the binlog since then
	written time.Time
}

// lacks says what the binlog has left out of a row.
type lacks struct {
	some bool
	// changed are columns that have another value than before, which came as a difference.
	changed []int
}

// savepoint is how many events a transaction had, and how many parts were given.
type savepoint struct {
	name         string
	events, part int
}

// take handles one event of the binlog.
func (t *transactions) take(h *replication.EventHeader, e replication.Event) error {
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

func (t *transactions) beginMySQL(h *replication.EventHeader, e *replication.GTIDEvent) error {
	if h.EventType == replication.ANONYMOUS_GTID_EVENT {
		return stop("the binlog contains transactions without GTIDs; set gtid_mode to ON")
	}
	if len(e.SID) != 16 || e.GNO < 1 {
		return malformed(errors.New("invalid GTID"))
	}
	sourceConfig := uuidOf(e.SID)
	if tag := e.Tag.String(); tag != "" {
		sourceConfig += ":" + tag
	}
	at := time.Unix(int64(h.Timestamp), 0)
	if e.OriginalCommitTimestamp != 0 {
		at = time.UnixMicro(int64(e.OriginalCommitTimestamp))
	}
	return t.begin(gtid{sourceConfig: sourceConfig, number: uint64(e.GNO)}, at, true)
}

const preparedXA = 0x40 // a flag of MariaDB's

func (t *transactions) beginMariaDB(h *replication.EventHeader, e *replication.MariadbGTIDEvent) error {
	g := gtid{sourceConfig: domainOf(e.GTID.DomainID), server: e.GTID.ServerID, number: e.GTID.SequenceNumber}
	err := t.begin(g, time.Unix(int64(h.Timestamp), 0), e.IsStandalone())
	if e.Flags&preparedXA != 0 {
		t.xa.begin(t)
	}
	return err
}

func (t *transactions) begin(g gtid, at time.Time, standing bool) error {
	t.open, t.standing, t.rows, t.saved, t.changes = true, standing, 0, nil, nil
	t.place, t.behind = place{gtid: g, time: at, seen: g}, ""
	if t.at.mariadb && len(t.at.of[g.sourceConfig].spans) > 0 {
		t.behind = string(t.at.of[g.sourceConfig].append(nil))
	}
	t.events, t.bytes = nil, 0
	if t.covered = t.at.has(g); !t.covered {
		return nil
	}
	name := g.String()
	if t.newest != nil && t.newest.GTID == name && t.newest.Time != at.UnixMicro() {
		return gap("transaction %s has commit time %s on the server, but was captured with commit time %s: the server was "+
			"reset or restored from a backup", name, at.UTC().Format(time.RFC3339Nano), time.UnixMicro(t.newest.Time).UTC().Format(time.RFC3339Nano))
	}
	for _, h := range t.held {
		t.covered = t.covered && (h.GTID != name || h.Given) // its rows are wanted again, for the day when it is decided
	}
	return nil
}

// inParts reports whether the log has a part of the transaction under way.
func (t *transactions) inParts() bool { return t.part != nil && t.part.GTID == t.place.gtid.String() }

// statement is a text in the binlog: it begins or ends something, defines something, or changes data that nobody can see.
func (t *transactions) statement(schema, text string) error {
	first, rest, _ := strings.Cut(text, " ")
	switch first = strings.ToUpper(first); {
	case first == "BEGIN":
		t.standing = false
		return nil
	case first == "XA":
		return t.xa.statement(t, rest)
	case first == "COMMIT":
		return t.finish()
	case first == "ROLLBACK" && rest == "":
		t.undo(0)
		return t.finish()
	case first == "ROLLBACK":
		return t.rollbackTo(strings.TrimPrefix(rest, "TO "))
	case first == "SAVEPOINT":
		t.saved = append(t.saved, savepoint{rest, len(t.events), t.partNumber()})
		return nil
	}
	if err := t.define(schema, text); err != nil || !t.standing {
		return err
	}
	return t.finish()
}

func (t *transactions) partNumber() int {
	if t.inParts() {
		return t.part.Number
	}
	return 0
}

// rollbackTo drops the events since a savepoint. It is in the binlog where a table was written to that cannot roll back.
func (t *transactions) rollbackTo(name string) error {
	for i := len(t.saved) - 1; i >= 0 && !t.covered; i-- {
		if s := t.saved[i]; strings.EqualFold(s.name, name) {
			if s.part != t.partNumber() {
				return gap("transaction %s rolled back to a savepoint after part of it was captured", t.place.gtid)
			}
			t.saved = t.saved[:i+1]
			t.undo(s.events)
			return nil
		}
	}
	return nil
}

func (t *transactions) undo(events int) {
	if !t.covered && len(t.events) > events {
		t.events = t.events[:events]
		t.bytes = cdc.SizesOf(t.events)
		t.undone()
	}
}

// loaded takes LOAD DATA, which is written as a statement with a file before it.
func (t *transactions) loaded(body []byte) error {
	s := &scanner{rest: body}
	s.take(8) // thread and duration
	schemaLength := s.fixed(1)
	s.take(2)               // error code
	s.take(s.fixed(2) + 13) // the file's position in the statement, and status variables
	schema := s.take(schemaLength)
	if s.take(1); s.err != nil {
		return malformed(fmt.Errorf("LOAD DATA: %w", s.err))
	}
	return t.define(string(schema), string(s.rest))
}

// define finds out what a statement means for the captured tables.
func (t *transactions) define(schema, text string) error {
	if t.covered {
		return nil
	}
	emptied, changes, err := t.defined(schema, text)
	if err != nil {
		return err
	}
	for _, of := range emptied {
		if err := t.emptied(of, t.events, t.add); err != nil {
			return err
		}
		if err := t.add(&cdc.Change{Op: cdc.Truncate, Relation: of}); err != nil {
			return err
		}
	}
	for section, entries := range changes {
		t.merge(section, entries.(patch))
	}
	return nil
}

// merge adds entries to a section of the checkpoint update that is written with the current transaction.
func (t *transactions) merge(section string, entries patch) {
	if pending, ok := t.changes[section].(patch); ok {
		maps.Copy(pending, entries)
	} else {
		t.set(section, entries)
	}
}

// change adds the events of one row. Rows always come in the same order, so their number is a place.
func (t *transactions) change(c *cdc.Change, lacks lacks) error {
	t.rows++
	if t.covered || t.inParts() && t.rows <= t.part.Rows {
		return nil
	}
	if lacks.some {
		if err := t.complete(c, lacks, &t.place); err != nil {
			return err
		}
	}
	return t.add(c)
}

// add makes the events of what the change under way does.
func (t *transactions) add(c *cdc.Change) error {
	before := len(t.events)
	t.events = t.Append(t.events, c, &t.place)
	size := cdc.SizesOf(t.events[before:])
	if before > 0 && (len(t.events) > t.bounds.Events || t.bytes+size > t.bounds.Bytes) {
		if t.place.notes != nil {
			return t.xa.tooLarge(t)
		}
		if err := t.cut(before); err != nil {
			return err
		}
	}
	t.bytes += size
	return nil
}

// cut gives the first events of a transaction that is too large for one commit, up to the row before the last.
func (t *transactions) cut(count int) error {
	next := &part{GTID: t.place.gtid.String(), Rows: t.rows - 1, Number: t.partNumber() + 1}
	t.part = next
	events, rest := t.events[:count:count], t.events[count:]
	t.events, t.bytes = append(make([]source.Event, 0, count), rest...), 0
	cdc.MarkPart(events, next.GTID, next.Number, false)
	return t.give(source.Batch{Events: events, Moved: patch{"part": next}.Bytes()})
}

// finish gives what is left of a transaction.
func (t *transactions) finish() error {
	t.open = false
	if t.covered {
		return nil
	}
	t.note()
	if t.inParts() {
		cdc.MarkPart(t.events, t.part.GTID, t.part.Number+1, true)
		t.set("part", nil)
		t.part = nil
	}
	events, due := t.events, t.changes["tables"] != nil || t.changes["lineages"] != nil
	t.events, t.bytes = nil, 0
	if len(events) == 0 && t.changes == nil {
		t.passed(t.place.gtid, t.place.time)
		return t.idle()
	}
	if err := t.give(source.Batch{Events: events, Moved: t.moved(), Due: due}); err != nil {
		return err
	}
	t.passed(t.place.gtid, t.place.time)
	return nil
}

// note counts the transaction under way among those of which nothing is missing.
func (t *transactions) note() {
	g := t.place.gtid
	if t.at.has(g) {
		return // an XA transaction whose rows have come again
	}
	t.at.add(g)
	t.newest = &stamp{GTID: g.String(), Time: t.place.time.UnixMicro(), Behind: t.behind}
	t.dirty[g.sourceConfig] = true
}

// others are the changes of the cursor that come with the transaction under way, beside its place.
func (t *transactions) others() patch {
	if t.changes == nil {
		t.changes = patch{}
	}
	return t.changes
}

func (t *transactions) set(name string, value any) { t.others()[name] = value }

// moved is what changes in the cursor.
func (t *transactions) moved() json.RawMessage {
	t.size, t.written = 0, time.Now()
	at := patch{}
	for sourceConfig := range t.dirty {
		if len(t.dirty) == 1 && t.changes == nil {
			clear(t.dirty)
			return appendMoved(make([]byte, 0, 256), t.at, sourceConfig, t.newest)
		}
		at[sourceConfig] = string(t.at.of[sourceConfig].append(nil))
	}
	clear(t.dirty)
	all := patch{"at": at, "newest": t.newest}
	maps.Copy(all, t.changes)
	t.changes = nil
	return all.Bytes()
}

// idle writes the cursor once in a while although nothing came for it.
func (t *transactions) idle() error {
	hurry := t.hurry()
	if t.open || !hurry && (len(t.dirty) == 0 || t.size < idleBytes && time.Since(t.written) < idleTime) {
		return nil
	}
	if len(t.dirty) > 0 {
		if err := t.give(source.Batch{Moved: t.moved(), Due: true}); err != nil {
			return err
		}
	}
	if hurry {
		t.drained(t.at.clone())
	}
	return nil
}

// errAgain ends a dump, after which the next one begins at once.
var errAgain = errors.New("restarting the binlog stream from an earlier position")
