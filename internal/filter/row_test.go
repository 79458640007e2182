package filter

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
)

type testRow map[string]Result

func (r testRow) Names() []string { return slices.Sorted(maps.Keys(r)) }

func (r testRow) Column(name string) (Result, error) {
	if name == "failed" {
		return Result{}, errors.New("unknown")
	}
	return r[name], nil
}

func ruleScope(t *testing.T) *Scope {
	e := order()
	e.Data = []byte(`{"n": 2, "f": 0.1, "big": 9007199254740993, "exp": 1e18, "s": "0.20", "long": "1234567890123456789.5",
		"word": "a", "hex": "0x10", "half": "\ud83d", "no": null, "yes": true, "list": [1]}`)
	s := scope(t, e, "")
	s.SetRow(testRow{
		"i": {Kind: Number, Text: "7"}, "d": {Kind: Number, Computed: true, Text: "10000000000000000.10"},
		"t": {Kind: Time, Text: "2026-01-01T00:00:00.5Z"}, "s": {Kind: Text, Text: "1"}, "no": {Kind: Null},
		"j": {Kind: JSON, Text: `{"a":[1.50]}`},
	})
	return s
}

func TestRuleValues(t *testing.T) {
	const fails = "fails"
	language := NewRuleValues()
	for text, want := range map[string]string{
		`row.i / 2`: "3", `row.d + data.f`: "10000000000000000.2", `row.d + data.s`: "10000000000000000.3",
		`row.i + data.long`: "1234567890123456796.5", `data.s * data.s`: "0.04", `round(row.i * data.s)`: "1",
		`row.s + data.s`: `"10.20"`, `row.i > data.s`: "true", `data.s == 0.2`: "true", `data.s == "0.2"`: "false",
		`row.i + data.word`: fails, `row.i + data.hex`: fails, `row.no + 1`: fails, `row.i + data.absent`: "null",
		`row.no == null`: "true", `row.t + duration("1s")`: `"2026-01-01T00:00:01.5Z"`,
		`row.j.a[0]`: "1.50", `row.j.a[0] * 2`: "3", `size(row)`: "6", `"i" in row`: "true",
		`row.failed`: fails, `row.failed == null`: fails, `row.failed == null || true`: "true",
		`row`: `{"d":10000000000000000.10,"i":7,"j":{"a":[1.5]},"no":null,"s":"1","t":"2026-01-01T00:00:00.5Z"}`,
	} {
		x, err := language.Value(text, "f")
		if err != nil {
			t.Fatal(err)
		}
		result, err := x.Eval(ruleScope(t))
		got := string(result.AppendJSON(nil))
		if err != nil {
			got = fails
		}
		if got != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestDirectEvaluationEqualsCEL(t *testing.T) {
	operands := []string{
		"row.i", "row.d", "row.t", "row.s", "row.no", "row.j", "row.failed", "data.n", "data.f", "data.big", "data.exp", "data.s",
		"data.word", "data.half", "data.no", "data.yes", "data.list", "data.absent", "0", "1.5", "(row.i * data.s)",
	}
	language := NewRuleValues()
	for _, operator := range []string{"+", "/", "==", "<"} {
		for _, a := range operands {
			for _, b := range operands {
				text := fmt.Sprint(a, " ", operator, " ", b)
				x, err := language.Value(text, "f")
				if err != nil { // literals of different types
					continue
				}
				got, gotErr := x.root.eval(ruleScope(t))
				want, wantErr := x.root.(direct).general.eval(ruleScope(t))
				if got != want || (gotErr == nil) != (wantErr == nil) {
					t.Errorf("%s: got %v, %v; want %v, %v", text, got, gotErr, want, wantErr)
				}
			}
		}
	}
}
