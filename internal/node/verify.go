package node

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror/verify"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/placement"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
)

// subscriptionsAPI implements the Subscriptions service.
type subscriptionsAPI struct {
	*subscriptionadmin.Server
	verifier *verify.Server
}

// VerifySubscription starts, polls or cancels the comparison of a mirror with its sources.
func (a subscriptionsAPI) VerifySubscription(
	ctx context.Context, q *gestav1.VerifySubscriptionRequest,
) (*gestav1.VerifySubscriptionResponse, error) {
	return a.verifier.VerifySubscription(ctx, q)
}

// newVerifier returns the server that compares mirrors with their sources.
func (n *Node) newVerifier(o *options) *verify.Server {
	return verify.NewServer(verify.Options{
		Store: n.engine.host.Meta(), Sources: n.sourceServer, Subscriptions: n.consumers, IsLocalNode: n.engine.host.OwnsFiles,
		Logger: n.log.With("part", "verify"),
		OpenSource: func(ctx context.Context, r *resource.Resource, s *resource.Source) (tabledef.SourceReader, error) {
			return n.sources.ReadTables(ctx, r, s, func(ctx context.Context) ([]*tabledef.Table, error) {
				shard, err := n.engine.router.Shard(r.Shard)
				if err != nil {
					return nil, err
				}
				return source.LoadDefinitions(ctx, shard, s, placement.Topics{Meta: n.engine.host.Meta()})
			})
		},
		OpenMirror: func(ctx context.Context, id string, s *resource.Subscription) (tabledef.RowReader, error) {
			return subscription.ReadMirrorTables(ctx, o.sinks[s.To.Kind()], id, s)
		},
		CallPeers: n.engine.callOthers,
	})
}
