package resource

import (
	"slices"
)

// The conversions that Committed applies to a value before it sends it to a database.
const (
	// AsText yields a string's content, or any other value's compact JSON with sorted keys.
	AsText = "text"
	// AsNumber is like AsText, but preserves numbers and booleans.
	AsNumber = "number"
	// AsInteger is like AsNumber, but rounds a number to an integer.
	AsInteger = "integer"
	// AsBytes decodes a base64 string. Any other value yields the bytes of its text.
	AsBytes = "bytes"
	// AsJSON yields compact JSON with sorted keys, even for a string or null.
	AsJSON = "json"
)

// CommittedValue describes how a Committed syncable fills a column or an argument of a statement.
type CommittedValue struct {
	// Select is a JSONPath. The value is replaced with the list of its matches. Default: none.
	Select string `json:"select,omitempty"`
	// As selects the conversion of the value. The database then parses and rounds the result. Default: none.
	As string `json:"as,omitempty" enum:"text,number,integer,bytes,json"`
	// Missing is the message with which an event fails if it lacks the value. Default: the event does not fail.
	Missing string `json:"missing,omitempty"`
}

// checkCommitted checks the fields that `gesta as committed` sets.
func (t *Table) checkCommitted(at string, report reportFunc) {
	if t.CommittedProjection && len(t.Statements) == 0 {
		report(at+"committed_projection", "requires statements")
	}
	for kind, list := range t.Statements {
		if slices.ContainsFunc(list, func(s Statement) bool { return s.Committed != nil && len(s.Committed) != len(s.Args) }) {
			report(at+"statements."+kind, "must have one entry in committed for each of the args")
		}
	}
}
