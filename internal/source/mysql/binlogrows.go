package mysql

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// binlogTable holds what the listener knows about a table in the binlog.
type binlogTable struct {
	name     string // its name in the checkpoint, or "" if it is not captured
	layout   *layout
	cascades *cascadeRules
	latest   *replication.TableMapEvent
	// parentTypes holds the declared types of a table that is not captured, if decoding its updates requires them.
	parentTypes map[string]string
}

// cascadesUpdates reports whether an update of the table can cascade into a captured table.
func (t *binlogTable) cascadesUpdates() bool {
	return t.cascades != nil && len(t.cascades.onUpdate) > 0
}

// maxBinlogTables limits the memory for tables that are not captured.
const maxBinlogTables = 100_000

// forgetTables clears the listener's tables if the schema has changed since the given generation. It must not be called
// between a table map and its rows.
func (l *listener) forgetTables(generation uint64) {
	if l.schema.generation != generation || len(l.tables) > maxBinlogTables {
		clear(l.tables)
		l.generation = l.schema.generation
	}
}

// key returns a table's key in l.tables, which is valid until the next call. Names can contain dots, but not NUL.
func (l *listener) key(e *replication.TableMapEvent) []byte {
	l.name = append(append(append(l.name[:0], e.Schema...), 0), e.Table...)
	return l.name
}

// describe processes the table map that precedes a table's rows.
func (l *listener) describe(e *replication.TableMapEvent, body []byte) error {
	if l.assembler.covered {
		return nil
	}
	t := l.tables[string(l.key(e))]
	if t == nil {
		table := tableName{string(e.Schema), string(e.Table)}
		name, o, err := l.schema.discover(l.charsets.ctx, l.assembler.pos.gtid, table)
		if err == nil {
			err = l.assembler.apply(o)
		}
		if err != nil {
			return err
		}
		t = &binlogTable{name: name, cascades: l.schema.cascades.rules(table)}
		l.tables[string(l.key(e))] = t
	}
	reopened := t.latest != nil && t.latest.TableID != e.TableID // as after any ALTER TABLE, even if it is not logged
	if t.latest = e; t.name == "" {
		return l.describeParent(t)
	}
	redefined := t.layout != nil && !bytes.Equal(t.layout.raw, body[tableIDBytes:])
	if t.layout == nil || redefined || reopened && t.layout.omitsPrecisions {
		if err := l.updateLayout(t, body, redefined); err != nil {
			return inTable(t.name, err)
		}
	}
	flagged, changed, err := l.assembler.flagExcluded(t.name, t.layout.relation)
	if err != nil {
		return err
	}
	if changed != nil {
		l.assembler.merge("lineages", patch{t.name: changed})
	}
	t.layout.relation = flagged
	return nil
}

// describeParent sets t.parentTypes from the catalog, if they are needed.
func (l *listener) describeParent(t *binlogTable) error {
	if t.parentTypes != nil || !t.cascadesUpdates() || !slices.ContainsFunc(t.latest.ColumnType, isOldTemporal) {
		return nil
	}
	found, err := l.feed.catalog.describe(l.charsets.ctx, []tableName{{string(t.latest.Schema), string(t.latest.Table)}})
	if err != nil {
		return err
	}
	t.parentTypes = map[string]string{}
	for _, parent := range found {
		for _, c := range parent.columns {
			t.parentTypes[strings.ToLower(c.name)] = declaredAs(c.typ)
		}
	}
	return nil
}

// updateLayout builds a table's layout from its latest table map, whose encoded form is body.
func (l *listener) updateLayout(t *binlogTable, body []byte, redefined bool) (err error) {
	hints := l.schema.hints(t.name, redefined)
	if t.layout, err = layoutOf(t.latest, body, l.charsets, hints); err != nil {
		return err
	}
	if t.layout.ambiguous == "" && !t.layout.omitsPrecisions {
		return nil
	}
	found, err := l.feed.catalog.find(l.charsets.ctx, tableName{string(t.latest.Schema), string(t.latest.Table)})
	current := found[t.name]
	if err != nil || current == nil {
		return err
	}
	// If the stream did not show a column's definition, it is the one in the catalog unless a later statement changes
	// it. That statement then causes a snapshot.
	known := newDeclaredTypes(hints.types).checkedAgainst(current)
	if t.layout.ambiguous != "" {
		hints.types = current.assumedTypes(nil).byColumn()
	}
	maps.Copy(hints.types, known.byColumn())
	if t.layout, err = layoutOf(t.latest, body, l.charsets, hints); err != nil {
		return err
	}
	if t.layout.unsized && current.problem == nil {
		return l.schema.verifyLater(l.charsets.ctx, t.name, current)
	}
	return nil
}

// decode decodes a rows event, unless its rows are not needed or its transaction is already in the log.
func (l *listener) decode(e *replication.RowsEvent, data []byte) error {
	at, err := e.DecodeHeader(data)
	if err != nil || l.assembler.covered {
		return err
	}
	t := l.tables[string(l.key(e.Table))]
	switch {
	case t == nil || t.latest != e.Table:
		err = errors.New("a rows event does not match the preceding table map event")
	case t.name != "" && t.layout.unsized:
	case t.name != "" && t.layout.oldTemporals != nil:
		l.tryDecodeRows(e, at, data, t.layout.oldTemporals)
	case t.name != "":
		err = l.decodeRows(e, at, data)
	case t.cascadesUpdates() && e.Type() == replication.EnumRowsEventTypeUpdate:
		l.tryDecodeRows(e, at, data, oldTemporalsOf(e.Table, t.parentTypes)) // without rows, any column may have changed
	}
	if err != nil {
		return fmt.Errorf("table %s.%s: %w", e.Table.Schema, e.Table.Table, err)
	}
	return nil
}

// decodeRows decodes the row images, which start at the given index of data.
func (l *listener) decodeRows(e *replication.RowsEvent, at int, data []byte) error {
	if err := validateRows(e, l.kind, data[at:]); err != nil {
		return err
	}
	if e.DecodeData(at, data) != nil {
		return errors.New("a row has an invalid value") // the library's error quotes the row, excluded columns included
	}
	return nil
}

// tryDecodeRows is like decodeRows for a table that may have old temporal columns. If it fails, e.Rows is nil.
func (l *listener) tryDecodeRows(e *replication.RowsEvent, at int, data []byte, columns []oldTemporal) {
	original := e.Table
	e.Table = asBitColumns(original, columns)
	if l.decodeRows(e, at, data) != nil || violatesNotNull(e) || !formatOldTemporals(e.Rows, columns) {
		e.Rows = nil
	}
	e.Table = original
}

// rows converts the row images of a rows event into changes.
func (l *listener) rows(e *replication.RowsEvent) error {
	if l.assembler.covered {
		return nil
	}
	t := l.tables[string(l.key(e.Table))]
	for _, name := range t.cascades.affectedBy(e) {
		if err := l.assembler.markStale(name, staleCascade); err != nil {
			return err
		}
	}
	if t.name == "" {
		return nil
	}
	if err := l.assembler.checkPosition(t.name); err != nil {
		return err
	}
	switch {
	case t.layout.oldTemporals != nil && e.Rows == nil && l.feed.connector.outbox:
		return l.assembler.markStale(t.name, oldTemporalReason(e.Table)) // a gap, because an outbox has no resync
	case t.layout.unsized:
		l.assembler.miscounted = true
		return l.markAmbiguous(t)
	case t.layout.oldTemporals != nil && e.Rows == nil:
		return inTable(t.name, errOldTemporal(e.Table))
	}
	for i := 0; i < len(e.Rows); i++ {
		lacks, err := l.readChange(t.layout, e, &i)
		if err != nil {
			return inTable(t.name, err)
		}
		if err = l.addChange(t, lacks); err != nil {
			return err
		}
	}
	return nil
}

// readChange sets l.change from row image *i. For an update, it advances *i to the new image.
func (l *listener) readChange(of *layout, e *replication.RowsEvent, i *int) (lacks omitted, err error) {
	c := &l.change
	*c = cdc.Change{Relation: of.relation}
	l.text = l.text[:0]
	switch e.Type() {
	case replication.EnumRowsEventTypeInsert:
		c.Op = cdc.Insert
		c.New, lacks, err = l.cells(&l.new, of, e.Rows[*i], e.SkippedColumns[*i])
	case replication.EnumRowsEventTypeDelete:
		c.Op = cdc.Delete
		c.Old, _, err = l.cells(&l.old, of, e.Rows[*i], e.SkippedColumns[*i])
	default:
		c.Op = cdc.Update
		if *i+1 == len(e.Rows) {
			return lacks, errMalformed(errors.New("an update has no new row"))
		}
		if c.Old, _, err = l.cells(&l.old, of, e.Rows[*i], e.SkippedColumns[*i]); err == nil {
			*i++
			c.New, lacks, err = l.cells(&l.new, of, e.Rows[*i], e.SkippedColumns[*i])
		}
	}
	return lacks, err
}

// addChange adds l.change to the transaction. If its values cannot be determined, it schedules a snapshot instead.
func (l *listener) addChange(t *binlogTable, lacks omitted) error {
	c := &l.change
	switch {
	case l.feed.connector.outbox && c.Op != cdc.Insert:
		l.assembler.rows++
		return nil
	case t.layout.ambiguous != "":
		l.assembler.rows++
		return l.markAmbiguous(t)
	case lacks.some && len(c.Relation.KeyOrder) == 0 && !l.feed.connector.outbox:
		if c.Complete(); len(c.MissingColumns()) > 0 || len(lacks.changed) > 0 {
			if err := l.assembler.markStale(t.name, stalePartialRow); err != nil {
				return err
			}
		}
	}
	return l.assembler.change(c, lacks)
}

// markAmbiguous schedules a snapshot of a table whose layout is ambiguous.
func (l *listener) markAmbiguous(t *binlogTable) error {
	return l.assembler.markStale(t.name, "the type of its column "+t.layout.ambiguous+" at the source's position is unknown")
}

// cells converts a row image. Values that were not sent, or were sent only as a JSON diff, are marked as unchanged.
func (l *listener) cells(into *[]cdc.Cell, of *layout, values []any, skipped []int) (row []cdc.Cell, lacks omitted, err error) {
	values = values[:len(of.columns)] // without hidden columns
	if cap(*into) < len(values) {
		*into = make([]cdc.Cell, len(values))
	}
	row = (*into)[:len(values)]
	for i, value := range values {
		if value == nil {
			row[i] = cdc.Cell{Kind: cdc.Null}
			continue
		}
		// In a partial update, an empty JSON value is either an empty document or an empty list of differences.
		text, isBytes := value.([]byte)
		empty := isBytes && len(text) == 0 && of.columns[i].form == asJSON && into == &l.new &&
			l.kind == replication.PARTIAL_UPDATE_ROWS_EVENT
		if _, difference := value.(*replication.JsonDiff); difference || empty {
			row[i], lacks.some, lacks.changed = cdc.Cell{Kind: cdc.Unchanged}, true, append(lacks.changed, i)
			continue
		}
		from := len(l.text)
		if l.text, err = of.columns[i].append(l.text, value); err != nil {
			return nil, lacks, fmt.Errorf("column %s: %w", of.relation.Columns[i].Name, err)
		}
		row[i] = cdc.Cell{Kind: cdc.Text, Text: l.text[from:len(l.text):len(l.text)]}
	}
	for _, i := range skipped {
		if i < len(row) {
			row[i], lacks.some = cdc.Cell{Kind: cdc.Unchanged}, true
		}
	}
	return row, lacks, nil
}

// inTable adds a table's name to an error, which stays a *source.StopError if it was one.
func inTable(name string, err error) error {
	var stopped *source.StopError
	if errors.As(err, &stopped) {
		return stop("table %s: %v", name, err)
	}
	return fmt.Errorf("table %s: %w", name, err)
}
