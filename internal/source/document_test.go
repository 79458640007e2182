package source

import (
	"testing"

	"pgregory.net/rapid"
)

// The examples from RFC 7396 whose target and patch are both objects.
func TestApply(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":"b"}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"b"}`, `{"b":"c"}`, `{"a":"b","b":"c"}`},
		{`{"a":"b","b":"c"}`, `{"a":null}`, `{"b":"c"}`},
		{`{"a":["b"]}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":{"b":"c"}}`, `{"a":{"b":"d","c":null}}`, `{"a":{"b":"d"}}`},
		{`{"a":[{"b":"c"}]}`, `{"a":[1]}`, `{"a":[1]}`},
		{`{"e":null}`, `{"a":1}`, `{"a":1}`},
		{`{}`, `{"a":{"bb":{"ccc":null}}}`, `{"a":{"bb":{}}}`},
		{`{"a":9007199254740993}`, ``, `{"a":9007199254740993}`},
	} {
		d := document{}
		for _, patch := range c[:2] {
			if err := d.apply([]byte(patch)); err != nil {
				t.Fatal(err)
			}
		}
		if got := string(d.encode()); got != c[2] {
			t.Errorf("%s + %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
	if err := (document{}).apply([]byte(`[1]`)); err == nil {
		t.Error("a list was accepted as a patch")
	}
}

// Applying the result of diff transforms one document into the other, for any sequence of changes.
func TestDiff(t *testing.T) {
	var object *rapid.Generator[string]
	member := func(t *rapid.T, depth int) string {
		if depth < 2 && rapid.Bool().Draw(t, "inner") {
			return rapid.Deferred(func() *rapid.Generator[string] { return object }).Draw(t, "object")
		}
		return rapid.SampledFrom([]string{"null", "1", `"x"`, "[1,2]", "{}"}).Draw(t, "value")
	}
	depth := 0
	object = rapid.Custom(func(t *rapid.T) string {
		depth++
		defer func() { depth-- }()
		text := "{"
		for i, name := range []string{"a", "b", "c"} {
			if i > 0 {
				text += ","
			}
			text += `"` + name + `":` + member(t, depth)
		}
		return text + "}"
	})
	rapid.Check(t, func(t *rapid.T) {
		now := document{}
		for range rapid.IntRange(0, 3).Draw(t, "before") {
			_ = now.apply([]byte(object.Draw(t, "patch")))
		}
		was := now.clone()
		for range rapid.IntRange(0, 3).Draw(t, "after") {
			_ = now.apply([]byte(object.Draw(t, "patch")))
		}
		patch := was.diff(now).encode()
		if err := was.apply(patch); err != nil || string(was.encode()) != string(now.encode()) {
			t.Fatalf("%v: %s gives %s, want %s", err, patch, was.encode(), now.encode())
		}
	})
}
