package sqlsink

import (
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// CompileKeyed is like Compile for the mapping of a key-value sink, whose only key column has no name and is configured
// in the field key.
func CompileKeyed(t *resource.Table, at string, withState bool) (*Plan, error) {
	key, err := filter.NewValues(withState).Value(string(t.Upsert[""].Value), at+".key")
	if err != nil {
		return nil, err
	}
	p, err := Compile(t, at, withState)
	if err != nil {
		return nil, err
	}
	p.Keys[0].value = expression{key}
	return p, nil
}
