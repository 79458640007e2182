package postgres

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// hasLossyEncoding reports whether the server's encoding has several codes for some characters.
func (s session) hasLossyEncoding() bool {
	return slices.Contains([]string{"EUC_JP", "EUC_JIS_2004", "EUC_TW"}, s.ParameterStatus("server_encoding"))
}

// mayMiss reports whether a query by a cell's text can miss the row that it was read from.
func (s session) mayMiss(text []byte) bool {
	return s.hasLossyEncoding() && utf8.RuneCount(text) < len(text)
}

// ambiguousKeyNotes describes the key columns in which different values can have the same text.
func (f *feed) ambiguousKeyNotes(ctx context.Context) ([]string, error) {
	if !f.sql.hasLossyEncoding() || f.connector.outbox {
		return nil, nil
	}
	layouts, err := f.readLayouts(ctx, f.sql, f.names())
	var columns []string
	for name, l := range layouts {
		for _, c := range l.rel.Columns {
			if c.Key && c.SQLType.Kind == tabledef.Text {
				columns = append(columns, name.String()+"."+c.Name)
			}
		}
	}
	return cdc.AmbiguousKeyNotes(columns, "use another key, or a database with the encoding UTF8"), err
}
