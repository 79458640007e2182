package command

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestTarget(t *testing.T) {
	for given, want := range map[string]Target{
		"orders":      {"orders", "", false},
		"orders/":     {"orders", "", true},
		"orders/42":   {"orders", "42", true},
		"files/a/b.c": {"files", "a/b.c", true},
	} {
		got, err := ParseTarget(given)
		if err != nil || got != want || got.String() != given {
			t.Errorf("%q is %+v (%s), %v", given, got, got, err)
		}
	}
	for _, given := range []string{"", "/42"} {
		if _, err := ParseTarget(given); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%q: %v", given, err)
		}
	}
}

func TestReadData(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "@" + path
	}
	for name, c := range map[string]struct{ argument, declared, data, contentType string }{
		"JSON":                    {`{"a":1}`, "", `{"a":1}`, "application/json"},
		"a number":                {"12", "", "12", "application/json"},
		"text":                    {"hello", "", "hello", "text/plain"},
		"a pipe":                  {"-", "", "from a pipe", "text/plain"},
		"two at":                  {"@@ann please call", "", "@ann please call", "text/plain"},
		"an at alone":             {"@@", "", "@", "text/plain"},
		"more of them":            {"@@@x", "", "@@x", "text/plain"},
		"a file":                  {file("a", "from a file"), "", "from a file", "text/plain"},
		"JSON with a line end":    {file("b.json", "{\"a\":1}\n"), "", "{\"a\":1}\n", "application/json"},
		"a mark":                  {file("c.json", "\ufeff{}"), "", "{}", "application/json"},
		"a mark, without name":    {file("c", "\ufeff{}"), "", "{}", "application/json"},
		"UTF-16":                  {file("d.json", "\xff\xfe1\x002\x00"), "", "12", "application/json"},
		"a log":                   {file("e.log", "[INFO] started\n"), "", "[INFO] started\n", "text/plain"},
		"JSON in a text":          {file("f.txt", "[1]"), "", "[1]", "application/json"},
		"quotes, declared":        {"'[1]'", "text/plain", "'[1]'", "text/plain"},
		"a quoted word":           {"'hello'", "", "'hello'", "text/plain"},
		"a log, declared":         {"[INFO] started", "text/plain", "[INFO] started", "text/plain"},
		"bytes":                   {file("g", "\x00\xff"), "", "\x00\xff", "application/octet-stream"},
		"JSON declared otherwise": {file("h.json", "{a}"), "text/x-template", "{a}", "text/x-template"},
	} {
		a := &App{Env: Env{In: strings.NewReader("from a pipe")}}
		if data, contentType, err := a.ReadData(c.argument, c.declared); err != nil || string(data) != c.data || contentType != c.contentType {
			t.Errorf("%s: %q of type %q, %v", name, data, contentType, err)
		}
	}
	for name, c := range map[string]struct {
		argument, declared string
		code               errs.Code
	}{
		"quotes taken away":   {"{a:1}", "", errs.Invalid},
		"quotes left there":   {`'{"a":1}'`, "", errs.Invalid},
		"its end missing":     {`[1, 2`, "", errs.Invalid},
		"blanks in front":     {file("i", "\n{\"a\":1,}"), "", errs.Invalid},
		"a comment":           {file("j.json", "// by hand\n{}"), "", errs.Invalid},
		"Latin-1":             {file("k.json", "{\"a\":\"Jos\xe9\"}"), "", errs.Invalid},
		"Latin-1 text":        {file("l", "Jos\xe9"), "text/plain", errs.Invalid},
		"declared to be JSON": {"hello", "application/json", errs.Invalid},
		"a missing file":      {"@" + dir + "/none", "", errs.NotFound},
		"an endless pipe":     {"-", "", errs.TooLarge},
	} {
		a := &App{Env: Env{In: rand.Reader}}
		if data, contentType, err := a.ReadData(c.argument, c.declared); errs.CodeOf(err) != c.code {
			t.Errorf("%s: %q of type %q, %v", name, data, contentType, err)
		}
	}
}

func TestMetadata(t *testing.T) {
	got, err := ParseMetadata([]string{"actor=ann", "note=a=b,c;d", "empty="})
	if err != nil || got["actor"] != "ann" || got["note"] != "a=b,c;d" || len(got) != 3 {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range [][]string{{"actor"}, {"=x"}, {"a=1", "a=2"}} {
		if _, err := ParseMetadata(bad); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%v: %v", bad, err)
		}
	}
}

func TestCheckArgOrder(t *testing.T) {
	for _, c := range []struct {
		first, second string
		ok            bool
	}{
		{"orders/7", "Placed", true}, {"orders", "orders/placed.v1", true}, {"orders/7", "{draft}", true}, {"Orders/7", "Placed", true},
		{"Placed", "orders/7", false}, {"orders/7", `{"total":5}`, false}, {"orders/7", `[1]`, false},
	} {
		if err := CheckArgOrder(c.first, c.second, "…"); (err == nil) != c.ok {
			t.Errorf("%s %s: %v", c.first, c.second, err)
		}
	}
}
