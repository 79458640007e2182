package mirror

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

var keyUnescapes = strings.NewReplacer("%2F", "/", "%25", "%")

// parseStreamKey stores the key of the row that a stream represents in row. It returns false if it represents none.
func (b *binding) parseStreamKey(stream string, row tabledef.Row) bool {
	rest, ok := strings.CutPrefix(stream, b.def.KeyPrefix)
	parts := []string{rest}
	if len(b.def.Key) > 1 {
		parts = strings.Split(rest, "/")
	}
	if !ok || len(parts) != len(b.def.Key) {
		return false
	}
	for i, c := range b.def.Columns { // the parts are in table order
		if !slices.Contains(b.def.Key, c.Name) {
			continue
		}
		text := parts[0]
		if parts = parts[1:]; len(b.def.Key) > 1 {
			text = keyUnescapes.Replace(text)
		}
		if b.fields[i] < 0 {
			return false
		}
		row[b.fields[i]] = keyValue(&c.Type, text)
	}
	return true
}

// keyValue converts part of a stream key to the value that row events have.
func keyValue(t *tabledef.Type, text string) tabledef.Value {
	switch t.Kind {
	case tabledef.Bool, tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float, tabledef.JSON, tabledef.Array:
		if json.Valid([]byte(text)) && (t.Kind != tabledef.Array || text[0] == '[') {
			return tabledef.Value(text)
		}
	}
	return sqltext.Quote([]byte(text))
}

// possibleKey reports whether the source could have written key under the layout's definition. A key from before a
// change of type, such as 007 or 7.0 for an integer, could otherwise be rejected or match another row.
func (y *layout) possibleKey(key tabledef.Row) bool {
	for i, v := range key {
		f := y.fields[i]
		if f.Labels != nil && f.Source.Kind == tabledef.Enum && !slices.Contains(f.Labels, string(Text(v))) ||
			!f.Source.CanFormat(y.engine, string(Text(v))) {
			return false
		}
	}
	return true
}
