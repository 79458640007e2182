package mysql

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// savepoint records the number of rows, pending events and emitted parts at a SAVEPOINT.
type savepoint struct {
	name         string
	rows         uint64
	events, part int
}

// statement processes a query event, which is transaction control, DDL, or DML logged without its rows.
func (t *txnAssembler) statement(schema, text string) error {
	first, rest, _ := strings.Cut(text, " ")
	switch first = strings.ToUpper(first); {
	case first == "BEGIN":
		t.standalone = false
		return nil
	case first == "XA":
		return t.xa.statement(t, rest)
	case first == "COMMIT":
		return t.finish()
	case first == "ROLLBACK" && rest == "":
		if err := t.undo(savepoint{}); err != nil {
			return err
		}
		return t.finish()
	case first == "ROLLBACK":
		return t.rollbackTo(strings.TrimPrefix(rest, "TO "))
	case first == "SAVEPOINT":
		t.saved = append(t.saved, savepoint{rest, t.rows, len(t.events), t.partNumber()})
		return nil
	}
	if err := t.define(schema, text); err != nil || !t.standalone {
		return err
	}
	return t.finish()
}

// rollbackTo drops the events since a savepoint. The binlog contains such rollbacks only if the transaction also wrote
// to a non-transactional table.
func (t *txnAssembler) rollbackTo(name string) error {
	for i := len(t.saved) - 1; i >= 0 && !t.covered; i-- {
		if s := t.saved[i]; strings.EqualFold(s.name, name) {
			t.saved = t.saved[:i+1]
			return t.undo(s)
		}
	}
	return nil
}

// undo discards the buffered events since a savepoint. It reports a gap if rows since then are already in the log.
func (t *txnAssembler) undo(to savepoint) error {
	if t.covered {
		return nil
	}
	// Rows decide, because the parts are not emitted again when the source resumes within the transaction.
	crossesSplit := t.inParts() && to.rows < t.part.Rows && t.part.Rows < t.rows
	if crossesSplit && !t.skipsGaps() {
		return gap("transaction %s rolled back to a savepoint after part of it was captured, "+
			"so the log has events for changes that were never committed", t.pos.gtid)
	}
	if to.part != t.partNumber() {
		to.events = 0
	}
	if len(t.events) > to.events {
		t.events = t.events[:to.events]
		t.splitter.Split(t.events, 0, t.bounds)
		t.onRollback()
	}
	return nil
}

// loadData processes LOAD DATA, which is logged as a statement that follows the file's contents.
func (t *txnAssembler) loadData(body []byte) error {
	s := &scanner{rest: body}
	s.take(8) // thread and duration
	schemaLength := s.fixed(1)
	s.take(2)               // error code
	s.take(s.fixed(2) + 13) // the file's position in the statement, and status variables
	schema := s.take(schemaLength)
	if s.take(1); s.err != nil {
		return errMalformed(fmt.Errorf("LOAD DATA: %w", s.err))
	}
	return t.define(string(schema), string(s.rest))
}

// define applies the effects of a statement on the captured tables.
func (t *txnAssembler) define(schema, text string) error {
	if t.covered {
		return nil
	}
	if t.pos.notes != nil { // takes effect when the XA transaction commits
		t.statements[loggedStatement{schema, text}] = true
		return nil
	}
	o, err := t.onStatement(t.pos.gtid, schema, text)
	if err != nil {
		return err
	}
	return t.apply(o)
}

// markStale records that the current transaction changed a table in a way that the stream cannot deliver.
func (t *txnAssembler) markStale(name, reason string) error {
	if t.covered || t.stale[name] != "" {
		return nil
	}
	if t.stale == nil {
		t.stale = map[string]string{}
	}
	if t.stale[name] = reason; t.pos.notes != nil { // takes effect when the XA transaction commits
		return nil
	}
	o, err := t.onStale(name, reason)
	if err != nil {
		return err
	}
	return t.apply(o)
}

// apply adds an outcome to the current transaction.
func (t *txnAssembler) apply(o *outcome) error {
	t.tables = append(t.tables, o.tables...)
	for _, of := range o.emptied {
		if err := t.truncated(of, t.events, t.add); err != nil {
			return err
		}
		if err := t.add(&cdc.Change{Op: cdc.Truncate, Relation: of}); err != nil {
			return err
		}
	}
	for section, entries := range o.changes {
		t.merge(section, entries.(patch))
	}
	return nil
}
