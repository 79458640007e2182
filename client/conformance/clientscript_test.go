package conformance

import (
	"io"
	"strings"
	"testing"
)

func TestBadClientScripts(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing":          "no steps",
		"connect\n{}":        "bad:2: the line does not start with a keyword",
		"hello":              "unknown script keyword",
		"call {":             "bad:1",
		"expect a":           "expect has 1 arguments, want 2",
		"expect d Head":      "unknown server",
		"expect a Tail":      "unknown method",
		"members a@d":        "unknown server",
		"cut {}":             "takes no JSON object",
		"status unavailable": "invalid code",
		"reset 11":           "unknown HTTP/2 error code",
		"refuse a 42":        "invalid HTTP status",
		"quiet long":         "invalid duration",
		"always often":       "invalid syntax",
	} {
		if _, err := ParseClient("bad", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestScriptsMayHaveByteOrderMarkAndCRLF(t *testing.T) {
	if s, err := ParseClient("s", "\ufeff# comment\r\nconnect {}\r\n\tcut \r\n"); err != nil || len(s.steps) != 2 {
		t.Fatal(s, err)
	}
}

func TestVariables(t *testing.T) {
	vars, want := variables{}, map[string]any{"id": "$id"}
	for i, c := range []struct {
		got   any
		match bool
	}{{nil, false}, {"first", true}, {"first", true}, {"second", false}} {
		if err := vars.match("it", want, map[string]any{"id": c.got}); (err == nil) != c.match {
			t.Errorf("%d: %v", i, err)
		}
	}
	if err := match("it", "$5", "$6"); err == nil {
		t.Error("a handler script bound a variable")
	}
}

func TestBadDriverOutput(t *testing.T) {
	for output, want := range map[string]string{
		"":                       "the driver exited",
		"starting\n":             "log to standard error",
		`{"id": 1}`:              "not an item, a result or an error",
		`{"id": 9, "item": {}}`:  "never sent",
		`{"id": 1, "error": {}}`: "want a result",
	} {
		calls, in := io.Pipe()
		out, messages := io.Pipe()
		go func() {
			_, _ = calls.Read(make([]byte, 1024))
			_, _ = io.WriteString(messages, output)
			messages.Close()
		}()
		_, err := NewDriver(in, out).Do(t.Context(), "c", map[string]any{"op": "close"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", output, err)
		}
	}
}
