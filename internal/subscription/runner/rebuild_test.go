package runner

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func TestValidateRebuild(t *testing.T) {
	shared := hook("payments", 1, false, strings.Replace(subscriptiontest.OrderTable, `"topic":"orders"`, `"topic":"payments"`, 1))
	for _, c := range []struct {
		live    resource.Resource
		others  []resource.Resource
		wantErr string
	}{
		{live: hook("orders", 1, false, subscriptiontest.OrderTable)},
		{live: hook("orders", 1, false, subscriptiontest.OrderTable), others: []resource.Resource{hook("orders@rebuild", 2, false, subscriptiontest.OrderTable), hook("mails", 3, false, subscriptiontest.Mails)}},
		{live: hook("orders", 1, true, subscriptiontest.OrderTable), wantErr: "paused"},
		{live: hook("mails", 1, false, subscriptiontest.Mails), wantErr: "does not write to a table"},
		{live: hook("balances", 1, false, subscriptiontest.Balances), others: []resource.Resource{shared}},
		{live: hook("orders", 1, false, subscriptiontest.OrderTable), others: []resource.Resource{hook("sums", 1, false, strings.Replace(subscriptiontest.Balances, "balance", "public.Orders", 1))}, wantErr: "sums"},
		{live: hook("orders@rebuild", 1, false, subscriptiontest.OrderTable), wantErr: "itself a rebuild"},
		{live: hook("orders", 1, false, subscriptiontest.OrderTable), others: []resource.Resource{shared}, wantErr: "payments"},
	} {
		err := ValidateRebuild(&c.live, append(c.others, c.live), nil)
		if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s: %v", c.live.Name, err)
		}
	}
}
