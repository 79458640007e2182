package constraint

import (
	"context"
	"encoding/json"
	"math/big"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

func uniqueResource(change uint64, where, value resource.Expression) resource.Resource {
	spec, _ := json.Marshal(resource.Unique{Topic: "user", Where: where, Value: value})
	return resource.Resource{Kind: resource.KindUnique, Name: "c", ID: "c_1", Versions: []resource.Version{{Change: change, Spec: spec}}}
}

func tagOf(where, value resource.Expression, field string) (string, error) {
	claims, err := NewSet(uniqueResource(1, where, value)).Claims([]byte("k"), &event.Payload{Data: []byte(`{"v":` + field + `}`)})
	if err != nil || len(claims.Values) == 0 {
		return "", err
	}
	return claims.Values[0].Tag, nil
}

func TestEqualValuesHaveEqualTags(t *testing.T) {
	classes := [][]string{
		{`null`, `[1,null]`, `[[null]]`}, {`1`, `1.0`, `10e-1`, `0.01E+2`}, {`-1`}, {`10`, `1e1`}, {`0`, `-0`, `0.0e5`},
		{`9007199254740992`}, {`9007199254740993`}, {`"1"`, `"\u0031"`}, {`"1e0"`}, {`""`}, {`true`}, {`"true"`}, {`[]`},
		{`[1]`, `[ 1.0 ]`}, {`["ab","c"]`}, {`["a","bc"]`}, {`[["a"],"bc"]`}, {`[["a","bc"]]`},
	}
	classOf := map[string]int{"": 0}
	for i, class := range classes {
		for j, value := range class {
			tag, err := tagOf("", "state.v", value)
			if got, seen := classOf[tag]; err != nil || (seen && got != i) || (!seen && (j > 0 || i == 0)) {
				t.Errorf("%s has the tag %q of %v (%v)", value, tag, classes[got], err)
			}
			classOf[tag] = i
		}
	}
}

// Tags are stored, and must not depend on how an expression is evaluated.
func TestTagsAreStable(t *testing.T) {
	const want = "X9_CLfoU95BuxkPjY7PpydQ66H5EsA"
	for _, value := range []resource.Expression{`state.v.trim().lower()`, `(state.v + "").trim().lower()`, `key == "k" ? "änn" : ""`} {
		if got, err := tagOf("", value, `" \u00c4nN"`); got != want {
			t.Errorf("%s has the tag %q (%v), want %q", value, got, err, want)
		}
	}
}

func TestEvaluationFailsWithoutQuotingTheState(t *testing.T) {
	for _, c := range []struct {
		where, value resource.Expression
		field        string
	}{
		{"", "state.other", `1`}, {"", "state.other.lower()", `1`}, {"", "[state.v, state.other]", `1`},
		{"state.other", "state.v", `1`}, {"state.v", "state.v", `"secret"`}, {"", "state.v.lower()", `null`},
		{"", "timestamp(state.v)", `"secret"`}, {"", "state.v", `[{"secret":1}]`}, {"", "state.v", `1e99999999999`},
		{"", "state.v", `[[[[[[[[[1]]]]]]]]]`}, {"", "state.v", `secret`},
	} {
		if _, err := tagOf(c.where, c.value, c.field); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v: got %v", c, err)
		}
	}
}

func FuzzCanonicalNumber(f *testing.F) {
	for _, text := range []string{"0", "-12.300e-2", "1000", "0.00100E+3"} {
		f.Add(text)
	}
	number := regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d{1,3})?$`)
	f.Fuzz(func(t *testing.T, text string) {
		canonical, err := canonicalNumber(text)
		if !number.MatchString(text) {
			return
		}
		want, _ := new(big.Rat).SetString(text)
		digits, _ := want.FloatPrec()
		other, _ := canonicalNumber(want.FloatString(digits))
		if got, ok := new(big.Rat).SetString(canonical); err != nil || !ok || got.Cmp(want) != 0 || other != canonical {
			t.Errorf("%s became %s (%v), and %s in another notation", text, canonical, err, other)
		}
	})
}

// fixedStore holds resources at version 9.
type fixedStore []resource.Resource

func (fixedStore) Refresh(context.Context) error { return nil }
func (fixedStore) ResourceVersion() uint64       { return 9 }
func (s fixedStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return s, 9, nil
}

// The leader accepts a commit only if the owner had the same definitions, whichever of them is stale.
func TestFenceRejectsOtherDefinitions(t *testing.T) {
	stores := []fixedStore{nil, {uniqueResource(1, "", "state.a")}, {uniqueResource(2, "", "state.b")}}
	for i, leader := range stores {
		for j, owner := range stores {
			commit := event.NewSystem("user", "k", event.Expect{}, &event.Event{ID: "1", Type: "Changed"}, nil)
			if set := New(owner).Of("user"); set != nil {
				commit.Streams[0].Claims, _ = set.Claims(nil, &event.Payload{Data: []byte(`{"a":1,"b":2}`)})
			}
			var checked event.SchemaCheck
			New(leader).Check(commit, &checked)
			if event.IsConstraintsChanged(checked.Err) != (i != j) {
				t.Errorf("leader %d, owner %d: got %v", i, j, checked.Err)
			}
		}
	}
}

func TestCheckWithoutConstraintsDoesNotAllocate(t *testing.T) {
	s := New(fixedStore{uniqueResource(1, "", "state.a")})
	commit := event.NewSystem("order", "k", event.Expect{}, &event.Event{ID: "1", Type: "Placed"}, nil)
	if n := testing.AllocsPerRun(10, func() { s.Check(commit, &event.SchemaCheck{}) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}
