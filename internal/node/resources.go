package node

import (
	"context"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	declaration "github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription"
)

// serveResources registers the API for applying resources. The factories let it check a resource against its external
// system before it is stored: sinks and sources by connector type, and backedReader for Kafka-backed topics. See
// declaration.Options for the callbacks.
func (n *Node) serveResources(sinks map[string]subscription.Factory, sources map[string]source.Factory, backedReader source.Factory) {
	server := declaration.New(declaration.Options{
		Store: n.engine.host.Meta(), Log: applyLog{n.engine.router, n.engine.shards, n.gate}, MayReach: n.access.CheckExternalAccess, CheckRules: n.authn.Declare,
		Self: n.ID(), Nodes: resourceNodes{otherNodes{n.engine}, n},
		Try: func(ctx context.Context, r *resource.Resource, view event.Reading) (_ []string, err error) {
			defer func() { errs.LogPanic(n.log.With(r.Kind, r.Name), err) }()
			defer errs.Recover(&err)
			if r.Kind == resource.KindSource {
				s, err := r.Source()
				if err != nil {
					return nil, err
				}
				return n.checkSource(ctx, sources[s.Kind()], r, s, view)
			}
			if r.Kind == resource.KindTopic {
				return n.checkBackedTopic(ctx, backedReader, r)
			}
			if r.Kind == resource.KindIssuer {
				return checkIssuer(ctx, r)
			}
			s, err := r.Subscription()
			if err != nil {
				return nil, err
			}
			return checkSink(ctx, sinks[s.To.Kind()], s)
		},
		AllowExtendedSchema: func(ctx context.Context) error {
			return n.engine.host.Meta().Require(ctx, meta.FeatureMirrors,
				"a JSON Schema with ignored keywords or formats, ECMA-262 patterns, or references by $id")
		},
		PrepareBackup: func(ctx context.Context, r *resource.Resource, dryRun bool) ([]string, error) {
			return n.backups.Prepare(ctx, r, dryRun)
		},
		Enter:        n.awaitSchemas,
		Taken:        func(ctx context.Context) { n.consumers.Taken(ctx) },
		Removes:      n.forecastRetention,
		Writes:       n.engine.host.Writes,
		Serves:       func(kind string) string { service, _ := n.engine.host.Service(kind); return service },
		RemoveSource: func(ctx context.Context, name string) error { return n.sourceServer.Remove(ctx, name) },
	})
	gestav1.RegisterResourcesServer(n.gate.Admin(), server)
	gestav1.RegisterFlowsServer(n.gate.Admin(), declaration.NewFlows(n.engine.host.Meta(), n.engine.host.Meta().TopicNames))
	server.ServePeers(&n.engine.mux)
}

// resourceNodes determines which nodes run a resource, and sends calls to them.
type resourceNodes struct {
	otherNodes
	node *Node
}

// For returns the IDs of the nodes on which a resource must be checked. For a SQLite sink, this is the node that stores
// the file. For a resource that connects to an external system, it is every node, because any node can become a shard's
// leader. Otherwise it is this node.
func (r resourceNodes) For(body any) ([]string, error) {
	self := r.node.ID()
	all := []string{self}
	for _, m := range r.host.Meta().Members() {
		if m.Node != self {
			all = append(all, m.Node)
		}
	}
	if s, is := body.(*resource.Subscription); is && s.To.SQLite != nil {
		return ownerOf(s.To.SQLite.NodeID, all)
	}
	if b, is := body.(interface{ IsExternal() bool }); is && b.IsExternal() {
		return all, nil
	}
	return all[:1], nil
}

// ownerOf returns the node that stores a SQLite file. The name may be omitted in a single-node cluster.
func ownerOf(name string, all []string) ([]string, error) {
	switch {
	case slices.Contains(all, name):
		return []string{name}, nil
	case name == "" && len(all) == 1:
		return all, nil
	}
	slices.Sort(all)
	return nil, errs.New(errs.Invalid, "node_id is %q; it must be the node that stores the sink's SQLite file, one of: %s",
		name, strings.Join(all, ", "))
}

// remoteCheckTimeout is how long another node may take to check a resource.
const remoteCheckTimeout = checkTimeout + time.Second

// Sender returns the function that sends requests to the node with the given ID.
func (r resourceNodes) Sender(node string) peer.Sender {
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		members := r.host.Meta().Members()
		i := slices.IndexFunc(members, func(m meta.Member) bool { return m.Node == node })
		if i < 0 {
			return nil, errs.New(errs.Unavailable, "node %s is unreachable", node)
		}
		return peer.To(r, members[i].Replica).WithTimeout(remoteCheckTimeout)(ctx, method, body)
	}
}

// checkTimeout is how long an external system may take to respond while a resource is being applied.
const checkTimeout = 5 * time.Second

// checkSink opens a subscription's sink as its worker would and, if the sink supports it, checks that the external
// system is reachable. It returns warnings for the operator when the check succeeds.
func checkSink(ctx context.Context, open subscription.Factory, s *resource.Subscription) (notes []string, err error) {
	if open == nil {
		return nil, nil
	}
	r, err := open(s)
	if errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["secret"] != "" {
		return nil, errs.New(errs.Unavailable, "%w", err) // the resource itself may still be valid
	}
	if err != nil {
		return nil, err
	}
	var receiver interface{ Close() } = r.Sink
	if r.TxSink != nil {
		receiver = r.TxSink
	}
	defer receiver.Close()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	switch remote := receiver.(type) {
	case interface {
		Reach(ctx context.Context) error
	}:
		err = remote.Reach(ctx)
	case interface {
		Check(ctx context.Context) ([]string, error)
	}:
		notes, err = remote.Check(ctx)
	}
	if err != nil {
		return nil, errs.New(errs.Unavailable, "%w", err)
	}
	return notes, nil
}

// applyLog is the view of the event log against which resources are validated.
type applyLog struct {
	*router.Router
	shards shards
	gate   *gateway.Gateway
}

// Shards returns the numbers of all shards.
func (l applyLog) Shards() []uint32 { return l.shards.Shards() }

// Topics yields the name and event count of each topic.
func (l applyLog) Topics(yield func(string, uint64) bool) {
	topics := gestav1.NewTopicsClient(l.gate.As(serverCaller))
	for q, more := (&gestav1.ListTopicsRequest{Limit: gateway.MaxPageSize}), true; more; {
		page, err := topics.ListTopics(context.Background(), q)
		if err != nil {
			return
		}
		for _, t := range page.GetTopics() {
			if q.After = t.GetName(); !yield(t.GetName(), t.GetEvents()) {
				return
			}
		}
		more = page.GetMore()
	}
}

// DeleteTopic deletes a topic with the permissions of the caller who is applying resources.
func (l applyLog) DeleteTopic(ctx context.Context, caller gateway.Caller, name string) error {
	_, err := gestav1.NewTopicsClient(l.gate.As(caller)).DeleteTopic(ctx, &gestav1.DeleteTopicRequest{Name: name})
	return err
}

// checkIssuer checks that this node can fetch an OIDC issuer's keys.
func checkIssuer(ctx context.Context, r *resource.Resource) ([]string, error) {
	body, err := resource.Parse(r.Kind, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return oidc.Try(ctx, body.(*resource.Issuer))
}
