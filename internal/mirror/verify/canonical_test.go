package verify

import (
	"bytes"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// canonicalCases lists groups of values for each type. The values of a group are equal, and differ from all others.
var canonicalCases = []struct {
	typ    tabledef.Type
	groups [][]string
}{
	{tabledef.Type{Kind: tabledef.Bool}, [][]string{{`true`, `1`}, {`false`, `0`}, {`2`}, {`null`}}},
	{tabledef.Type{Kind: tabledef.Int}, [][]string{
		{`9007199254740993`}, {`9007199254740992`}, {`100`, `1e2`, `"100"`}, {`-100`}, {`10`}, {`0`, `-0`}, {`""`}, {`"x"`},
	}},
	{tabledef.Type{Kind: tabledef.Year}, [][]string{{`"0000"`, `0`}, {`2000`}}},
	{tabledef.Type{Kind: tabledef.Decimal}, [][]string{
		{`1.50`, `1.5`, `15e-1`, `0.15E+1`}, {`15`}, {`0.015`}, {`1.50000000000000000001`}, {`0.00`, `0`},
		{`"NaN"`}, {`"Infinity"`}, {`"-Infinity"`}, {`null`}, {`1e99999999999`},
	}},
	{tabledef.Type{Kind: tabledef.Float, Bits: 32}, [][]string{
		{`0.1`, `0.10000000149011612`}, {`16777216`}, {`16777200`}, {`-0`, `0`}, {`"NaN"`}, {`"Infinity"`}, {`1e300`},
	}},
	{tabledef.Type{Kind: tabledef.Float, Bits: 64}, [][]string{
		{`0.1`}, {`0.10000000149011612`}, {`1e+20`, `100000000000000000000`}, {`5e-324`}, {`0`}, {`"NaN"`}, {`null`},
	}},
	{tabledef.Type{Kind: tabledef.Text}, [][]string{
		{`"é"`, `"\u00e9"`}, {`"e"`}, {`"E"`}, {`"e "`}, {`""`}, {`null`}, {`"null"`}, {`"1.0"`}, {`"1"`}, {`"\u0000"`},
		{`"\ud83d"`}, {`"\ufffd"`},
	}},
	{tabledef.Type{Kind: tabledef.Text, Padded: true}, [][]string{{`"a  "`, `"a"`}, {`" a"`}, {`"a\t"`}, {`" "`, `""`}}},
	{tabledef.Type{Kind: tabledef.Bytes}, [][]string{{`"\\x00FF"`, `"\\x00ff"`}, {`"\\x00ff00"`}, {`"\\x"`}, {`null`}}},
	{tabledef.Type{Kind: tabledef.Timestamp}, [][]string{
		{`"2026-01-31T12:00:00"`, `"2026-01-31 12:00:00.000"`}, {`"2026-01-31T12:00:00.5"`, `"2026-01-31T12:00:00.500"`},
		{`"2026-01-31T12:00:00.05"`}, {`"2026-01-31T12:00:00.500001"`}, {`"0000-00-00 00:00:00"`}, {`"infinity"`},
	}},
	{tabledef.Type{Kind: tabledef.TimestampTZ}, [][]string{
		{`"2026-01-31T12:00:00.5Z"`, `"2026-01-31 12:00:00.50+00"`, `"2026-01-31T14:30:00.5+02:30"`, `"2026-01-31 07:00:00.5-05"`},
		{`"2026-01-31T12:00:00.5+02:00"`}, {`"0044-03-15 00:00:00+00 BC"`}, {`"0044-03-15T00:00:00Z"`},
	}},
	{tabledef.Type{Kind: tabledef.Duration}, [][]string{{`"12:00:10"`, `"12:00:10.00"`}, {`"12:00:01"`}, {`"-12:00:10"`}}},
	{tabledef.Type{Kind: tabledef.JSON}, [][]string{
		{`{"a": [1.0, null], "b": "x"}`, ` {"b":"\u0078","a":[1,null]}`, `{"b":0,"a":[1,null],"b":"x"}`},
		{`{"a":[null,1],"b":"x"}`}, {`{"a":["1",null],"b":"x"}`}, {`{"a":[[1],null],"b":"x"}`}, {`{"a":null}`}, {`{}`}, {`[]`},
		{`null`}, {`"null"`}, {`true`}, {`1`}, {`["ab","c"]`}, {`["a","bc"]`}, {`{"a":`},
		{`12345678901234567890123`}, {`1.2345678901234568e22`},
	}},
	{tabledef.Type{Kind: tabledef.JSONText}, [][]string{{`"{\"b\": 1.0}"`, `"{\"b\":1}"`}, {`"null"`}, {`null`}, {`"{"`}}},
	{tabledef.Type{Kind: tabledef.Set}, [][]string{{`"a,c"`, `"c,a"`}, {`"a"`}, {`""`}}},
	{tabledef.Type{Kind: tabledef.Array, Element: &tabledef.Type{Kind: tabledef.Decimal}}, [][]string{
		{`[1.50,null]`, `[1.5, null]`}, {`[null,1.5]`}, {`[[1.5,null]]`}, {`[]`}, {`null`}, {`"[0:1]={1.5,NULL}"`},
	}},
	{tabledef.Type{Kind: tabledef.Array, Element: &tabledef.Type{Kind: tabledef.JSON}}, [][]string{
		{`[null,null]`, `"{\"null\",NULL}"`}, {`["NULL",null]`, `"{\"\\\"NULL\\\"\",\"null\"}"`},
		{`[[1,{"a":[]}]]`, `"{{1,\"{\\\"a\\\": []}\"}}"`}, {`[1,{"a":[]}]`}, {`"[0:0]={1}"`}, {`[1]`},
	}},
}

func TestCanonicalFormsAreEqualExactlyForEqualValues(t *testing.T) {
	for _, c := range canonicalCases {
		canonical, err := canonicalizerOf(&c.typ)
		if err != nil {
			t.Fatal(err)
		}
		for i, group := range c.groups {
			for j, other := range c.groups {
				for _, v := range other {
					if equal := bytes.Equal(canonical(nil, []byte(group[0])), canonical(nil, []byte(v))); equal != (i == j) {
						t.Errorf("%s: %s and %s: equal = %t", c.typ.Kind, group[0], v, equal)
					}
				}
			}
		}
	}
}

func TestUnknownKindIsAnError(t *testing.T) {
	if _, err := canonicalizerOf(&tabledef.Type{Kind: tabledef.Array, Element: &tabledef.Type{Kind: "new"}}); err == nil {
		t.Error("an unknown kind was accepted")
	}
}

// A target can hold anything, so no input may cause a panic.
func FuzzCanonical(f *testing.F) {
	for _, v := range []string{``, `"`, `"\`, `"\u12"`, `[`, `[1,`, ` [ ] `, `-`, `1e`, `.`, `{"a":{"b":[]}}`} {
		f.Add([]byte(v))
	}
	f.Fuzz(func(_ *testing.T, v []byte) {
		for _, c := range canonicalCases {
			canonical, _ := canonicalizerOf(&c.typ)
			canonical(nil, v)
		}
	})
}
