package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/action/inbox"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/commands"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Callers for the server's own requests, which access control never denies.
var (
	serverCaller = gateway.Caller{Identity: authz.Server()}
	// subscriptionCaller is the caller for commands and state queries made by subscriptions.
	subscriptionCaller = gateway.Caller{Name: "subscription", Identity: authz.Server()}
)

// stateAfter returns an entity's state at a revision. It uses the snapshot stored in the commit unless handlers now
// write a newer version of the state. Otherwise it computes the state, like `gesta state --at`. A sink therefore never
// sees old state versions mixed with new ones.
func (n *Node) stateAfter(
	ctx context.Context, kind, key string, revision uint64, snapshot *event.State,
) (*event.State, error) {
	if snapshot != nil && !n.isStateOutdated(kind, snapshot) {
		if s, ok := n.gate.StateInJSON(kind, snapshot); ok {
			return s, nil
		}
	}
	o, err := n.gate.State(ctx, subscriptionCaller, &gateway.StateQuery{Kind: kind, Key: key, Revision: revision, JSON: true})
	return o.State, err
}

// isStateOutdated reports whether any handler writes a newer version of the state than s. Information about handlers on
// other nodes may be up to a second old.
func (n *Node) isStateOutdated(kind string, s *event.State) bool {
	newer := func(state string, version uint32) bool { return s.Type == state && s.Version < version }
	return newer(n.gate.Writes(kind)) || newer(n.engine.host.Writes(kind))
}

// entitySinks returns the outbox, and the function that opens the sink of a subscription that delivers events to
// entities as commands. Such a subscription always runs on the leader of the shard that it reads.
func (n *Node) entitySinks() (*outbox.Outbox, func(string, *resource.Subscription, runner.Log) (subscription.Sink, error)) {
	receipts := inbox.LogStore{Router: n.engine.router, Meta: n.engine.host.Meta()}
	execute := func(ctx context.Context, c *entity.Call) (entity.Outcome, error) {
		return n.gate.ExecuteOne(ctx, subscriptionCaller, c)
	}
	actions := outbox.New(outbox.Options{
		Execute: execute, Receipts: inbox.CreatingStore{LogStore: receipts}, Finished: n.metrics.actionMetrics(), Logger: n.log.With("part", "actions"),
	})
	return actions, func(id string, s *resource.Subscription, log runner.Log) (subscription.Sink, error) {
		lead, _ := log.(router.Lead)
		if s.Topic == event.Outbox {
			return actions.Sink(lead.Shard), nil
		}
		return commands.Open(id, s, commands.Options{Execute: execute, Receipts: receipts, Term: lead.Term})
	}
}
