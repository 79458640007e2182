package cdc

import (
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// AmbiguousCodec is implemented by a Codec whose JSON values do not always determine the column's value. Row events
// carry the text of such a value in the metadata entry tabledef.MetadataColumnText.
type AmbiguousCodec interface {
	// CanBeAmbiguous reports whether Ambiguous can be true for any value. It is called once per column.
	CanBeAmbiguous() bool
	// Ambiguous reports whether a value needs the metadata entry.
	Ambiguous(text []byte) bool
}

// columnText returns the metadata that resolves the ambiguous values of a row event, or nil if it has none.
func (t *Table) columnText(before, after []Cell) (metadata map[string]string) {
	add := func(entry string, row []Cell) {
		var object []byte
		for _, i := range t.ambiguous {
			if row == nil || row[i].Kind != Text || !t.columns[i].codec.(AmbiguousCodec).Ambiguous(row[i].Text) {
				continue
			}
			if object == nil {
				object = []byte{'{'}
			}
			object = jsonquote.AppendUnvalidated(append(appendComma(object), t.columns[i].member...), row[i].Text)
		}
		if object == nil {
			return
		}
		if metadata == nil {
			metadata = map[string]string{}
		}
		metadata[entry] = string(object) + "}"
	}
	add(tabledef.MetadataColumnText, after)
	if len(t.keys) == 0 {
		add(tabledef.MetadataColumnTextBefore, before)
	}
	return metadata
}
