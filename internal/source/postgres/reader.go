package postgres

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableReader reads the current rows of the captured tables, as a snapshot would. Its feed is never started.
type tableReader struct {
	*feed
	events *cdc.Events
	// uncaptured is the result of Uncaptured.
	uncaptured map[*tabledef.Table]string
	// omissions holds the results of Omissions.
	omissions map[tableName]string
}

// ReadTables implements source.TableReader.
func (c *Connector) ReadTables(ctx context.Context) (tabledef.SourceReader, error) {
	if c.selector == nil {
		return nil, errors.New("an outbox has no tables to compare")
	}
	r := &tableReader{feed: &feed{connector: c, queue: cdc.NewQueue()}, events: newRowEvents(c.source)}
	if err := r.ready(ctx); err != nil {
		return nil, c.classify(err)
	}
	return r, nil
}

// ready ends the transaction that an earlier error has left open, or connects if there is no usable session.
func (r *tableReader) ready(ctx context.Context) (err error) {
	if r.sql.PgConn != nil && !r.sql.IsClosed() {
		if r.sql.TxStatus() != 'I' {
			_, err = r.sql.run(ctx, "rollback")
		}
		return err
	}
	if r.sql, err = r.connector.connect(ctx, nil); err == nil {
		if r.server, err = inspectServer(ctx, r.sql); err != nil {
			r.Close()
		}
	}
	return err
}

// Close implements tabledef.RowReader.
func (r *tableReader) Close() { r.sql.disconnect() }

// Tables implements tabledef.SourceReader.
func (r *tableReader) Tables(ctx context.Context) ([]*tabledef.Table, error) {
	all, err := r.describe(ctx)
	return all, r.connector.classify(err)
}

// Uncaptured returns the selected tables that the last call of Tables omitted, each with the reason. The definitions
// have no columns.
func (r *tableReader) Uncaptured() map[*tabledef.Table]string { return r.uncaptured }

// Omissions describes the generated columns that a result of the last call of Tables lacks, or returns "".
func (r *tableReader) Omissions(def *tabledef.Table) string {
	return r.omissions[tableName{def.Schema, def.Name}]
}

// omit adds a table to the result of Uncaptured.
func (r *tableReader) omit(name tableName, reason string) {
	c := r.connector
	topic := cdc.TopicOf(c.source, &Relation{Schema: name[0], Table: name[1]})
	r.uncaptured[&tabledef.Table{Source: c.environment.Name, Schema: name[0], Name: name[1], Topic: topic}] = reason
}

func (r *tableReader) describe(ctx context.Context) (all []*tabledef.Table, err error) {
	if err = r.ready(ctx); err != nil {
		return nil, err
	}
	if err = r.loadKeys(ctx); err != nil {
		return nil, err
	}
	if _, err = r.sql.run(ctx, beginReadOnly); err != nil {
		return nil, err
	}
	if r.tableSet, err = r.selectTables(ctx, r.sql); err != nil {
		return nil, err
	}
	layouts, err := r.readLayouts(ctx, r.sql, r.names())
	if err != nil {
		return nil, err
	}
	if r.omissions, err = r.generatedNotes(ctx); err != nil {
		return nil, err
	}
	r.uncaptured = map[*tabledef.Table]string{}
	for _, t := range r.skipped {
		r.omit(t.name, t.reason)
	}
	for _, name := range r.absent {
		r.omit(name, "it does not exist; create it, or remove it from the source")
	}
	for _, t := range r.tables {
		l := layouts[t.tableName()]
		if l == nil {
			r.omit(t.tableName(), "its columns are not in the catalog")
			continue
		}
		if shape := r.events.Shape(r.markExcluded(l.rel)); shape != nil {
			def := *shape
			def.Source, def.Engine = r.connector.environment.Name, tabledef.Postgres
			all = append(all, &def)
		} else {
			r.omit(t.tableName(), "its rows cannot be written as events; see `gesta sources describe`")
		}
	}
	return all, r.ready(ctx)
}

// loadKeys fills the checkpoint with the keys in the logged definitions, if those are available, so that chooseKey
// agrees with the running source.
func (r *tableReader) loadKeys(ctx context.Context) error {
	if err := r.loadDefinitions(ctx); err != nil {
		return err
	}
	r.checkpoint.Tables = map[string]*tableState{}
	for _, def := range r.definitions.Live() {
		r.checkpoint.Tables[def.QualifiedName()] = &tableState{OID: strconv.FormatUint(uint64(def.SourceID), 10), Key: keyOf(def).String()}
	}
	return nil
}

// markExcluded returns rel with those columns marked that the source excludes under a former name. They are missing
// from the table's latest definition.
func (r *tableReader) markExcluded(rel *Relation) *Relation {
	def := r.latestDefinition(rel)
	if len(def.Columns) == 0 || len(r.connector.rows.ExcludedNames(rel.Schema, rel.Table)) == 0 {
		return rel
	}
	return rel.WithExcluded(func(i int) bool {
		return !slices.ContainsFunc(def.Columns, func(c tabledef.Column) bool { return c.Number == rel.Columns[i].Number })
	})
}

// projection holds the columns of a definition as they are in the locked table.
type projection struct {
	table  *table
	rel    *Relation
	filter string // the publication's row filter
}

// lock begins a transaction in which a table cannot be altered, and looks up the columns of its definition.
func (r *tableReader) lock(ctx context.Context, def *tabledef.Table) (p projection, err error) {
	name := tableName{def.Schema, def.Name}
	if r.byName[name] == nil {
		if _, err = r.describe(ctx); err != nil {
			return p, err
		}
	}
	if p.table = r.byName[name]; p.table == nil {
		return p, fmt.Errorf("table %s is not captured", name)
	}
	if err = r.ready(ctx); err == nil {
		_, err = r.sql.run(ctx, beginLocked(p.table))
	}
	if err != nil {
		return p, err
	}
	layouts, err := r.readLayouts(ctx, r.sql, []tableName{name})
	if err != nil {
		return p, err
	}
	l := layouts[name]
	if l == nil || l.unpublished {
		return p, fmt.Errorf("table %s is no longer published", name)
	}
	p.filter, p.rel = l.where, &Relation{KeyOrder: def.Key}
	excluded, captured := r.connector.rows.ExcludedNames(def.Schema, def.Name), r.markExcluded(l.rel).Columns
	for _, wanted := range def.Columns {
		i := slices.IndexFunc(captured, func(c Column) bool { return c.Name == wanted.Name })
		if i < 0 || captured[i].Excluded || slices.Contains(excluded, wanted.Name) {
			return p, fmt.Errorf("table %s has no captured column %s", name, wanted.Name)
		}
		p.rel.Columns = append(p.rel.Columns, captured[i])
	}
	return p, r.checkExclusions(ctx, p.table, l.rel, excluded)
}

// checkExclusions returns an error if an excluded column may have a new name, and no definition shows which.
func (r *tableReader) checkExclusions(ctx context.Context, t *table, rel *Relation, excluded []string) error {
	if len(excluded) == 0 || len(r.latestDefinition(rel).Columns) > 0 {
		return nil
	}
	all, err := r.sql.query(ctx, attributesSQL, oidOf(rel))
	for _, name := range excluded {
		if err == nil && !slices.ContainsFunc(all, func(row []string) bool { return row[0] == name }) {
			return fmt.Errorf("excluded column %s of %s no longer exists; update exclude_columns", name, t)
		}
	}
	return err
}

// Scan implements tabledef.RowReader. It reads a table with a key in ranges, so that it never delays a migration for
// long.
func (r *tableReader) Scan(ctx context.Context, def *tabledef.Table, yield func(tabledef.Row) error) error {
	for next := (keyRange{limit: 5 * maxChunkRows}); ; {
		p, err := r.lock(ctx, def)
		if err != nil {
			return r.connector.classify(err)
		}
		if len(def.Key) == 0 {
			_, _, err = r.yieldRows(ctx, p, r.sql.ExecParams(ctx, selectSQL(p.rel, p.table, p.filter, false), nil, nil, nil, nil), yield)
			return err
		}
		result, err := next.query(ctx, r.sql, p.table, p.rel, p.filter)
		if err != nil {
			return r.connector.classify(err)
		}
		count, last, err := r.yieldRows(ctx, p, result, yield)
		if next.after = last; err != nil || count < next.limit {
			return err
		}
	}
}

// Lookup implements tabledef.RowReader.
func (r *tableReader) Lookup(ctx context.Context, def *tabledef.Table, keys [][]tabledef.Value, yield func(tabledef.Row) error) error {
	if err := r.ready(ctx); err != nil {
		return r.connector.classify(err)
	}
	uncertain := cdc.UncertainKeys{Table: def, Yield: yield}
	for _, key := range keys {
		if slices.ContainsFunc(key, func(v tabledef.Value) bool { return r.sql.mayMiss(v) }) {
			uncertain.Add(key)
		}
	}
	if err := r.queryKeys(ctx, def, keys, uncertain.Found); err != nil {
		return err
	}
	return uncertain.ScanMissing(ctx, r)
}

// queryKeys yields the rows that the server finds by the text of their keys.
func (r *tableReader) queryKeys(ctx context.Context, def *tabledef.Table, keys [][]tabledef.Value, yield func(tabledef.Row) error) error {
	keys = slices.DeleteFunc(slices.Clone(keys), func(key []tabledef.Value) bool {
		return slices.ContainsFunc(key, func(v tabledef.Value) bool { return v == nil })
	})
	if len(keys) == 0 {
		return nil
	}
	p, err := r.lock(ctx, def)
	if err != nil {
		return r.connector.classify(err)
	}
	condition, params := keysCondition(p.rel, keys)
	result := r.sql.ExecParams(ctx, selectSQL(p.rel, p.table, andConditions(p.filter, condition), false), paramsOf(params), nil, nil, nil)
	count, _, err := r.yieldRows(ctx, p, result, yield)
	if !errors.Is(err, errInvalidValue) || count > 0 {
		return err
	}
	if len(keys) == 1 { // the key comes from a copy and is not a value of the column's type
		return nil
	}
	if err = r.queryKeys(ctx, def, keys[:len(keys)/2], yield); err != nil {
		return err
	}
	return r.queryKeys(ctx, def, keys[len(keys)/2:], yield)
}

// keysCondition returns the SQL condition that selects the rows with the given keys, and its parameters.
func keysCondition(rel *Relation, keys [][]tabledef.Value) (condition string, params []string) {
	names, tuples := make([]string, len(rel.KeyOrder)), make([]string, len(keys))
	for k, key := range keys {
		places := make([]string, len(rel.KeyOrder))
		for i, name := range rel.KeyOrder {
			typ := &rel.Columns[slices.IndexFunc(rel.Columns, func(c Column) bool { return c.Name == name })].SQLType
			params = append(params, textOf(key[i], typ))
			if names[i], places[i] = quoted(name), "$"+strconv.Itoa(len(params)); typ.UserDefined {
				places[i] += "::" + typ.Native // the server cannot infer a composite type; it has quoted the name itself
			}
		}
		tuples[k] = "(" + strings.Join(places, ", ") + ")"
	}
	return "(" + strings.Join(names, ", ") + ") in (" + strings.Join(tuples, ", ") + ")", params
}

// textOf converts a value from the JSON format of row events to PostgreSQL's text format.
func textOf(value []byte, typ *tabledef.Type) string {
	var text string
	var elements []json.RawMessage
	switch {
	case typ.Kind == tabledef.JSON:
	case bytes.HasPrefix(value, []byte(`"`)) && json.Unmarshal(value, &text) == nil:
		return text
	case typ.Kind == tabledef.Array && json.Unmarshal(value, &elements) == nil:
		texts := make([]string, len(elements))
		for i, element := range elements {
			switch {
			case string(element) == "null":
				texts[i] = "NULL"
			case element[0] == '[' && typ.Element.Kind != tabledef.JSON:
				texts[i] = textOf(element, typ)
			default:
				texts[i] = `"` + elementEscapes.Replace(textOf(element, typ.Element)) + `"`
			}
		}
		return "{" + strings.Join(texts, ",") + "}"
	}
	return string(value)
}

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// errInvalidValue marks the server's error for a parameter that is not a value of its type.
var errInvalidValue = errors.New("invalid value")

// yieldRows converts the rows of a query and ends the transaction. It returns their number and the last position.
func (r *tableReader) yieldRows(
	ctx context.Context, p projection, result *pgconn.ResultReader, yield func(tabledef.Row) error,
) (count int, last cursor, err error) {
	row, codecs := make(tabledef.Row, len(p.rel.Columns)), make([]*codec, len(p.rel.Columns))
	keys, key := make([]int, len(p.rel.KeyOrder)), make([][]byte, len(p.rel.KeyOrder))
	for i := range p.rel.Columns {
		codecs[i] = codecOf(&p.rel.Columns[i])
		if k := slices.Index(p.rel.KeyOrder, p.rel.Columns[i].Name); k >= 0 {
			keys[k] = i
		}
	}
	var buffer []byte
	var stored []string
	for ; result.NextRow(); count++ {
		values := result.Values()
		buffer, stored = buffer[:0], stored[:0]
		for _, text := range values[len(row):] {
			stored = append(stored, string(text))
		}
		for i, text := range values[:len(row)] {
			if start := len(buffer); text == nil {
				row[i] = nil
			} else {
				buffer = codecs[i].Append(buffer, text)
				row[i] = buffer[start:len(buffer):len(buffer)]
			}
		}
		for k, i := range keys {
			key[k] = append(key[k][:0], values[i]...)
		}
		if err = yield(row); err != nil {
			_ = r.sql.Conn().Close() // rather than receive the remaining rows
			_, _ = result.Close()
			r.Close()
			return count, nil, err
		}
	}
	_, err = result.Close()
	if ended := r.ready(ctx); err == nil {
		err = ended
	}
	if code := sqlState(err); strings.HasPrefix(code, "22") || code == "23514" { // a data exception, or a domain's check
		return count, nil, fmt.Errorf("%w: %w", errInvalidValue, r.connector.classify(err))
	}
	var texts []string
	for _, text := range key {
		texts = append(texts, string(text))
	}
	return count, cursorOf(texts, stored), r.connector.classify(err)
}
