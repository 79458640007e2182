package mysql

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableReader reads the current rows of the captured tables. It implements tabledef.SourceReader.
type tableReader struct {
	feed       *feed
	uncaptured map[*tabledef.Table]string // the result of Uncaptured
}

// ReadTables implements source.TableReader.
func (cn *Connector) ReadTables(ctx context.Context) (tabledef.SourceReader, error) {
	if cn.outbox {
		return nil, errs.New(errs.Invalid, "the source captures an outbox, not tables")
	}
	f, err := cn.connect(ctx)
	if err != nil {
		f.disconnect()
		return nil, cn.classify(err)
	}
	return tableReader{f, map[*tabledef.Table]string{}}, nil
}

// Close implements tabledef.RowReader.
func (r tableReader) Close() { r.feed.disconnect() }

// Tables implements tabledef.SourceReader.
func (r tableReader) Tables(ctx context.Context) (all []*tabledef.Table, err error) {
	f, cn := r.feed, r.feed.connector
	clear(r.uncaptured)
	names, err := f.catalog.selectedNames(ctx)
	if err != nil {
		return nil, cn.classify(err)
	}
	found, err := f.catalog.find(ctx, names...)
	if err != nil {
		return nil, cn.classify(err)
	}
	unlistable, err := f.catalog.unlistable(ctx, found)
	if err != nil {
		return nil, cn.classify(err)
	}
	for _, pattern := range unlistable {
		r.omit(pattern, unlistableWarning(pattern))
	}
	for _, name := range f.catalog.listed {
		if found[name.String()] == nil {
			r.omit(name, "it does not exist or is not readable; create it, grant select on it, or remove it from the source")
		}
	}
	logged, err := f.readDefinitions(ctx)
	if err != nil {
		return nil, err
	}
	events := cdc.NewEvents(cn.resource, cn.rows)
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if def, err := r.define(events, logged, found[name]); err != nil {
			r.omit(found[name].tableName, err.Error())
		} else {
			all = append(all, def)
		}
	}
	return all, nil
}

// define returns a table's definition, or the reason why it cannot be compared.
func (r tableReader) define(events *cdc.Events, logged *cdc.Definitions, t *table) (*tabledef.Table, error) {
	cn := r.feed.connector
	switch {
	case t.problem != nil && r.feed.catalog.lists(t.tableName):
		return nil, t.problem
	case t.problem != nil:
		return nil, stop("%v, or add the table to exclude_tables", t.problem)
	case t.partial:
		return nil, errPartial(t)
	}
	def := events.Shape(queryOf(t).rel)
	if def == nil {
		return nil, stop("exclude_columns lists a key column of %s", t)
	}
	for _, column := range cn.rows.ExcludedNames(t.schema, t.name) {
		if t.column(column) < 0 && !capturesAll(logged.Latest(def), def) { // the column may have been renamed
			return nil, stop("exclude_columns lists column %s, which %s no longer has; update exclude_columns", column, t)
		}
	}
	def.Source, def.Engine = cn.environment.Name, r.feed.server.engine()
	return def, nil
}

// capturesAll reports whether a definition in the log, which may be nil, has all columns of a shape.
func capturesAll(logged, shape *tabledef.Table) bool {
	return logged != nil && !logged.Dropped &&
		!slices.ContainsFunc(shape.Columns, func(c tabledef.Column) bool { return logged.Index(c.Name) < 0 })
}

// Uncaptured returns the selected tables that the last call of Tables omitted, each with the reason. The definitions
// have no columns.
func (r tableReader) Uncaptured() map[*tabledef.Table]string { return r.uncaptured }

// omit adds a table to the result of Uncaptured.
func (r tableReader) omit(t tableName, reason string) {
	cn := r.feed.connector
	topic := cdc.TopicOf(cn.resource, &cdc.Relation{Schema: t.schema, Table: t.name})
	r.uncaptured[&tabledef.Table{Source: cn.environment.Name, Schema: t.schema, Name: t.name, Topic: topic}] = reason
}

// projection converts the rows of a query to those of a definition.
type projection struct {
	*tableQuery
	table   *table
	indexes []int // of the definition's columns in the query
	row     tabledef.Row
	text    []byte
	yield   func(tabledef.Row) error
	err     error // the error that yield returned
}

// read calls run with the projection for a table. It passes on the errors of yield unchanged.
func (r tableReader) read(ctx context.Context, def *tabledef.Table, yield func(tabledef.Row) error, run func(*projection) error) error {
	t, err := r.feed.catalog.findOne(ctx, tableName{def.Schema, def.Name})
	if err != nil {
		return r.feed.connector.classify(err)
	}
	if t == nil {
		return fmt.Errorf("table %s no longer exists", def.QualifiedName())
	}
	p := &projection{tableQuery: queryOf(t), table: t, row: make(tabledef.Row, len(def.Columns)), yield: yield}
	for _, c := range def.Columns {
		if p.indexes = append(p.indexes, t.column(c.Name)); t.column(c.Name) < 0 {
			return fmt.Errorf("table %s no longer has column %s", def.QualifiedName(), c.Name)
		}
	}
	err = run(p)
	return cmp.Or(p.err, r.feed.connector.classify(err))
}

// pass converts and yields a row. value returns the text of a column of the query, or nil for NULL.
func (p *projection) pass(value func(i int) (text []byte, null bool)) error {
	p.text = p.text[:0]
	for n, i := range p.indexes {
		text, null := value(i)
		if p.row[n] = nil; !null {
			from := len(p.text)
			p.text = codec(p.columns[i].form).Append(p.text, text)
			p.row[n] = p.text[from:len(p.text):len(p.text)]
		}
	}
	p.err = p.yield(p.row)
	return p.err
}

// passTexts is like pass for the rows of tableQuery.scan.
func (p *projection) passTexts(texts [][]byte) error {
	return p.pass(func(i int) ([]byte, bool) { return texts[i], texts[i] == nil })
}

// Scan implements tabledef.RowReader. It reads a table with a key in chunks, so that it never delays a DDL statement
// for long.
func (r tableReader) Scan(ctx context.Context, def *tabledef.Table, yield func(tabledef.Row) error) error {
	f := r.feed
	return r.read(ctx, def, yield, func(p *projection) error {
		if len(p.keys) == 0 {
			return p.scan(ctx, f.sql, f.server.untimed("select "+p.selects+p.from), p.passTexts)
		}
		read := func(where string, limit int) (*chunk, int, error) {
			found := &chunk{}
			size, err := p.collect(ctx, f.sql, p.withSettings(f.server, p.page(where, limit)), limit, found)
			return found, size, err
		}
		for after, limit := cursor(nil), initialChunkRows; ; {
			found, size, err := p.next(after, limit, read)
			if timedOut(err) && limit > 1 {
				limit = max(1, limit/8)
				continue
			}
			for n := 0; err == nil && n < len(found.rows); n++ {
				row := found.rows[n]
				err = p.pass(func(i int) ([]byte, bool) { return row[i].Text, row[i].Kind == cdc.Null })
			}
			if err != nil || found.last == nil {
				return err
			}
			after, limit = p.cursorOf(found.last), nextLimit(limit, len(found.rows), size)
		}
	})
}

// Lookup implements tabledef.RowReader.
func (r tableReader) Lookup(ctx context.Context, def *tabledef.Table, keys [][]tabledef.Value, yield func(tabledef.Row) error) error {
	f := r.feed
	uncertain := cdc.UncertainKeys{Table: def, Yield: yield}
	err := r.read(ctx, def, uncertain.Found, func(p *projection) error {
		var conditions []string
		for _, key := range keys {
			if condition, possible := p.keyCondition(def, key); possible {
				conditions = append(conditions, condition)
			}
			for n, name := range def.Key {
				if p.table.columns[p.table.column(name)].mayMiss(key[n]) {
					uncertain.Add(key)
				}
			}
		}
		if len(conditions) == 0 {
			return nil
		}
		query := "select " + p.selects + p.from + " where " + strings.Join(conditions, " or ")
		return p.scan(ctx, f.sql, p.withSettings(f.server, query), p.passTexts)
	})
	if err != nil {
		return err
	}
	return uncertain.ScanMissing(ctx, r)
}

var (
	numberLiteral = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d+)?$`)
	bytesLiteral  = regexp.MustCompile(`^\\x([0-9a-fA-F]{2})*$`)
	timeLiteral   = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?)(?:Z|\+00(?::00)?)?$`)
)

// keyCondition returns the SQL condition for a key. The key can come from another database, so it reports false if the
// values do not have the format of their columns.
func (p *projection) keyCondition(def *tabledef.Table, key []tabledef.Value) (condition string, possible bool) {
	var parts []string
	for n, name := range def.Key {
		i := p.indexes[def.Index(name)]
		c, text := &p.columns[i], string(key[n])
		if key[n] == nil || strings.HasPrefix(text, `"`) && json.Unmarshal(key[n], &text) != nil {
			return "", false
		}
		switch c.form {
		case asNumber:
			text = cmp.Or(map[string]string{"true": "1", "false": "0"}[text], text)
			possible = numberLiteral.MatchString(text)
		case asBytes:
			possible = bytesLiteral.MatchString(text)
		case asLocal, asInstant:
			possible, text = timeLiteral.MatchString(text), timeLiteral.ReplaceAllString(text, "$1 $2")
		default:
			possible = true
		}
		if !possible {
			return "", false
		}
		part := c.equals(name, text)
		if _, collation, ok := strings.Cut(p.rel.Columns[i].SQLType.Native, " collate "); ok && c.labels == nil {
			charset, _, _ := strings.Cut(collation, "_") // comparing fails if the text has characters that it lacks
			part = quoted(name) + " = convert(" + c.literal(text) + " using " + quoted(charset) + ") collate " + quoted(collation)
		}
		parts = append(parts, part)
	}
	return "(" + strings.Join(parts, " and ") + ")", len(parts) > 0
}
