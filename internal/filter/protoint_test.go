package filter

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/filter/int64mark"
)

// protoState has E0 after each 64-bit integer. small is a 32-bit one, and code is a string.
var protoState = string(int64mark.Mark([]byte(`{"zero":0E0,"one":1E0,"id":1000000E0,"low":-9223372036854775808E0,` +
	`"high":18446744073709551615E0,"odd":9007199254740993E0,"small":1,"code":"1","ids":[1E0,20E0],` +
	`"names":{"1":"ann"},"sums":{"a":1E0,"b":2E0,"c":3E0,"d":4E0},"lines":[{"n":1E0,"small":1},{"n":2E0,"small":2}]}`)))

// resultText returns the result of an expression as JSON, or "missing" or "error".
func resultText(x *Value, s *Scope) string {
	switch result, err := x.Eval(s); {
	case err != nil:
		return "error"
	case result.Kind == None:
		return "missing"
	default:
		return string(result.AppendJSON(nil))
	}
}

func compileValue(t *testing.T, l *Language, text string) *Value {
	t.Helper()
	x, err := l.Value(text, "value")
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return x
}

// The two models are the state with only strings, as release 0.4 read it, and with only numbers, as release 0.5 did.
func TestInt64IsTextAndNumber(t *testing.T) {
	numbers := strings.TrimSpace(protoState)
	texts := string(int64mark.Quote([]byte(numbers), int64mark.Of([]byte(protoState))))
	l := NewValues(true)
	for model, forms := range map[string][]string{
		texts: {
			`X == "1"`, `"1" == X`, `X != "0"`, `"-9223372036854775808" != X`, `X == "01"`, `X == "1.0"`, `X == state.code`,
			`X in ["0", "18446744073709551615"]`, `X in [state.code]`, `"1" in [X]`, `X in state.names`, `X in {"1": 2}`,
			`state.names[X]`, `{"1": "a"}[X]`, `has({"1": {"a": 1}}[X].a)`, `{X: true}`, `{X: 2}["1"]`, `{X: 2}[X]`,
			`[X, "20"] == state.ids`, `{"a": [X]} == {"a": ["1"]}`, `[X].exists(id, id == "1")`, `(true ? X : "") == "1"`,
			`"#" + X`, `X + key`, `X + "-" + X`, `X > "0"`, `"5" <= X`, `string(X)`, `string(dyn(X))`, `bytes(X)`, `bool(X)`,
			`size(X)`, `X.size()`, `X.startsWith("-")`, `"a1".endsWith(X)`, `X.contains("00")`, `X.matches("^1")`, `X.trim()`,
			`X.substring(0, size(X) - 1)`, `"a".replace("a", X)`, `X.split("0")`, `(state.ids + [X]).join(",")`, `parseJSON(X)`,
			`int(X)`, `uint(X)`, `double(X)`, `duration(X + "s")`, `[X].map(n, "#" + n)`, `state.absent || X.endsWith("1")`,
			`sum(state.lines.map(l, size(X) + size(l.absent)))`,
		},
		numbers: {
			`X`, `dyn(X)`, `X == 1`, `1.0 != X`, `X == 9007199254740992`, `X == state.small`, `X == state.one`, `X == null`,
			`X in [0, 1]`, `1 in [X]`, `X in state.ids`, `X in {1: 2}`, `{1: "a"}[X]`, `{X: 2}[1]`, `state.ids[X]`,
			`X + 1`, `X + X`, `X / 8`, `X % 2`, `-X`, `2 * X`, `X < state.id`, `0 < X`, `abs(X)`, `round(X, -1)`, `sum([X, 1])`,
			`type(X) == double`, `state.ids.filter(n, n > X)`, `[X] == [1]`, `state.small == "1"`, `"#" + state.small`,
			`state.code == 1`, `"1" in [state.small]`,
		},
	} {
		for _, form := range forms {
			for _, field := range []string{"zero", "one", "id", "low", "high", "odd", "ids[0]", "sums.a", "lines[1].n"} {
				text := strings.ReplaceAll(form, "X", "state."+field)
				// The second variant always runs the program that accepts protoInts.
				for _, text := range []string{text, `[dyn(` + text + `), state.code == key][0]`} {
					x := compileValue(t, l, text)
					want := resultText(x, scope(t, order(), model))
					if got := resultText(x, scope(t, order(), protoState)); got != want {
						t.Errorf("%s: got %s, want %s", text, got, want)
					}
				}
			}
		}
	}
}

func TestInt64InItems(t *testing.T) {
	for _, c := range []struct{ list, column, want string }{
		{`state.ids`, `item == "1" && item == 1`, `[false true]`},
		{`state.lines`, `[item.n, item.n == "1", item.small == "1"]`, `[[1,true,false] [2,false,false]]`},
		{`state.lines.filter(l, l.n > 1)`, `"#" + item.n`, `["#2"]`},
		{`[state.one, state.small]`, `"#" + item`, `["#1" error]`},
		{`state.sums.map(k, {"k": k, "n": state.sums[k]})`, `[item.k, "" + item.n]`, `[["a","1"] ["b","2"] ["c","3"] ["d","4"]]`},
	} {
		s := scope(t, order(), protoState)
		split := compileValue(t, NewValues(true), c.list)
		column := compileValue(t, NewRowValues(true), c.column)
		list, err := split.Eval(s)
		var got []string
		for range split.Items(s, list) {
			got = append(got, resultText(column, s))
		}
		slices.Sort(got)
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s of %s: got %s, %v; want %s", c.column, c.list, got, err, c.want)
		}
	}
}

func TestInt64InConstraints(t *testing.T) {
	for text, want := range map[string]string{
		`state.zero == "0"`: `true`, `state.id.trim()`: `"1000000"`,
		`state.id`: `1000000`, `string(state.id)`: `"1e+06"`, // stored claims have the hashes of these two
	} {
		if got := resultText(compileValue(t, NewConstraintValues(), text), scope(t, order(), protoState)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestOrdinaryExpressionsIgnoreInt64Text(t *testing.T) {
	for _, text := range []string{
		`state.id`, `state.id == 0`, `state.id * 2 > state.one`, `state.code in ["open", ""]`, `state.code == "open"`,
		`state.code.lower() + key`, `string(int(state.id))`, `key == "1" && state.id != null`, `state.ids.all(n, n != 0)`,
	} {
		x := compileValue(t, NewValues(true), text)
		s := scope(t, order(), protoState)
		if _, err := x.Eval(s); err != nil || x.MayUseInt64Text() || s.state.proto.quoted != nil {
			t.Errorf("%s: got the error %v or a use of the text form, want neither", text, err)
		}
	}
}
