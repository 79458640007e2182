package view_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/view"
)

func TestQueryReportsWhyANewDefinitionIsStalled(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.put("account", "a", "Deposited", `{"n":1}`)
		c.apply("{kind: view, name: balances, topic: account}")
		c.awaitReady()
		c.apply(balancesView)

		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		names := []string{"balances"}
		_, _, err := c.members[0].query(ctx, view.Request{Views: names, Current: names}, "select 1")
		const want = "its new definition is not ready: no handler is attached"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	})
}
