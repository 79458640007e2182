package errfield

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestReasonAndRename(t *testing.T) {
	for _, c := range []struct{ field, message, reason, renamed string }{
		{"topic", "topic is empty", "is empty", "x is empty"},
		{"set.a", "set.a: line 1: syntax", "line 1: syntax", "x: line 1: syntax"},
		{"from", "cannot read from there", "cannot read from there", "cannot read from there"},
		{"", "topic is empty", "topic is empty", "topic is empty"},
	} {
		err := errs.New(errs.Invalid, "%s", c.message).With("field", c.field)
		if got := Rename(err, "x"); got.Message != c.renamed || got.Details["field"] != "x" {
			t.Errorf("Rename(%q) = %q with %v, want %q with field x", c.message, got, got.Details, c.renamed)
		}
		if got := Reason(err); got != c.reason {
			t.Errorf("Reason(%q) = %q, want %q", c.message, got, c.reason)
		}
	}
}

func TestUnlocated(t *testing.T) {
	err := errs.New(errs.Invalid, "f:1: name is empty\nf:1: a.proto:1: syntax").With("file", "f").With("line", "1")
	if got, want := Unlocated(err), "name is empty\na.proto:1: syntax"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
