package mirror

import (
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Text returns the content of a JSON string, and any other value unchanged. The result may share memory with v.
func Text(v tabledef.Value) []byte {
	if len(v) < 2 || v[0] != '"' {
		return v
	}
	return jsonwalk.Unquote(v)
}

// unchanged stands for a value that an event omits because the target already has it. No JSON value is empty.
var unchanged = tabledef.Value{}

func isUnchanged(v tabledef.Value) bool { return v != nil && len(v) == 0 }

// appendIdentity appends an unambiguous encoding of values, for use as a map key.
func appendIdentity(to []byte, values tabledef.Row) []byte {
	for _, v := range values {
		to = append(append(to, v...), 0) // JSON contains no NUL
	}
	return to
}
