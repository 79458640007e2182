package filter

import "strings"

// WithoutValues returns the message of an evaluation error without the CEL library's detail, which may quote values.
func WithoutValues(err error) string {
	const fails = "expression evaluation failed"
	before, after, cut := strings.Cut(err.Error(), fails)
	switch {
	case !cut:
		return before
	case strings.Contains(after, "type mismatch"):
		return before + fails + ": type mismatch"
	}
	return before + fails
}
