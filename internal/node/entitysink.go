package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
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
	// subscriptionCaller is the caller for state queries made by subscriptions.
	subscriptionCaller = gateway.Caller{Name: "subscription", Identity: authz.Server()}
)

// entitySinks returns the outbox, and the function that opens the sink of a subscription that delivers events to
// entities as commands. Such a subscription always runs on the leader of the shard that it reads.
func (n *Node) entitySinks() (*outbox.Outbox, func(string, string, *resource.Subscription, runner.Log) (subscription.Sink, error)) {
	receipts := inbox.LogStore{Router: n.engine.router, Meta: n.engine.host.Meta()}
	execute := func(ctx context.Context, c *entity.Call) (entity.Outcome, error) {
		return n.gateway.ExecuteOne(ctx, gateway.Relay(), c)
	}
	actions := outbox.New(outbox.Options{
		Execute: execute, Receipts: inbox.CreatingStore{LogStore: receipts}, Place: receipts.Place,
		Finished: n.metrics.actionMetrics(), Logger: n.log.With("part", "actions"),
	})
	return actions, func(id, name string, s *resource.Subscription, log runner.Log) (subscription.Sink, error) {
		lead, _ := log.(router.LeaderHandle)
		if s.Topic == event.Outbox {
			return actions.Sink(lead.Shard), nil
		}
		caller := event.Caller{Subject: event.ServerSubject, Via: event.ViaSubscription + name}
		return commands.Open(id, s, commands.Options{Execute: execute, Receipts: receipts, Caller: caller, Term: lead.Term})
	}
}
