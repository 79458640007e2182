package jsonpath

import (
	"encoding/json"
	"strings"
	"testing"
)

const order = `{"min": 2, "items": [{"sku": "a", "n": 1.50, "t": [1, 2], "on": false},
	{"sku": "<b>", "n": 9007199254740993, "t": [3], "on": true}, {}, {"sku": null}, 4]}`

var selections = []struct{ path, document, want string }{
	{`$.items[*].sku`, order, `["a","<b>",null]`},
	{`$.items[*].sku`, `{"items": {"z": {"sku": 1}, "y": {"sku": 2}}}`, `[2,1]`},
	{`$.items[*].sku`, `{"items": 1}`, `[]`},
	{`$.items[*].sku`, `null`, `[]`},
	{`$.items[*].t[*]`, order, `[1,2,3]`},
	{`$.items.*.t`, order, `[[1,2],[3]]`},
	{`$..n`, order, `[1.50,9007199254740993]`},
	{`$..t[-1]`, order, `[2,3]`},
	{`$..[0]`, `[[1], [2]]`, `[[1],1,2]`},
	{`$.items[0]['sku', "n"]`, order, `["a",1.50]`},
	{`$[0:2]`, `[1, 2, 3]`, `[1,2]`},
	{`$[-2:]`, `[1, 2, 3]`, `[2,3]`},
	{`$[-9:9:2]`, `[1, 2, 3]`, `[1,3]`},
	{`$[::-1]`, `[1, 2, 3]`, `[3,2,1]`},
	{`$.items[?(@.sku=="a")].n`, order, `[1.50]`},
	{`$.items[?(@.sku != 'a')].sku`, order, `["<b>",null]`},
	{`$.items[?(@.n > 9007199254740992)].sku`, order, `["<b>"]`},
	{`$.items[?(@.n <= $.min && !@.on || @.sku == null)].sku`, order, `["a",null]`},
	{`$.items[?(@.on)].sku`, order, `["<b>"]`},
	{`$.items[?(@ >= 4.0)]`, order, `[4]`},
}

func TestSelect(t *testing.T) {
	for _, c := range selections {
		path, err := Parse(c.path)
		if err != nil || path.IsSingular() {
			t.Fatalf("%s is singular or invalid: %v", c.path, err)
		}
		if got, err := path.Select([]byte(c.document)); err != nil || string(got) != c.want {
			t.Errorf("%s selected %s, %v; want %s", c.path, got, err, c.want)
		}
	}
}

func TestInvalidPaths(t *testing.T) {
	for _, text := range []string{
		``, `a`, `$.`, `$..`, `$[`, `$[]`, `$[*]x`, `$[::0]`, `$["\q"]`, `$[?(@.a = 1)]`, `$[?(@.a+1 > 2)]`, `$[?(@.* == 1)]`,
		`$[?(@.a =~ /x/)]`, "$" + strings.Repeat(".*", maxPathBytes),
	} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%.40s was accepted", text)
		}
	}
}

func TestLimits(t *testing.T) {
	nested := strings.Repeat("[", 200) + `"` + strings.Repeat("x", 1<<20) + `"` + strings.Repeat("]", 200)
	for _, text := range []string{`$..*`, `$..*..*..*..none`} {
		path, _ := Parse(text)
		if _, err := path.Select([]byte(nested)); err == nil {
			t.Errorf("%s exceeded no limit", text)
		}
	}
}

func FuzzSelect(f *testing.F) {
	for _, c := range selections {
		f.Add(c.path, c.document)
	}
	f.Fuzz(func(t *testing.T, text, document string) {
		path, err := Parse(text)
		if err != nil {
			return
		}
		list, err := path.Select([]byte(document))
		if err != nil {
			return
		}
		var matches []json.RawMessage
		if json.Unmarshal(list, &matches) != nil || (path.IsSingular() && len(matches) > 1) {
			t.Errorf("%s selected %s", text, list)
		}
	})
}
