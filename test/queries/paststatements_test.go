//go:build unix

package queries

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Statements of every form return for a past time what they returned then.
func TestRandomStatementsRepeatTheirPastResults(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		views := strings.NewReplacer("topic: customer,", "topic: customer, history: true,", "topic: order\n", "topic: order\nhistory: true\n").Replace(shopViews)
		f.apply(views)
		random := rand.New(rand.NewPCG(testkit.Seed(), 70))
		write := func() {
			for i := range 5 {
				f.put("customer", fmt.Sprint(i), fmt.Sprintf(`{"name": "n%d"}`, random.IntN(1000)))
			}
			for range 20 {
				key := fmt.Sprint(random.IntN(20))
				f.put("order", key, randomOrder(t, random, key))
			}
		}
		run := func(sql, at string) string {
			result := f.run(client.Query{SQL: sql, Named: namedParameters(sql), Typed: true, At: at})
			return fmt.Sprint(result.Columns, canonical(result.Rows), result.Warnings)
		}
		write()
		write()
		then := map[string]string{}
		for _, report := range reports {
			then[report] = run(report, "")
		}
		for i := range testkit.Scale(300) {
			sql := generate(random, "<Q>", 1+i%3)
			then[sql] = run(sql, "")
		}
		at := moment()
		write()
		compare := func() {
			t.Helper()
			for sql, want := range then {
				if got := run(sql, at); got != want {
					t.Fatalf("%s\n got %s\nwant %s", sql, got, want)
				}
			}
		}
		compare()

		// The same applies to a build's own views.
		for plain := range must(resource.ParseTables(f.startBuild(views).tables))(t) {
			check(t, f.DeleteResource(t.Context(), "view", plain))
		}
		compare()
	})
}
