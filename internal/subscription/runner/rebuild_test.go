package runner

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func TestValidateRebuild(t *testing.T) {
	shared := subscriptionResource("payments", 1, false, strings.Replace(subscriptiontest.OrderTableSpec, `"topic":"orders"`, `"topic":"payments"`, 1))
	for _, c := range []struct {
		live    resource.Resource
		others  []resource.Resource
		wantErr string
	}{
		{live: subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec)},
		{live: subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec), others: []resource.Resource{subscriptionResource("orders@rebuild", 2, false, subscriptiontest.OrderTableSpec), subscriptionResource("mails", 3, false, subscriptiontest.WebhookSpec)}},
		{live: subscriptionResource("orders", 1, true, subscriptiontest.OrderTableSpec), wantErr: "paused"},
		{live: subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec), wantErr: "does not write to a table"},
		{live: subscriptionResource("balances", 1, false, subscriptiontest.BalancesSpec), others: []resource.Resource{shared}},
		{live: subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec), others: []resource.Resource{subscriptionResource("sums", 1, false, strings.Replace(subscriptiontest.BalancesSpec, "balance", "public.Orders", 1))}, wantErr: "sums"},
		{live: subscriptionResource("orders@rebuild", 1, false, subscriptiontest.OrderTableSpec), wantErr: "itself a rebuild"},
		{live: subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec), others: []resource.Resource{shared}, wantErr: "payments"},
	} {
		err := ValidateRebuild(&c.live, append(c.others, c.live), nil)
		if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s: %v", c.live.Name, err)
		}
	}
}
