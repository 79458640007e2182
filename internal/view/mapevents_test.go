package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/view"
)

// A large batch is mapped in halves. Only the second has errors and the field late, and both have events without effect.
func TestLargeBatchEqualsSmallOnes(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		const definition = `{kind: view, name: %s, topic: t, where: "data.keep",
			columns: {number: {value: data.number, type: integer}, late: data.late}}`
		contents := func(name string) string {
			sql := "select key, revision, number, late, _error from " + name + " order by key"
			rows, warnings, err := c.members[0].query(t.Context(), view.Request{Views: []string{name}}, sql)
			c.must(err)
			return strings.ReplaceAll(fmt.Sprintf("%d rows, %d warnings: %q %q", len(rows), len(warnings), rows, warnings), name, "")
		}
		c.put("t", "first", "Set", `{"keep": true, "number": 0}`)
		c.apply(fmt.Sprintf(definition, "stepwise"))
		c.awaitReady()
		for commit := range 30 {
			var payloads []string
			for i := range 20 {
				payloads = append(payloads, fmt.Sprintf(`{"keep": %t, "number": %d}`, i%3 > 0, 20*commit+i))
			}
			c.put("t", fmt.Sprint(commit%20), "Set", payloads...)
			contents("stepwise")
		}
		c.put("t", "last", "Set", `{"keep": "maybe"}`, `{"keep": true, "number": "none", "late": 1}`)
		want := contents("stepwise")
		if !strings.HasPrefix(want, "22 rows, 2 warnings") {
			t.Fatalf("small batches gave %s", want)
		}

		c.apply(fmt.Sprintf(definition, "at_once"))
		c.awaitReady()
		if got := contents("at_once"); got != want {
			t.Errorf("one batch gave\n%s\nwant\n%s", got, want)
		}
	})
}
