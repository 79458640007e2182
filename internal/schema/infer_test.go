package schema

import (
	"encoding/json"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

func draftOfAll(t interface{ Fatal(...any) }, all []string) *JSON {
	d := &Draft{}
	for _, doc := range all {
		if _, ok := d.Add([]byte(doc)); !ok {
			t.Fatal("no JSON: " + doc)
		}
	}
	text, err := json.Marshal(d.Schema())
	if err != nil {
		t.Fatal(err)
	}
	s, problem := ParseJSON(text, nil)
	if len(problem) > 0 {
		t.Fatal(string(text), problem)
	}
	return s
}

func anyValue(remainingDepth int) *rapid.Generator[any] {
	return rapid.Custom(func(t *rapid.T) any {
		kinds := 7
		if remainingDepth == 0 {
			kinds = 5
		}
		switch rapid.IntRange(0, kinds-1).Draw(t, "kind") {
		case 0:
			return nil
		case 1:
			return rapid.Bool().Draw(t, "bool")
		case 2:
			return rapid.StringN(0, 3, -1).Draw(t, "text")
		case 3:
			return rapid.IntRange(-5, 5).Draw(t, "whole")
		case 4:
			return rapid.Float64Range(-5, 5).Draw(t, "number")
		case 5:
			return rapid.SliceOfN(anyValue(remainingDepth-1), 0, 3).Draw(t, "list")
		}
		return rapid.MapOfN(rapid.SampledFrom([]string{"a", "b", "c", "", "x y"}), anyValue(remainingDepth-1), 0, 4).Draw(t,
			"object")
	})
}

func TestInferredSchemaAcceptsSamples(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []string
		for _, v := range rapid.SliceOfN(anyValue(3), 1, 6).Draw(t, "documents") {
			text, err := json.Marshal(v)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, string(text))
		}
		s := draftOfAll(t, all)
		for _, doc := range all {
			if m := s.Check([]byte(doc)); m != nil {
				t.Fatalf("%s is invalid: %s", doc, m.Error())
			}
		}
	})
}

func TestInferredSchemaRequiresCommonFields(t *testing.T) {
	s := draftOfAll(t, []string{`{"buyer": "a", "total": 1}`, `{"buyer": "b", "total": 1.5, "note": null}`})
	for doc, fits := range map[string]bool{`{"buyer": "c", "total": 2}`: true, `{"total": 2}`: false,
		`{"buyer": 1, "total": 2}`: false} {
		if (s.Check([]byte(doc)) == nil) != fits {
			t.Errorf("%s: want valid = %v", doc, fits)
		}
	}
}

func TestInferredMaps(t *testing.T) {
	var all []string
	for i := range 300 {
		all = append(all, fmt.Sprintf(`{"by": {"customer-%d": {"n": %d}}}`, i, i))
	}
	s := draftOfAll(t, all)
	if m := s.Check([]byte(`{"by": {"another": {"n": 1}}}`)); m != nil {
		t.Errorf("another name: %s", m.Error())
	}
	if m := s.Check([]byte(`{"by": {"another": {"n": "x"}}}`)); m == nil {
		t.Error("its value may be anything")
	}
}
