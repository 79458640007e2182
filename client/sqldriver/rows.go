package sqldriver

import (
	"database/sql/driver"
	"encoding/json"
	"io"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// rows iterates over a result that has been received.
type rows struct {
	columns   []client.Column
	remaining [][]any
}

func (r *rows) Columns() []string {
	names := make([]string, len(r.columns))
	for i, c := range r.columns {
		names[i] = c.Name
	}
	return names
}

func (r *rows) ColumnTypeDatabaseTypeName(i int) string { return strings.ToUpper(r.columns[i].Type) }

// Next converts the client's own types to those that every sql.Scanner accepts.
func (r *rows) Next(dest []driver.Value) error {
	if len(r.remaining) == 0 {
		return io.EOF
	}
	for i, cell := range r.remaining[0] {
		switch cell := cell.(type) {
		case client.Decimal:
			dest[i] = string(cell)
		case json.RawMessage:
			dest[i] = []byte(cell)
		default:
			dest[i] = cell
		}
	}
	r.remaining = r.remaining[1:]
	return nil
}

func (r *rows) Close() error {
	r.remaining = nil
	return nil
}
