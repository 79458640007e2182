package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Connectors that panic when opened fail the apply. If they are forced in, the node still serves, also after a restart.
func TestNodeSurvivesPanickingConnectors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		const text = "kind: subscription\nname: hook\ntopic: orders\nto: {http: {url: 'http://mail.example'}}\n---\n" +
			"kind: source\nname: shop\ntopic: items\npostgres: {url: 'postgres://db.example/shop', tables: [items]}\n"
		config, options := testcluster.DefaultConfig(t), []node.Option{
			node.WithSinks(map[string]subscription.Factory{
				"http": func(*resource.Subscription) (subscription.OpenedSink, error) { panic("sink bug") },
			}),
			node.WithSources(map[string]source.Factory{
				"postgres": func(source.Environment, *resource.Source) (source.Connector, error) { panic("source bug") },
			}),
		}
		n := start(t, config, options...)
		c := n.Client()
		put(t, dial(t, n), "orders", "a")
		_, err := applyYAML(testcluster.Context(t), c, text)
		if err == nil || !strings.Contains(err.Error(), "sink bug") || !strings.Contains(err.Error(), "source bug") {
			t.Fatalf("apply returned %v", err)
		}
		if _, err := applyYAML(testcluster.Context(t), c, text, client.Force()); err != nil {
			t.Fatal(err)
		}
		for restart := range 2 {
			if restart > 0 {
				n.Stop()
				n.Start()
			}
			testkit.Eventually(t, "both resources are stopped", func() bool {
				lanes, _ := n.Internals().Subscriptions.Lanes(t.Context(), "hook")
				sources := n.Internals().Sources.Status("shop")
				return len(lanes) == 1 && lanes[0].State == subscription.Stopped && len(sources) == 1 && sources[0].GetState() == source.Stopped
			})
			put(t, dial(t, n), "orders", "a")
		}
	})
}
