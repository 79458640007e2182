package cli

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

func TestTarget(t *testing.T) {
	for given, want := range map[string]target{
		"orders":      {"orders", "", false},
		"orders/":     {"orders", "", true},
		"orders/42":   {"orders", "42", true},
		"files/a/b.c": {"files", "a/b.c", true},
	} {
		got, err := parseTarget(given)
		if err != nil || got != want || got.String() != given {
			t.Errorf("%q is %+v (%s), %v", given, got, got, err)
		}
	}
	for _, given := range []string{"", "/42"} {
		if _, err := parseTarget(given); errs.CodeOf(err) != errs.Invalid {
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
		a := &app{Env: Env{In: strings.NewReader("from a pipe")}}
		if data, contentType, err := a.readData(c.argument, c.declared); err != nil || string(data) != c.data || contentType != c.contentType {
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
		a := &app{Env: Env{In: rand.Reader}}
		if data, contentType, err := a.readData(c.argument, c.declared); errs.CodeOf(err) != c.code {
			t.Errorf("%s: %q of type %q, %v", name, data, contentType, err)
		}
	}
}

func TestMetadata(t *testing.T) {
	got, err := parseMetadata([]string{"actor=ann", "note=a=b,c;d", "empty="})
	if err != nil || got["actor"] != "ann" || got["note"] != "a=b,c;d" || len(got) != 3 {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range [][]string{{"actor"}, {"=x"}, {"a=1", "a=2"}} {
		if _, err := parseMetadata(bad); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%v: %v", bad, err)
		}
	}
}

func TestKeyFrom(t *testing.T) {
	e := &client.Event{ID: "i", Type: "T", Source: "s", Metadata: map[string]string{"tenant": "acme"}, Data: []byte(`{"order":{"id":"o-1","n":7,"list":[]}}`)}
	for name, want := range map[string]string{
		"subject": "sub", "none": "", "source": "s", "type": "T", "id": "i", "tenant": "acme", "data.order.id": "o-1", "data.order.n": "7",
	} {
		key, err := parseKeyFrom(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := key("sub", e); err != nil || got != want {
			t.Errorf("%s gives %q, %v; want %q", name, got, err, want)
		}
	}
	for _, name := range []string{"missing", "data.order.list", "data.order", "data.no", "data.order.id.deeper"} {
		key, err := parseKeyFrom(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := key("sub", e); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s gives %q, %v", name, got, err)
		}
	}
	if _, err := parseKeyFrom("data"); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("data: %v", err)
	}
}

func TestNormalizeNumber(t *testing.T) {
	for text, want := range map[string]string{
		"1001": "1001", "1001.0": "1001", "1.001e3": "1001", "10010E-1": "1001", "0.0010": "0.001", "1.5e-3": "0.0015", "-0": "0", "-0.0e9": "0",
		"-7.50": "-7.5", "12345678901234567890.10": "12345678901234567890.1", "1e400": "1e400", "true": "true", "0": "0", "1e2": "100",
	} {
		if got := normalizeNumber(text); got != want {
			t.Errorf("%s is formatted as %s, want %s", text, got, want)
		}
	}
}

func TestShellWord(t *testing.T) {
	for given, want := range map[string]string{"orders/42": "orders/42", "a b": "'a b'", "it's": `'it'\''s'`, "": "''", "$x": "'$x'"} {
		if got := usertext.ShellWord(given); got != want {
			t.Errorf("%q is %s, want %s", given, got, want)
		}
	}
}
