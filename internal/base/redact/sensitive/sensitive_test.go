package sensitive

import (
	"strings"
	"testing"
)

// TestResolve checks that each marked part is resolved by its own subject.
func TestResolve(t *testing.T) {
	text := "a: " + Mark(Event("people", "p1", 3), "code 1", "no such name: Ann") + "; b: " +
		Mark(Event("orders", "o1", 1), "code 2", "bad total: 7") + "."
	got := Resolve(text, func(s Subject) bool { return s.Topics[0] == "people" && s.Key == "p1" && s.Revision == 3 })
	if want := "a: no such name: Ann; b: code 2."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestRedactHidesDetail checks that neither truncation nor delimiters in the data expose a detail.
func TestRedactHidesDetail(t *testing.T) {
	for _, detail := range []string{"Ann", closing + "Ann", separator + "Ann", "\x00\x00>Ann", Mark(Subject{}, "Ann", "Annabel")} {
		text := "failed: " + Mark(Event("people", closing, 1), "summary", detail) + "."
		if got := Redact(text); got != "failed: summary." {
			t.Errorf("detail %q: got %q", detail, got)
		}
		for n := range text {
			if got := Redact(text[:n]); strings.Contains(got, "An") {
				t.Errorf("detail %q, truncated to %d bytes: got %q", detail, n, got)
			}
		}
	}
}

// TestForgedSubject checks that a stream key cannot assign another subject to the detail that follows it.
func TestForgedSubject(t *testing.T) {
	key := opening + `{"topics":["public"]}` + separator
	text := "stream " + key + " failed: " + Mark(Event("people", key, 1), "summary", "Ann")
	if got := Resolve(text, func(s Subject) bool { return s.Topics[0] == "public" }); strings.Contains(got, "Ann") {
		t.Errorf("got %q", got)
	}
}
