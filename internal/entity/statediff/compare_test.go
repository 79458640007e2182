package statediff

import (
	"encoding/json"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/internal/event"
)

var levels = []Strictness{Exact, Numeric, Lenient}

var examples = []struct {
	a, b                    string
	exact, numeric, lenient Verdict
	paths                   string // of the Exact comparison
}{
	{`{"a":1,"b":"<"}`, `{ "b": "\u003c", "a": 1 }`, Equal, Equal, Equal, ""},
	{`{"a":1,"a":2}`, `{"a":2}`, Equal, Equal, Equal, ""},
	{"\ufeff{}", `{}`, Equal, Equal, Equal, ""},

	{`{"a":1}`, `{"a":1.0}`, Different, Equal, Equal, ".a"},
	{`[100,-0,1e999]`, `[1E+2,0,10e998]`, Different, Equal, Equal, ".[] .[] .[]"},
	{`9007199254740993`, `9007199254740992`, Different, Different, Equal, "."},
	{`1`, `-1`, Different, Different, Different, "."},
	{`1`, `"1"`, Different, Different, Different, "."},

	{`{"a":[1,2,3]}`, `{"a":[2,1,3]}`, Reordered, Reordered, Reordered, ".a[] .a[]"},
	{`[[1,2],3]`, `[3,[2,1]]`, Reordered, Reordered, Reordered, ".[] .[]"},
	{`[1,{"a":2}]`, `[{"a":2.0},1]`, Different, Reordered, Reordered, ".[] .[]"},
	{`[1,1,2]`, `[1,2,2]`, Different, Different, Different, ".[]"},
	{`[1,1]`, `[1]`, Different, Different, Different, ".[]"},
	{`[[1],[2]]`, `[[1,2]]`, Different, Different, Different, ".[][] .[]"},
	{`[{"a":1,"b":2}]`, `[{"a":2,"b":1}]`, Different, Different, Different, ".[].a .[].b"},

	{`{"a":null}`, `{"a":[]}`, Different, Different, Equal, ".a"},
	{`[]`, `{}`, Different, Different, Equal, "."},
	{`{"a":null}`, `{}`, Different, Different, Different, ".a"},

	{`"2026-03-01T12:00:00.50+01:00"`, `"2026-03-01T11:00:00.5Z"`, Different, Different, Equal, "."},
	{`"2026-03-01T12:00:00+01:00"`, `"2026-03-01T12:00:00Z"`, Different, Different, Different, "."},

	{`binary`, `binary`, Equal, Equal, Equal, ""},
	{`binary`, `{}`, Undecodable, Undecodable, Undecodable, "."},
	{``, `null`, Undecodable, Undecodable, Undecodable, "."},
	{`{} 1`, `{} 2`, Undecodable, Undecodable, Undecodable, "."},

	{"[\"\xe9\",1]", "[\"\xe9\", 1]", Equal, Undecodable, Equal, ""},
	{"[\"\xe9\",1]", "[\"\xe9\",2]", Different, Undecodable, Different, ".[]"},
	{"\"\xfe\"", "\"\xff\"", Equal, Undecodable, Equal, ""},
}

func compareText(a, b string, s Strictness) Result {
	return Compare(event.Payload{Data: []byte(a)}, event.Payload{Data: []byte(b)}, s, nil)
}

func TestExamples(t *testing.T) {
	for _, c := range examples {
		for s, want := range map[Strictness]Verdict{Exact: c.exact, Numeric: c.numeric, Lenient: c.lenient} {
			if got := compareText(c.a, c.b, s).Verdict; got != want {
				t.Errorf("%s and %s are %s at strictness %d, want %s", c.a, c.b, got, s, want)
			}
		}
		var paths []string
		for _, d := range slices.Collect(compareText(c.a, c.b, Exact).Differences()) {
			paths = append(paths, "."+d.Path.String())
		}
		if got := strings.Join(paths, " "); got != c.paths {
			t.Errorf("%s and %s differ at %q, want %q", c.a, c.b, got, c.paths)
		}
	}
}

func TestContentTypes(t *testing.T) {
	convert := func(p event.Payload) event.Payload {
		if p.ContentType == "described" {
			p.ContentType = "application/json"
		}
		return p
	}
	for contentType, want := range map[string]Verdict{
		"application/json; charset=utf-8": Equal,
		"application/x-json":              Equal,
		"described":                       Equal,
		"application/protobuf":            Undecodable,
	} {
		a := event.Payload{ContentType: contentType, Data: []byte("1 ")}
		b := event.Payload{ContentType: contentType, Data: []byte("1\n")}
		if got := Compare(a, b, Exact, convert).Verdict; got != want {
			t.Errorf("%s: got %s, want %s", contentType, got, want)
		}
	}
}

func TestIdenticalBytesAreNotDecoded(t *testing.T) {
	state := event.Payload{Data: []byte(`{"a":[1]}`)}
	if n := testing.AllocsPerRun(10, func() { Compare(state, state, Lenient, nil) }); n != 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}

func TestCanonicalNumberKeepsTheValue(t *testing.T) {
	numbers := rapid.StringMatching(`-?(0|1[01]{0,2})(\.[01]{1,2})?([eE][-+]?0?[012])?`)
	rapid.Check(t, func(t *rapid.T) {
		byValue := map[string]json.Number{}
		for _, text := range rapid.SliceOfN(numbers, 20, 20).Draw(t, "numbers") {
			canonical := canonicalNumber(json.Number(text))
			want, _ := new(big.Rat).SetString(text)
			if got, _ := new(big.Rat).SetString(string(canonical)); got.Cmp(want) != 0 {
				t.Fatalf("%s became %s, want the same value", text, canonical)
			}
			if earlier, ok := byValue[want.String()]; ok && earlier != canonical {
				t.Fatalf("%s became %s, want %s", text, canonical, earlier)
			}
			byValue[want.String()] = canonical
		}
	})
}

// drawPair returns a value and a copy with shuffled arrays. If it changes a leaf of the copy, it sets changed.
func drawPair(t *rapid.T, depth int, changed *bool) (a, b any) {
	shape := rapid.IntRange(0, 3).Draw(t, "shape")
	if shape == 3 || depth == 0 {
		leaf := rapid.SampledFrom([]any{nil, true, 1, 2, "1", "[0]"}).Draw(t, "leaf")
		if rapid.IntRange(0, 9).Draw(t, "change") == 5 {
			*changed = true
			return leaf, "changed"
		}
		return leaf, leaf
	}
	x, y := make([]any, 3), make([]any, 3)
	for i := range x {
		x[i], y[i] = drawPair(t, depth-1, changed)
	}
	if shape == 2 {
		return map[string]any{"a": x[0], "b": x[1:]}, map[string]any{"a": y[0], "b": y[1:]}
	}
	return x, rapid.Permutation(y).Draw(t, "order")
}

func TestVerdictMatchesTheEdit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		changed := false
		a, b := drawPair(t, 3, &changed)
		want := Reordered
		switch {
		case changed:
			want = Different
		case reflect.DeepEqual(a, b):
			want = Equal
		}
		x, _ := json.Marshal(a)
		y, _ := json.MarshalIndent(b, "", " ")
		for _, s := range levels {
			if got := compareText(string(x), string(y), s).Verdict; got != want {
				t.Fatalf("%s and %s are %s at strictness %d, want %s", x, y, got, s, want)
			}
		}
	})
}

// FuzzCompare checks that a verdict is symmetric, agrees with the differences, and is no worse at a more lenient level.
func FuzzCompare(f *testing.F) {
	for _, c := range examples {
		f.Add(c.a, c.b)
	}
	rank := map[Verdict]int{Equal: 0, Reordered: 1, Different: 2, Undecodable: 3}
	f.Fuzz(func(t *testing.T, a, b string) {
		isUTF8 := utf8.ValidString(a) && utf8.ValidString(b)
		stricter := Undecodable
		for _, s := range levels {
			r := compareText(a, b, s)
			if got := compareText(b, a, s).Verdict; got != r.Verdict {
				t.Errorf("strictness %d: the swapped states are %s, want %s", s, got, r.Verdict)
			}
			if n := len(slices.Collect(r.Differences())); (n == 0) != (r.Verdict == Equal) {
				t.Errorf("strictness %d: %s states have %d differences", s, r.Verdict, n)
			}
			if isUTF8 && rank[r.Verdict] > rank[stricter] {
				t.Errorf("strictness %d: got %s, want at worst %s", s, r.Verdict, stricter)
			}
			stricter = r.Verdict
		}
	})
}
