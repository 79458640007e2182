package entity

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// An oversized rejection keeps its code and is truncated to the size limits.
func TestLongRejections(t *testing.T) {
	details := map[string]string{}
	for i := range 1000 {
		details[fmt.Sprintf("line %04d", i)] = strings.Repeat("é", 200)
	}
	for _, d := range []Decision{
		{Code: "no", Message: "see the lines", Details: details},
		{Code: "no", Message: strings.Repeat("é", 1<<20), Details: details},
		{Code: strings.Repeat("é", 1<<20), Message: "\xff", Details: map[string]string{"a": strings.Repeat("x", 1<<20)}},
		{Code: "invalid", Message: "m", Details: map[string]string{"a": strings.Repeat("x", 1<<20), "field": "data.n"}},
	} {
		e := errs.As(rejectionError(&d))
		size := len(e.Message)
		for name, value := range e.Details {
			if size += len(name) + len(value); !utf8.ValidString(name + value) {
				t.Errorf("%q: %q", name, value)
			}
		}
		if size > maxRejectionBytes+maxTextBytes || len(e.Details) > maxDetails+2 || !utf8.ValidString(e.Message) || e.Message == "" {
			t.Errorf("%.20s: %d bytes, %d details, message %.20q", d.Code, size, len(e.Details), e.Message)
		}
		if e.Code == errs.Invalid && e.Details["field"] != "data.n" || e.Code == errs.Rejected && !strings.HasPrefix(d.Code, e.Details["rejection_code"]) {
			t.Errorf("%v %v", e.Code, e.Details)
		}
	}
}

func TestRejectionOmitsOnlyTheOversizedDetail(t *testing.T) {
	d := Decision{Code: "no", Details: map[string]string{"body": strings.Repeat("x", maxRejectionBytes), "id": "7"}}
	want := map[string]string{"rejection_code": "no", "id": "7", "details_left_out": "1"}
	if got := errs.As(rejectionError(&d)).Details; !maps.Equal(got, want) {
		t.Errorf("got %.20q, want %q", got, want)
	}
}
