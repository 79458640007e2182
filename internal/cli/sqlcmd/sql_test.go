package sqlcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

func TestSplitStatements(t *testing.T) {
	for text, want := range map[string][]string{ // the last string is the rest
		"select 1; select 2;\n":           {"select 1", "select 2", ""},
		"select ';''', \";\", [;], `;`;x": {"select ';''', \";\", [;], `;`", "x"},
		"select 1 -- it's;\n/* ; */ + 2;": {"select 1 -- it's;\n/* ; */ + 2", ""},
		";; /* a */ -- b\n":               {""},
		"/* a;\n":                         {"/* a;\n"},
		"select 'a;\n":                    {"select 'a;\n"},
	} {
		statements, rest := splitStatements(text)
		if diff := cmp.Diff(want, append(statements, rest)); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}

func TestParseParameter(t *testing.T) {
	for text, want := range map[string]any{
		"m-1": "m-1", "007": "007", `"7"`: "7", " 7": " 7", "[1]": "[1]", "null": nil, "true": true, "1.5": 1.5,
		"9007199254740993": int64(9007199254740993), "99999999999999999999": client.Decimal("99999999999999999999"),
		"0.10": 0.1, "1e3": 1000.0, "12345678901234567890.123": client.Decimal("12345678901234567890.123"),
	} {
		if got := parseParameter(text); got != want {
			t.Errorf("%s: got %#v, want %#v", text, got, want)
		}
	}
}

func TestHasNamedParameters(t *testing.T) {
	for sql, want := range map[string]bool{
		"select :member": true, "select 1+@a": true, "select $ä": true, "select ?, $1": false, "select ?, 'a@b', \":c\" -- :d": false,
	} {
		if got := hasNamedParameters(sql); got != want {
			t.Errorf("%s: got %t", sql, got)
		}
	}
}

func TestDecodeScript(t *testing.T) {
	for input, want := range map[string]string{
		"é;": "é;", "\ufeffé;": "é;", "\xff\xfe\xe9\x00;\x00": "é;", "\xfe\xff\x00\xe9\x00;": "é;", "'\xe9';": "'\xe9';",
	} {
		if got, _ := decodeScript(strings.NewReader(input)).ReadString('\n'); got != want {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}

func TestMemberNamesAreUnique(t *testing.T) {
	// SQLite itself names a subquery's repeated column key:1.
	got := memberNames([]client.Column{{Name: "key"}, {Name: "key:1"}, {Name: "key"}})
	if diff := cmp.Diff([]string{"key", "key:1", "key:2"}, got); diff != "" {
		t.Error(diff)
	}
}

func printed(t *testing.T, format string, names []string, rows ...[]any) string {
	t.Helper()
	var out bytes.Buffer
	result := &client.QueryResult{Rows: rows}
	for _, name := range names {
		result.Columns = append(result.Columns, client.Column{Name: name})
	}
	if err := newPrinter(&command.App{Env: command.Env{Out: &out, Err: &out}}, format).print(result); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestCSVKeepsFormulasAsText(t *testing.T) {
	got := printed(t, "csv", []string{"=a"}, []any{"=1+1"}, []any{" @x"}, []any{"\tx"}, []any{"＋1"}, []any{"-1"}, []any{int64(-1)}, []any{client.Decimal("-1.10")},
		[]any{"a=b"}, []any{nil}, []any{"a,\"b"})
	if want := "'=a\n'=1+1\n' @x\n'\tx\n'＋1\n'-1\n-1\n-1.10\na=b\n\"\"\n\"a,\"\"b\"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONValues(t *testing.T) {
	got := printed(t, "json", strings.Fields("a a c d e f g h"), []any{int64(math.MaxInt64), client.Decimal("1.10"), time.Unix(0, 5).UTC(), json.RawMessage("{\n\"x\": 1.0}"),
		[]byte{255}, math.Inf(-1), nil, "\"\n"})
	want := `{"a":9223372036854775807,"a:1":"1.10","c":"1970-01-01T00:00:00.000000005Z","d":{"x":1.0},"e":{"base64":"/w=="},"f":"-Infinity","g":null,"h":"\"\n"}` + "\n"
	if got != want {
		t.Errorf("got %s want %s", got, want)
	}
}

func TestCaretAccountsForWideCharacters(t *testing.T) {
	err := pointAtMistake(&client.Error{Details: map[string]string{"sql_offset": "16"}}, "select\n\t'日',  titel\r\nfrom loans")
	var hinted command.HintedError
	errors.As(err, &hinted)
	if diff := cmp.Diff([]string{"line 2:  '日',  titel", "                ^"}, hinted.Lines); diff != "" {
		t.Error(diff)
	}
}
