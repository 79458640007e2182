package rowmap

import (
	"bytes"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// IsSameItem reports whether a computed row and a stored one differ only in their built-in columns.
func (p *Plan) IsSameItem(row []any, stored *sqlite.Stmt) bool {
	for i := p.builtins; i < len(row); i++ {
		if !isStoredAs(row[i], stored.Column(i)) {
			return false
		}
	}
	return true
}

// isStoredAs reports whether a result of convert is identical to a stored value. A comparison in SQL would equate
// values that queries can tell apart, such as the decimals 1.0 and 1.00.
func isStoredAs(computed any, stored sqlite.Value) bool {
	switch v := computed.(type) {
	case bool:
		return stored.Kind() == sqlite.Integer && (v && stored.Int() == 1 || !v && stored.Int() == 0)
	case []byte:
		return stored.Kind() == sqlite.Blob && bytes.Equal(v, stored.Bytes())
	}
	return computed == stored.Any()
}

// MergedValues returns the indexes of those of OwnColumns that have a value or an error in a stored row. It returns nil
// unless the plan merges events.
func (p *Plan) MergedValues(row *sqlite.Stmt) (values []int, err error) {
	if !p.merges() {
		return nil, nil
	}
	var problems map[string]string
	if encoded := row.Column(len(p.Columns) - 1); encoded.Kind() != sqlite.Null {
		if err := json.Unmarshal(encoded.Bytes(), &problems); err != nil {
			return nil, err
		}
	}
	for i, value := range p.values {
		if _, failed := problems[value.name]; failed || row.Column(p.builtins+i).Kind() != sqlite.Null {
			values = append(values, i)
		}
	}
	return values, nil
}
