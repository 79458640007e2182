package filter

import (
	"strings"
	"testing"
)

// Nodes of different releases must agree on whether an event exceeds the step limit, so an update of the CEL library must
// not change these counts. They are those of release 0.6.
func TestStepCounts(t *testing.T) {
	e := withData(`{"n": 3, "list": [1, 2, 3, 4], "m": {"a": {"b": 1}}, "s": "` + strings.Repeat("x", 1000) + `"}`)
	for text, want := range map[string]uint64{
		`data.n + 1`:                               3,
		`data.n * data.n - data.n / 2.0`:           13,
		`data.s + data.s`:                          11,
		`data.s == data.s`:                         8,
		`data.s < data.s`:                          8,
		`data.list == data.list`:                   9,
		`data.n in data.list`:                      9,
		`data.n in [1, 2, 3]`:                      2,
		`data.missing + 1 > 2 || true`:             4,
		`data.n > 1 ? data.m.a.b : 0`:              3,
		`has(data.m.a) && !has(data.m.c)`:          7,
		`data.list.map(i, data.s + data.s).size()`: 110,
		`data.list.all(i, i > 0)`:                  23,
		`data.list.filter(i, i != 2)`:              59,
		`data.s.contains("xy")`:                    6,
		`data.s.startsWith(data.s)`:                11,
		`data.s.matches("^x+$")`:                   51,
		`data.s.upper()`:                           65,
		`string(data.n)`:                           3,
	} {
		x, err := values.Value(text, "f")
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		s := scope(t, e, "")
		if _, err := x.Eval(s); err != nil || s.steps != want {
			t.Errorf("%s took %d steps, want %d (%v)", text, s.steps, want, err)
		}
	}
}
