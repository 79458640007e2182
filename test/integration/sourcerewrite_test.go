package integration

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
)

// Retention's copy of a checkpoint takes the revision of the worker's next write. The write after that must also fail.
func TestRewrittenCheckpointLosesNoTransaction(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		upstream := newFakeUpstream()
		n := testcluster.StartNode(t, upstream.sources())
		if err := applyText(t, n, shop); err != nil {
			t.Fatal(err)
		}
		declared, _ := n.Host().Meta().Resource(resource.KindSource, "shop")
		const rounds, each = 5, 20
		for round := 1; round <= rounds; round++ {
			for range each {
				upstream.commit(source.Event{Topic: "shop.orders", Key: "1", Type: "RowUpdated"})
			}
			n.Await("the transactions are confirmed", func() bool { return upstream.confirmed() == round*each })
			if err := source.RewriteCheckpoint(t.Context(), n.Host().Local(1), declared.ID+source.CheckpointSuffix); err != nil {
				t.Fatal(err)
			}
		}
		if events, _ := readAll(t, n.Client(), "shop.orders", 1, client.ReadOptions{}); len(events) != rounds*each {
			t.Errorf("the log has %d events, want %d", len(events), rounds*each)
		}
	})
}
