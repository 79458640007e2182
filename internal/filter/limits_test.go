package filter

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// doubled returns a map literal whose type contains that of x 2^n times.
func doubled(x string, n int) string {
	for range n {
		x = "{" + x + ":" + x + "}"
	}
	return x
}

func TestExpensiveCompilationsAreRejected(t *testing.T) {
	l := New()
	for name, text := range map[string]string{
		"chained loops":  "size([1]" + strings.Repeat(".map(x,{x:x})", 28) + ") > 0",
		"three loops":    "size([1]" + strings.Repeat(".map(x,"+doubled("x", 7)+")", 3) + ") > 0",
		"empty ranges":   strings.Repeat("[].all(x,", 10) + "true" + strings.Repeat(")", 10),
		"type variables": "[].all(a, [].all(b, [].all(c, a == " + doubled("b", 7) + " && b == " + doubled("c", 7) + ")))",
		"deep types":     "size([1]" + strings.Repeat(".map(x,"+strings.Repeat("[", 25)+"x"+strings.Repeat("]", 25)+")", 2) + ".map(x,[" + strings.Repeat("x,", 1000) + "x])) > 0",
		"repetitions":    `key.matches("` + strings.Repeat("x{1000}", 500) + `")`,
		"case folding":   `key.matches(r"(?i)` + strings.Repeat(`[B-\x{1e942}]`, 250) + `")`,
	} {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = l.Compile(text) })
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "limit") || allocations > 500_000 {
			t.Errorf("%s: %v allocations, error %v", name, allocations, err)
		}
	}
}

func TestOrdinaryExpressionsCompile(t *testing.T) {
	for _, text := range []string{
		strings.Repeat(`(has(data.a) ? data.a : {}).exists(k, k in []) || `, 30) + "false",
		"[" + strings.Repeat(`data.items.filter(i, i.n > 0).map(i, {i.sku: {"n": [i.n], "tags": [], "more": {}}}),`, 30) + "[]]",
		`data.a.map(a, {"b": a.b.map(b, {"c": b.c.map(c, {"d": [c, a, b], "m": metadata})})})`,
		`key.matches(r"(?i)^[\p{L}\p{N}а-я]{1,100}$")`,
	} {
		if _, err := values.Value(text, "f"); err != nil {
			t.Errorf("%.60s: %v", text, err)
		}
	}
}

func TestLoopInsideObject(t *testing.T) {
	x, err := values.Value(`{"n": data.n.filter(x, x > 1).map(x, x * 2.0)}`, "f")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := x.Eval(scope(t, withData(`{"n": [1, 2]}`), "")); got.Text != `{"n":[4]}` || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func withData(data string) eventwire.Recorded {
	e := order()
	e.Data = []byte(data)
	return e
}

func TestRepeatedReferencesAreBounded(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	numbers := "[" + strings.Repeat("1,", 199) + "1]"
	e := withData(`{"n": ` + numbers + `, "text": "` + strings.Repeat("x", 1<<20) + `"}`)
	for text, limit := range map[string]string{
		"data.n.map(x, data.text)":                     "expression_bytes",
		"[" + strings.Repeat("data,", 700) + "data]":   "expression_bytes",
		"data.n.map(x, data) == data.n.map(x, data)":   "where_steps",
		"data.n.map(x, data) in [data.n.map(x, data)]": "where_steps",
	} {
		x, err := values.Value(text, "f")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := x.Eval(scope(t, e, "")); errs.CodeOf(err) != errs.TooLarge || errs.As(err).Details["limit"] != limit {
			t.Errorf("%.50s: got %v, want the limit %s", text, err, limit)
		}
	}
}

func TestValuesOfOneEventShareTheStepLimit(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	x, err := values.Value("data.text.size() > 0", "f")
	if err != nil {
		t.Fatal(err)
	}
	s := scope(t, withData(`{"text": "`+strings.Repeat("x", 1<<20)+`"}`), "")
	for i := 0; i < 1000 && err == nil; i++ {
		_, err = x.Eval(s)
	}
	if errs.CodeOf(err) != errs.TooLarge {
		t.Fatalf("got %v, want too_large", err)
	}
	s.Set(s.view, nil)
	if _, err := x.Eval(s); err != nil {
		t.Errorf("the next event: %v", err)
	}
}

func TestPanicsBecomeErrors(t *testing.T) {
	e := order()
	e.ContentType = "application/protobuf"
	s := scope(t, e, "")
	s.view.JSON = func(*eventwire.View) []byte { panic("boom") }
	wantPanic := func(what string, err error) {
		t.Helper()
		if errs.CodeOf(err) != errs.Internal || errs.AsPanic(err) == nil || !strings.Contains(err.Error(), "boom") {
			t.Errorf("%s: got %v, want an internal error with the panic", what, err)
		}
	}
	for _, text := range []string{"data.a", "data.a > 1 || true", "data.a.all(x, x)", `data.a == "x"`} {
		condition, err := New().Compile(text)
		if err != nil {
			t.Fatal(err)
		}
		_, err = condition.Match(nil, s.view)
		wantPanic("Match "+text, err)
		_, err = condition.MatchStrict(nil, s.view)
		wantPanic("Answer "+text, err)
		value, _ := values.Condition(text, "f")
		s.Set(s.view, nil)
		_, err = value.IsTrue(s)
		wantPanic("Holds "+text, err)
	}
}
