// Package errfield presents an error about one field in another context, such as a resource or an HTTP body.
//
// Such an error names the field in its "field" detail, and usually starts its message with that name. The functions
// use only the details, so they work for any wording, and for errors from other nodes.
package errfield

import (
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Reason returns an error's message without the leading name of its field.
func Reason(err error) string {
	rest, named := cutField(errs.As(err))
	if named {
		return strings.TrimLeft(rest, ": ")
	}
	return rest
}

// Rename returns a copy of an error in which its field has another name.
func Rename(err error, name string) *errs.Error {
	e := errs.As(err)
	renamed := e.With("field", name)
	if rest, named := cutField(e); named {
		renamed.Message = name + rest
	}
	return renamed
}

func cutField(e *errs.Error) (rest string, named bool) {
	field := e.Details["field"]
	rest, named = strings.CutPrefix(e.Message, field)
	return rest, named && field != ""
}

// Unlocated returns an error's message without the place that its "file" and "line" details name.
func Unlocated(err error) string {
	e := errs.As(err)
	if e.Details["file"] == "" {
		return e.Message
	}
	return strings.ReplaceAll(e.Message, e.Details["file"]+":"+e.Details["line"]+": ", "")
}
