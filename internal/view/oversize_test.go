package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestOversizedStateFailsOnlyItsRow(t *testing.T) {
	testkit.Slow(t, "encodes a state that exceeds the size of a message")
	for size, cause := range map[int]string{2 << 20: "state_bytes", 65 << 20: "does not fit in a message"} {
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n := c.members[0]
			kind := accounts(-1, 0, 1)
			kind.Fold = func(_ account, e deposited) account {
				return account{Sum: e.N, Notes: []string{strings.Repeat("x", int(e.N))}}
			}
			c.serve(kind)
			c.apply(balancesView)
			sql := "select key, sum, instr(_error, '" + cause + "') > 0 from balances order by key"
			c.deposit("large", 1, "")
			n.want("balances", sql, "large|1|<nil>")

			c.put("account", "large", "Deposited", fmt.Sprintf(`{"n":%d}`, size))
			c.put("account", "small", "Deposited", `{"n":2}`)
			if warnings := n.want("balances", sql, "large|<nil>|1", "small|2|<nil>"); len(warnings) != 1 {
				t.Errorf("got the warnings %q, want one for the failed row", warnings)
			}
			c.deposit("small", 3, "")
		})
	}
}
