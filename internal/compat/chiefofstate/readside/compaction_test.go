package readside

import (
	"slices"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCompactionIsApplied starts a node with and without event deletion. The topic's retention must follow the
// settings, read sides must hold their unhandled events, and commands must keep working.
func TestCompactionIsApplied(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &readHandler{}
		at, _ := serveRead(t, h)
		reads := enabledDefinition(Definition{ID: "reads", Handler: at})
		d := deploy(t, 9, reads)
		d.send("a", "x")
		spec := func(kind, name string) any {
			conn := d.node.Gateway().AdminConn(gateway.Caller{Name: callerName, Local: true, Identity: authz.Server()})
			r, err := gestav1.NewResourcesClient(conn).GetResource(testcluster.Context(t), &gestav1.GetResourceRequest{Kind: kind, Name: name})
			if err != nil {
				return nil
			}
			body, err := resource.Parse(kind, r.GetResource().GetSpecJson())
			if err != nil {
				t.Fatal(err)
			}
			return body
		}
		keep := func() *resource.RetentionPolicy {
			if topic, is := spec(resource.KindTopic, chiefofstate.Topic).(*resource.Topic); is {
				return topic.Keep
			}
			return nil
		}
		d.node.Stop()
		d.settings.Compaction = chiefofstate.Compaction{DeleteEvents: true, SnapshotInterval: 10, Retain: 3}
		d.start(reads)
		d.node.Settle() // the write side applies the topic too, and must not reset the policy
		testkit.Eventually(t, "the topic keeps the newest states", func() bool {
			k := keep()
			return k != nil && k.State == "chief_of_state.v1.StateWrapper/0" && k.States == 30
		})
		testkit.Eventually(t, "read sides have an unlimited retention hold", func() bool {
			s, is := spec(resource.KindSubscription, "reads").(*resource.Subscription)
			return is && s.Hold == unlimitedHold
		})
		d.send("a", "y")
		testkit.Eventually(t, "both events arrive", func() bool { return len(h.callsFor("a")) >= 2 })
		d.node.Stop()
		d.settings.Compaction.SnapshotsDisabled = true
		d.start(reads)
		testkit.Eventually(t, "the topic keeps everything", func() bool { return keep() == nil })
	})
}

func TestCompactionIsAnnouncedUntilItDeletes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		d := deploy(t, 1)
		isAnnounced := func() bool {
			_, checks := d.node.Gateway().Ready()
			return slices.ContainsFunc(checks, func(c gateway.Check) bool { return c.Name == "compaction" && c.Reason != "" })
		}
		d.send("a", "x")
		if isAnnounced() {
			t.Error("a compaction is announced without a policy")
		}
		compact := func() {
			const policy = "{kind: topic, name: chief-of-state, keep: {state: " + snapshotType + ", after: 0s}}"
			q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(policy)}}, Now: true}
			if _, err := gestav1.NewResourcesClient(d.node.Connect()).ApplyResources(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		compact()
		d.node.Await("the compaction is announced", isAnnounced)
		for range 20 {
			d.send("a", "x")
		}
		compact()
		d.node.Await("the announcement has ended", func() bool { return !isAnnounced() })
	})
}
