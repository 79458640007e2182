package mysql

import (
	"maps"
	"strings"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// xaStates tracks prepared XA transactions, whose rows appear in the binlog before their outcome is known. The rows of
// small transactions are buffered. Those of a large one are discarded and read again from the binlog if it commits.
type xaStates struct {
	name    string // XID of the current transaction, set by XA END
	waiting map[string]*bufferedXA
	bytes   int
	// decided maps the GTIDs of transactions known to be committed to the GTIDs of their commits. Their rows are
	// emitted as they are read.
	decided map[string]gtid
}

// bufferedXA holds the buffered events and merger notes of a prepared XA transaction. large means that they were
// discarded and must be read from the binlog again if it commits.
type bufferedXA struct {
	events []source.Event
	notes  []note
	bytes  int
	large  bool
	// statements holds the changes that were logged as statements instead of rows.
	statements map[loggedStatement]bool
	stale      map[string]string // see transactions.stale
}

// loggedStatement is the text of a statement and its default database.
type loggedStatement struct{ schema, text string }

// release moves the changes of an XA transaction into the transaction that commits it.
func (u *bufferedXA) release(t *txnAssembler) error {
	t.events, t.pos.notes, t.stale = u.events, nil, nil
	t.splitter.Split(t.events, 0, t.bounds)
	t.onXACommit(u.notes, t.pos.gtid)
	for s := range u.statements {
		if err := t.define(s.schema, s.text); err != nil {
			return err
		}
	}
	for name, reason := range u.stale {
		if err := t.markStale(name, reason); err != nil {
			return err
		}
	}
	return nil
}

// maxBufferedXABytes limits the memory for the rows of prepared transactions.
const maxBufferedXABytes = 16 << 20

// begin starts the rows of an XA transaction. They are buffered unless it is already known to be committed.
func (x *xaStates) begin(t *txnAssembler) {
	t.standalone = false
	if commit, decided := x.decided[t.pos.gtid.String()]; decided {
		t.pos.seen = commit
	} else if !t.covered && !t.inParts() {
		t.pos.notes, t.statements = &[]note{}, map[loggedStatement]bool{}
	}
}

// statement processes XA START, END, COMMIT or ROLLBACK. text excludes the word XA.
func (x *xaStates) statement(t *txnAssembler, text string) error {
	verb, name, _ := strings.Cut(text, " ")
	switch verb {
	case "START":
		x.begin(t)
	case "END":
		x.name = name
	case "COMMIT":
		return x.commit(t, strings.TrimSuffix(name, " ONE PHASE"))
	case "ROLLBACK":
		if !t.covered {
			x.forget(t, name)
		}
		return t.finish()
	}
	return nil
}

// tooLarge discards the buffered rows of the current transaction.
func (x *xaStates) tooLarge(t *txnAssembler) error {
	t.events = t.events[:0]
	*t.pos.notes = nil
	t.xa.waiting[t.pos.gtid.String()] = &bufferedXA{large: true}
	return nil
}

// prepared handles the end of an XA transaction's rows. decided is true for a one-phase commit.
func (t *txnAssembler) prepared(decided bool) error {
	x, g := &t.xa, t.pos.gtid.String()
	switch {
	case t.covered:
		return t.finish()
	case t.pos.notes == nil: // it was already known to be committed
		delete(x.decided, g)
		if h, known := t.preparedTxns[x.name]; known {
			h.Emitted = true
			t.preparedTxns[x.name] = h
			t.set("held", patch{x.name: h})
		}
		return t.finish()
	}
	u := x.waiting[g]
	if delete(x.waiting, g); u == nil {
		u = &bufferedXA{events: t.events, notes: *t.pos.notes, bytes: cdc.TotalSize(t.events), statements: t.statements, stale: t.stale}
	}
	t.events = nil
	if u.large && decided {
		x.decided[g] = t.pos.gtid
		return errRewind
	}
	if decided {
		if err := u.release(t); err != nil {
			return err
		}
		return t.finish()
	}
	if x.bytes += u.bytes; x.bytes > maxBufferedXABytes {
		x.bytes -= u.bytes
		u = &bufferedXA{large: true}
	}
	x.waiting[x.name] = u
	t.preparedTxns[x.name] = preparedTxn{GTID: g, Previous: t.previousInDomain, Since: t.pos.time.Unix()}
	t.set("held", patch{x.name: t.preparedTxns[x.name]})
	t.onPrepared(t.preparedTxns)
	return t.finish()
}

// commit emits the rows of a prepared transaction.
func (x *xaStates) commit(t *txnAssembler, name string) error {
	u, h := x.waiting[name], t.preparedTxns[name]
	switch {
	case t.covered:
		return t.finish()
	case h.Emitted:
		x.forget(t, name)
		return t.finish()
	case u == nil:
		maps.Copy(t.pendingChanges(), t.onUnseenXA(name))
		return t.finish()
	}
	if u.large {
		x.decided[h.GTID] = t.pos.gtid
		return errRewind
	}
	if err := u.release(t); err != nil {
		return err
	}
	for i := range t.events {
		t.events[i].Time = t.pos.time
	}
	x.forget(t, name)
	return t.finish()
}

// forget removes the state of an XA transaction that has been committed or rolled back.
func (x *xaStates) forget(t *txnAssembler, name string) {
	if u := x.waiting[name]; u != nil {
		x.bytes -= u.bytes
		delete(x.waiting, name)
	}
	if _, known := t.preparedTxns[name]; known {
		delete(t.preparedTxns, name)
		t.set("held", patch{name: nil})
		t.onPrepared(t.preparedTxns)
	}
}
