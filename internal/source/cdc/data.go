package cdc

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// row returns the event for one row, with its key and the available before and after images.
func (r *Events) row(t *Table, typ string, before, after []Cell, at Position) source.Event {
	row := after
	if row == nil {
		row = before
	}
	if t.refused != "" {
		return r.refuse(t, nil, t.refused, at)
	}
	r.data = t.appendKey(append(r.data[:0], `{"key":`...), row)
	if before != nil {
		r.data = t.appendRow(append(r.data, `,"before":`...), before)
	}
	if after != nil {
		r.data = t.appendRow(append(r.data, `,"after":`...), after)
		r.data = t.appendUnchanged(r.data, after)
	}
	r.data = append(r.data, '}')
	if !utf8.Valid(r.data) {
		return r.refuse(t, row, r.db.InvalidUTF8Reason, at)
	}
	e := source.Event{Topic: t.topic, Key: t.key(row), Type: typ, Data: r.arena.Copy(r.data), Time: at.Time(), Shrink: withoutOldValues, Table: t.shape}
	if len(t.ambiguous) > 0 {
		e.Metadata = t.columnText(before, after)
	}
	return e
}

// withoutOldValues returns the payload of a row event with only the key in its before image, or nil if it has no such
// image or no key. An update carries the row twice, so it can exceed the event size limit although the row itself fits.
func withoutOldValues(data []byte) []byte {
	var row struct{ Key, Before, After, Unchanged json.RawMessage }
	if json.Unmarshal(data, &row) != nil || row.Before == nil || string(row.Key) == "{}" {
		return nil
	}
	smaller := slices.Concat([]byte(`{"key":`), row.Key, []byte(`,"before":`), row.Key)
	if row.After != nil {
		smaller = append(append(smaller, `,"after":`...), row.After...)
	}
	if row.Unchanged != nil {
		smaller = append(append(smaller, `,"unchanged":`...), row.Unchanged...)
	}
	return append(smaller, '}')
}

func (r *Events) truncated(t *Table, at Position) source.Event {
	r.data = append(jsonquote.AppendUnvalidated(append(r.data[:0], `{"table":`...), []byte(t.name)), '}')
	return source.Event{Topic: t.topic, Key: strings.TrimSuffix(t.prefix, "/"), Type: tabledef.TableTruncated, Data: r.arena.Copy(r.data), Time: at.Time(), Table: t.shape}
}

// refuse returns the event that replaces a row which cannot be captured. It omits the key if row is nil or a key
// column is excluded.
func (r *Events) refuse(t *Table, row []Cell, reason string, at Position) source.Event {
	e := source.Event{Topic: t.topic, Key: strings.TrimSuffix(t.prefix, "/"), Type: tabledef.ChangeRefused, Time: at.Time()}
	r.data = jsonquote.AppendUnvalidated(append(r.data[:0], `{"table":`...), []byte(t.name))
	if row != nil && t.refused == "" {
		if key := t.appendKey(nil, row); utf8.Valid(key) {
			r.data = append(append(r.data, `,"key":`...), key...)
			e.Key = t.key(row)
		}
	}
	r.data = jsonquote.AppendUnvalidated(append(r.data, `,"place":`...), []byte(at.String()))
	r.data = append(jsonquote.AppendUnvalidated(append(r.data, `,"reason":`...), []byte(reason)), '}')
	e.Data = r.arena.Copy(r.data)
	return e
}

func (t *Table) appendKey(to []byte, row []Cell) []byte {
	to = append(to, '{')
	for _, i := range t.keys {
		to = t.columns[i].appendMember(to, &row[i])
	}
	return append(to, '}')
}

// appendRow appends a JSON object of the columns that were sent and are not excluded.
func (t *Table) appendRow(to []byte, row []Cell) []byte {
	to = append(to, '{')
	for i := range row {
		if row[i].Kind != Unchanged && !t.columns[i].excluded {
			to = t.columns[i].appendMember(to, &row[i])
		}
	}
	return append(to, '}')
}

func (t *Table) appendUnchanged(to []byte, row []Cell) []byte {
	any := false
	for i := range row {
		if row[i].Kind != Unchanged || t.columns[i].excluded {
			continue
		}
		if !any {
			to, any = append(to, `,"unchanged":[`...), true
		}
		name := t.columns[i].member
		to = append(appendComma(to), name[:len(name)-1]...)
	}
	if any {
		to = append(to, ']')
	}
	return to
}

func (c *column) appendMember(to []byte, cell *Cell) []byte {
	to = append(appendComma(to), c.member...)
	if cell.Kind != Text {
		return append(to, "null"...)
	}
	return c.codec.Append(to, cell.Text)
}

// appendComma appends a comma, unless to ends with the start of an object or array.
func appendComma(to []byte) []byte {
	if last := to[len(to)-1]; last == '{' || last == '[' {
		return to
	}
	return append(to, ',')
}

// key returns the row's stream key, which consists of the values in data.key without quotes.
func (t *Table) key(row []Cell) string {
	if len(t.keys) == 1 {
		return t.prefix + t.columns[t.keys[0]].codec.Key(row[t.keys[0]].Text)
	}
	parts := make([]string, len(t.keys))
	for k, i := range t.keys {
		parts[k] = t.columns[i].codec.Key(row[i].Text)
	}
	return tabledef.JoinKey(t.prefix, parts)
}
