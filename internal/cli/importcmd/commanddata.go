package importcmd

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// keyField returns the name of the column or top-level field that has the key, or "".
func (im *importer) keyField() string {
	switch {
	case im.rows != nil && im.rows.key >= 0:
		return im.rows.table.Columns[im.rows.key].Name
	case len(im.keyPath) == 1:
		return im.keyPath[0]
	}
	return ""
}

// commandData converts a line's valid JSON to the data of its command. It omits the key, and the empty cells of a table
// so that defaults apply. It sorts the members and removes whitespace, because the command's ID depends on the bytes.
func (im *importer) commandData(line []byte) ([]byte, error) {
	type member struct{ name, value []byte }
	var kept []member
	members, isObject := jsonwalk.Object(bytes.TrimSpace(line))
	if !isObject {
		return nil, errs.New(errs.Invalid, "the line is not a JSON object")
	}
	key := im.keyField()
	for name, value, ok := members.Next(); ok; name, value, ok = members.Next() {
		isKey := key != "" && string(jsonwalk.UnquoteName(name)) == key
		isEmptyCell := im.rows != nil && string(value) == "null"
		if !isKey && !isEmptyCell {
			kept = append(kept, member{name, value})
		}
	}
	slices.SortStableFunc(kept, func(a, b member) int { return bytes.Compare(a.name, b.name) })
	data := bytes.NewBuffer(make([]byte, 0, len(line)))
	data.WriteByte('{')
	for i, m := range kept {
		if i > 0 {
			data.WriteByte(',')
		}
		data.WriteByte('"')
		data.Write(m.name)
		data.WriteString(`":`)
		if err := json.Compact(data, m.value); err != nil {
			return nil, orInvalid(err)
		}
	}
	data.WriteByte('}')
	return data.Bytes(), nil
}
