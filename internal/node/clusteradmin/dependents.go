package clusteradmin

import (
	"context"
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/resource"
)

// ListNodeDependents describes what the removal of a node would affect.
func (c *Server) ListNodeDependents(ctx context.Context, q *gestav1.ListNodeDependentsRequest) (*gestav1.ListNodeDependentsResponse, error) {
	node := q.GetNodeId()
	if err := requireNode(node); err != nil {
		return nil, err
	}
	d, err := c.host.Dependents(ctx, node)
	if err != nil {
		return nil, err
	}
	subscriptions, _, _ := c.host.Meta().Resources(resource.KindSubscription)
	return &gestav1.ListNodeDependentsResponse{Dependents: describeDependents(node, d, subscriptions)}, nil
}

// describeDependents states the effect of a node's removal on each quorum, shard, SQLite sink and entity kind.
func describeDependents(node string, d cluster.Dependents, subscriptions []resource.Resource) (all []*gestav1.NodeDependent) {
	add := func(kind, name, effect, remedy string) {
		all = append(all, &gestav1.NodeDependent{Kind: kind, Name: name, Effect: effect, Remedy: remedy})
	}
	for _, group := range d.Quorums {
		name := "meta"
		if group != 0 {
			name = fmt.Sprint(group)
		}
		add("quorum", name, "has no majority without this node", "restore the other replicas, or add a node first")
	}
	for _, s := range d.Shards {
		switch number := fmt.Sprint(s.Number); {
		case len(s.Replicas) == 1:
			add("shard", number, "has its only replica on this node", fmt.Sprintf("move it first: gesta shards move %s %s OTHER_NODE", number, node))
		case slices.Contains(d.Quorums, s.Number): // it would neither continue nor rebuild
		case s.Replaceable:
			add("shard", number, "rebuilds its replica on another node", "")
		default:
			add("shard", number, fmt.Sprintf("continues with %d of %d replicas", len(s.Replicas)-1, s.Factor), "add, start or undrain a node")
		}
	}
	for _, r := range subscriptions {
		s, err := r.Subscription()
		if err != nil || s.To == nil || s.To.SQLite == nil {
			continue
		}
		switch file := s.To.SQLite; {
		case file.NodeID == node:
			add(r.Kind, r.Name, "stops, because its SQLite file is on this node", "apply it with another to.sqlite.node_id")
		case file.NodeID == "" && d.OwnsUnassignedFiles:
			add(r.Kind, r.Name, "starts a new SQLite file on another node", "apply it with a to.sqlite.node_id to choose the node")
		}
	}
	for _, kind := range d.Kinds {
		add(resource.KindTopic, kind, "has handlers only on this node", "attach a handler to another node; for a webhook, set that node's webhooks setting")
	}
	return all
}
