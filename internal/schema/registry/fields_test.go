package registry

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// The fields that expressions can no longer read are known, so that an apply can report them.
func TestRemovedFields(t *testing.T) {
	const first = `
kind: schema
name: placed
topic: orders
type: Placed
versions:
  0: {json: {properties: {customer: {}, total: {}, "a-b": {}, address: {}}}}
`
	const renamed = `  1: {json: {}, migrate: {set: {buyer: data.customer}, drop: [customer, address.town, '["a-b"]']}}`
	read := func(more string) *Schema {
		all, err := resource.Read(resource.File{Text: []byte(first + more)})
		if err != nil {
			t.Fatal(err)
		}
		c, wrong := Compile("placed", all[0].Body.(*resource.EventSchema))
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		return c
	}
	for _, c := range []struct{ was, now, want string }{
		{"", "", ""},
		{"", renamed, `data.address.town data.customer data["a-b"]`},
		{renamed, "", "data.buyer"}, // rolled back
		{renamed, `  1: {json: {properties: {buyer: {}}}}`, ""},
		{"", "  1: {json: {}, migrate: {drop: [customer]}}\n  2: {json: {}, migrate: {set: {customer: data.buyer}}}", ""},
		{"", `  1: {json: {properties: {customer: {}, sum: {}}}, migrate: {data: '{"customer": data.customer, "sum": data.total}'}}`,
			`data.address data.total data["a-b"]`},
	} {
		if got := strings.Join(read(c.now).RemovedFields(read(c.was)), " "); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.now, got, c.want)
		}
	}
}
