package ownership_test

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention/holders"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestSubscriptionsThatCannotBeListedAreNamed(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var o ownership.Options
		f := start(t, []string{"n1"}, node.WithOwnership(func(current *ownership.Options) { o = *current }))
		n := f.Node("n1").Internals()
		consumers := subscriptionadmin.NewServer(n.Subscriptions, n.Host.Meta(), o.CallPeers)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		readers := holders.New(holders.Options{Host: n.Host, Consumers: consumers}).ErasureReaders(ctx, []uint32{1})
		if len(readers) != 1 || readers[0].Name != "*" || !readers[0].Reads("article") || readers[0].Residue == "" {
			t.Errorf("got %+v, want a reader that represents all subscriptions", readers)
		}
	})
}
