package cdc

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// This file writes rows as Committed entities instead of change events; see resource.CommittedRows. The stream key is
// still the table's own key, so that deletions can be generated from it.

// KindedCodec is a Codec that identifies the types whose values Committed formats differently.
type KindedCodec interface {
	// Kind returns tabledef.Bytes, Timestamp, TimestampTZ or Array, or "" for any other type. Unlike Column.SQLType, it
	// is also available in a relation that was rebuilt from a checkpoint.
	Kind() tabledef.Kind
}

// entityMapping is a resource.CommittedRows that has been resolved against one relation.
type entityMapping struct {
	fields  []entityField
	keys    []entityField // nil if the relation lacks one of the columns
	version uint32
	exact   bool // see resource.CommittedRows.ExactFormat
	hexKey  bool // the key has a bytea part, and exact is set
}

type entityField struct {
	member   []byte // the quoted field name followed by a colon
	column   int
	codec    Codec
	kind     tabledef.Kind
	document bool   // the column's text is JSON
	utc      string // the suffix of a timestamp with a time zone
}

// mapEntities resolves a mapping. It omits the fields whose columns the relation lacks.
func (r *Events) mapEntities(rows *resource.CommittedRows, rel *Relation, t *Table) *entityMapping {
	field := func(name string, i int) entityField {
		f := entityField{member: append(jsonquote.AppendUnvalidated(nil, []byte(name)), ':'), column: i, codec: t.columns[i].codec}
		if codec, is := f.codec.(KindedCodec); is {
			f.kind = codec.Kind()
		}
		f.document = rel.Columns[i].SQLType.Kind == tabledef.JSONText || listsColumn(rows.JSONColumns, rel, i)
		if r.db.Engine == tabledef.Postgres {
			f.utc = "+00"
		}
		return f
	}
	m := &entityMapping{version: uint32(rows.SchemaVersion), exact: rows.ExactFormat}
	for _, name := range slices.Sorted(maps.Keys(rows.Fields)) {
		if i := columnIndex(rel, rows.Fields[name]); i >= 0 && !t.columns[i].excluded {
			m.fields = append(m.fields, field(name, i))
		}
	}
	mapped := slices.AppendSeq(slices.Clone(rows.Omit), maps.Values(rows.Fields))
	for i, c := range rel.Columns {
		if _, taken := rows.Fields[c.Name]; rows.AllColumns && !taken && !t.columns[i].excluded && !listsColumn(mapped, rel, i) {
			m.fields = append(m.fields, field(c.Name, i))
		}
	}
	for _, name := range rows.Key {
		i := columnIndex(rel, name)
		if i < 0 || t.columns[i].excluded {
			m.keys = nil
			break
		}
		m.keys = append(m.keys, field(name, i))
	}
	hasBytes := slices.ContainsFunc(m.keys, func(f entityField) bool { return f.kind == tabledef.Bytes })
	m.hexKey = m.exact && hasBytes && r.db.Engine == tabledef.Postgres
	return m
}

// columnIndex returns the index of the named column, or -1. It ignores case unless there is an exact match.
func columnIndex(rel *Relation, name string) int {
	if i := slices.IndexFunc(rel.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(rel.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
}

func listsColumn(names []string, rel *Relation, i int) bool {
	return slices.ContainsFunc(names, func(name string) bool { return columnIndex(rel, name) == i })
}

// appendEntities appends the events for a row change. A change of either key is a deletion followed by an upsert.
func (r *Events) appendEntities(to []source.Event, t *Table, c *Change, at Position) []source.Event {
	if c.Op == Delete {
		return append(to, r.entity(t, resource.TypeDelete, c.Old, at))
	}
	var formerKey *string
	if c.Old != nil {
		before, known := t.entities.key(c.Old)
		if after, _ := t.entities.key(c.New); c.ChangesKey() || known && before != after {
			to = append(to, r.entity(t, resource.TypeDelete, c.Old, at))
			formerKey = new(to[len(to)-1].Key)
		}
	}
	upsert := r.entity(t, resource.TypeUpsert, c.New, at)
	upsert.FormerKey = formerKey
	return append(to, upsert)
}

func (r *Events) entity(t *Table, typ string, row []Cell, at Position) source.Event {
	if t.refused != "" {
		return r.refuse(t, nil, t.refused, at)
	}
	key, known := t.entities.key(row)
	if !known {
		return r.refuse(t, row, "the change lacks a column of the entity key; use columns of the table's primary key", at)
	}
	metadata := map[string]string{resource.MetadataEntityKey: key}
	if t.entities.exact {
		metadata[resource.MetadataGeneration] = "1"
	}
	if t.entities.hexKey {
		metadata[resource.MetadataHexKey], _ = t.entities.formatKey(row, true) // known, like key
	}
	r.data = r.data[:0]
	if typ == resource.TypeUpsert {
		r.data = append(r.data, '{')
		for i := range t.entities.fields {
			if f := &t.entities.fields[i]; row[f.column].Kind != Unchanged {
				r.data = f.appendValue(append(appendComma(r.data), f.member...), &row[f.column])
			} else {
				metadata[resource.MetadataPartial] = "true"
			}
		}
		r.data = append(r.data, '}')
	}
	if !utf8.Valid(r.data) || !utf8.ValidString(key) {
		return r.refuse(t, row, r.db.InvalidUTF8Reason, at)
	}
	return source.Event{
		Topic: t.topic, Key: t.key(row), Type: typ, SchemaVersion: t.entities.version, Data: r.arena.Copy(r.data), Time: at.Time(),
		Metadata: metadata, Table: t.shape,
	}
}

// key returns a row's entity key: the text of its only column, or a JSON array of strings for several. known is false
// if the row lacks one of them.
func (m *entityMapping) key(row []Cell) (key string, known bool) { return m.formatKey(row, false) }

// formatKey is like key, but can write binary parts in PostgreSQL's hex format instead of base64.
func (m *entityMapping) formatKey(row []Cell, inHex bool) (key string, known bool) {
	parts := make([]string, len(m.keys))
	for i := range m.keys {
		f := &m.keys[i]
		if row[f.column].Kind == Unchanged {
			return "", false
		}
		if cell := &row[f.column]; inHex && f.kind == tabledef.Bytes && cell.Kind == Text {
			parts[i] = `\x` + strings.TrimPrefix(string(cell.Text), `\x`)
			continue
		}
		value := f.appendValue(nil, &row[f.column])
		if value[0] == '"' {
			value = jsonwalk.Unquote(value)
		}
		parts[i] = string(value)
	}
	if len(parts) == 1 {
		return parts[0], true
	}
	array, _ := json.Marshal(parts) // cannot fail for strings
	return string(array), len(parts) > 0
}

// appendValue appends a cell as JSON, in Committed's format. The text may come from a stream key.
func (f *entityField) appendValue(to []byte, cell *Cell) []byte {
	text := cell.Text
	switch {
	case cell.Kind != Text:
		return append(to, "null"...)
	case f.kind == tabledef.Bytes:
		if raw, err := hex.AppendDecode(nil, bytes.TrimPrefix(text, []byte(`\x`))); err == nil {
			return append(base64.StdEncoding.AppendEncode(append(to, '"'), raw), '"')
		}
	case f.kind == tabledef.Timestamp, f.kind == tabledef.TimestampTZ:
		value := bytes.Replace(f.codec.Append(nil, text), []byte("T"), []byte(" "), 1)
		return append(to, bytes.Replace(value, []byte("Z"), []byte(f.utc), 1)...)
	case f.kind == tabledef.Array:
		return jsonquote.AppendUnvalidated(to, text)
	case f.document && json.Valid(text):
		return append(to, text...)
	}
	return f.codec.Append(to, text)
}

// withoutLiveEntities omits the stale rows whose entity key also belongs to a row that exists, which is possible if it
// is only a part of the table's key. Their deletions would follow the snapshot, and so delete that row's entity.
func (s *Streams) withoutLiveEntities(ctx context.Context, rel *Relation, stale iter.Seq2[source.Stream, error]) iter.Seq2[source.Stream, error] {
	t := s.Keyed(rel)
	entityOf := func(row source.Stream) (key string, known bool) {
		_ = t.EmitDelete(rel, row.Key, func(c *Change) error { // only this function could fail
			key, known = t.entities.key(c.Old)
			return nil
		})
		return key, known
	}
	return func(yield func(source.Stream, error) bool) {
		var rows []source.Stream
		isStale, live := map[string]bool{}, map[string]bool{} // by stream key, and by the entity key of a stale row
		for row, err := range stale {
			if err != nil {
				yield(row, err)
				return
			}
			rows, isStale[row.Key] = append(rows, row), true
			if key, known := entityOf(row); known {
				live[key] = false
			}
		}
		if len(rows) == 0 {
			return
		}
		for row, err := range s.Stale(ctx, rel, math.MaxUint64) { // all rows
			if err != nil {
				yield(row, err)
				return
			}
			key, known := entityOf(row)
			if _, wanted := live[key]; known && wanted && !isStale[row.Key] {
				live[key] = true
			}
		}
		for _, row := range rows {
			if key, _ := entityOf(row); !live[key] && !yield(row, nil) {
				return
			}
		}
	}
}

// CheckEntities returns an invalid error if a source's entity mapping names a column that its table lacks. The notes
// describe the tables whose deletions cannot always be captured. The relations need only the names and Key.
func CheckEntities(s *resource.Source, all []*Relation) (notes []string, err error) {
	for _, rel := range all {
		if s == nil || len(rel.Columns) == 0 {
			continue
		}
		rows, table := s.CommittedRowsOf(rel.Schema, rel.Table), rel.Schema+"."+rel.Table
		if rows == nil {
			continue
		}
		for _, list := range []struct {
			field   string
			columns []string
		}{{"key", rows.Key}, {"fields", slices.Sorted(maps.Values(rows.Fields))}, {"omit", rows.Omit}, {"json_columns", rows.JSONColumns}} {
			for _, name := range list.columns {
				// The tables of a topic need not have the same fields.
				inTopic := func(other *Relation) bool {
					return list.field == "fields" && s.CommittedRowsOf(other.Schema, other.Table) == rows && columnIndex(other, name) >= 0
				}
				if columnIndex(rel, name) < 0 && !slices.ContainsFunc(all, inTopic) {
					return nil, errs.New(errs.Invalid, "committed.%s names the column %.80q, which table %s does not have", list.field, name, table)
				}
			}
		}
		if slices.ContainsFunc(rows.Key, func(name string) bool { return !rel.Columns[columnIndex(rel, name)].Key }) {
			notes = append(notes, "the entity key is not part of the primary key of "+table+", so some deletions cannot be captured")
		}
	}
	return notes, nil
}
