package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/action/inbox"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// newOutbox returns the component that delivers and abandons actions.
func (n *Node) newOutbox() *outbox.Outbox {
	return outbox.New(outbox.Options{
		Execute: func(ctx context.Context, c *entity.Call) (entity.Outcome, error) {
			return n.gate.ExecuteOne(ctx, subscriptionCaller, c)
		},
		Receipts: actionReceipts{receiptStore{n.engine.router, n.engine.host.FeatureLevel}, topicStore{n.engine.host.Meta()}},
		Finished: n.metrics.actionMetrics(),
		Logger:   n.log.With("part", "actions"),
	})
}

// enableActions prepares the cluster to deliver actions to the given kinds.
func (n *Node) enableActions(ctx context.Context, kinds []string) error {
	ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
	defer cancel()
	return n.engine.host.Meta().EnableActions(ctx, kinds)
}

// actionReceipts stores the receipts of actions.
type actionReceipts struct {
	receiptStore
	topics gateway.Topics
}

// Append implements inbox.Store. It creates the target's topic if necessary, so that an action to a kind that has never
// had a handler can be abandoned.
func (s actionReceipts) Append(ctx context.Context, to inbox.Target, c *event.Commit) error {
	ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
	defer cancel()
	for {
		shard, err := s.shardOf(ctx, to)
		if shard != nil {
			_, err = shard.Append(ctx, c)
			return err
		}
		if err == nil {
			_, err = s.topics.EnsureTopic(ctx, to.Kind, gateway.Layout{})
		}
		if err != nil {
			return err
		}
	}
}
