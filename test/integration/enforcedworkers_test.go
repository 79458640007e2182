package integration

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Subscriptions and derived topics keep working in enforced mode.
func TestWorkersRunInEnforcedMode(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		table := &fakeTable{rows: map[string]int{}}
		n := testcluster.StartNode(t, table.sinks())
		applySubscription(t, n, "order-table", `{"topic":"orders","to":{"postgres":{"url":"postgres://x","table":"orders"}}}`)
		declarations := "kind: source\nname: paid\ntopic: payments\nfrom: start\nevents:\n  topic: orders\n"
		resources := gestav1.NewResourcesClient(n.Gateway().AdminConn(serverCaller))
		if _, err := resources.ApplyResources(t.Context(), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(declarations)}}}); err != nil {
			t.Fatal(err)
		}
		if _, err := gestav1.NewAccessClient(n.Gateway().AdminConn(serverCaller)).CloseAccess(t.Context(), &gestav1.CloseAccessRequest{Force: true}); err != nil {
			t.Fatal(err)
		}
		c := testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Token: n.Internals().AdminToken})
		defer c.Close()
		if _, err := c.Append(t.Context(), client.Append{Topic: "orders", Key: "a", Events: []client.Event{{Type: "OrderPaid"}}}); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "the table has the event", func() bool { return table.has(1) })
		testkit.Eventually(t, "the derived topic has the event", func() bool {
			topic, err := gestav1.NewTopicsClient(n.Gateway().AdminConn(serverCaller)).GetTopic(t.Context(), &gestav1.GetTopicRequest{Name: "payments"})
			return err == nil && topic.GetTopic().GetEvents() == 1
		})
	})
}
