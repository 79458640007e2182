package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/commands"
)

// What the server does itself is no caller's, and never refused.
var (
	server = gateway.Caller{Identity: authz.Server()}
	// subscriber is who asks entities for subscriptions.
	subscriber = gateway.Caller{Name: "subscription", Identity: authz.Server()}
)

// stateAfter is what an entity amounted to after an event: as the commit carried it, unless handlers write newer states
// by now, else as `gesta state --at` says. So a receiver never meets an old state among new ones.
func (n *Node) stateAfter(
	ctx context.Context, kind, key string, revision uint64, carried *event.State,
) (*event.State, error) {
	if carried != nil && !n.outdated(kind, carried) {
		if s, ok := n.gate.StateInJSON(kind, carried); ok {
			return s, nil
		}
	}
	o, err := n.gate.State(ctx, subscriber, &gateway.Question{Kind: kind, Key: key, Revision: revision, JSON: true})
	return o.State, err
}

// outdated reports whether handlers write newer versions of a state. Of those at other nodes that is known within a
// second.
func (n *Node) outdated(kind string, s *event.State) bool {
	newer := func(state string, version uint32) bool { return s.Type == state && s.Version < version }
	return newer(n.gate.Writes(kind)) || newer(n.engine.host.Writes(kind))
}

// sendCommands opens a subscription's way to entities.
func (n *Node) sendCommands(id string, s *resource.Subscription) (subscription.Sink, error) {
	return commands.Open(id, s, func(ctx context.Context, c *entity.Call) error {
		_, err := n.gate.ExecuteOne(ctx, subscriber, c)
		return err
	})
}
