package node

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	declaration "github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/registry"
	"github.com/gesta-db/gesta/internal/subscription"
)

// serveResources registers the API for applying resources. See declaration.Options for the callbacks.
func (n *Node) serveResources(o *options) {
	server := declaration.New(declaration.Options{
		Store: policyStore{n.engine.host.Meta(), n.authn},
		Log:   applyLog{n.engine.router, n.engine.shards, n.gateway}, AuthorizeExternal: n.access.CheckExternalAccess, CheckRules: n.authn.ValidateRules,
		ViewHolders: func(ctx context.Context, view string) []string { return n.viewUse.Holders(ctx, view) },
		Access:      n.access, MaintainsViews: o.views != nil, Self: n.ID(), Nodes: resourceNodes{otherNodes{n.engine}},
		TrySource: n.sources.Check, TryIssuer: oidc.CheckIssuer, Definitions: n.engine.router.Definitions, Logger: n.log,
		CheckSummary: func(view string, spec *resource.View, name string) error {
			return n.views.CheckSummary(view, spec, name)
		},
		TrySink: func(ctx context.Context, s *resource.Subscription, timeout time.Duration) ([]string, error) {
			return subscription.CheckSink(ctx, o.sinks[s.To.Kind()], s, timeout)
		},
		StateAfter: func(ctx context.Context, kind, key string, revision uint64, version *uint32) (*event.State, error) {
			l, err := n.engine.router.Load(ctx, event.LoadSpec{Topic: []byte(kind), Key: []byte(key), MaxRevision: revision, SnapshotOnly: true})
			if err != nil {
				return nil, err
			} else if l.Base != revision {
				l.Snapshot = nil
			}
			return n.states.After(ctx, kind, key, revision, l.Snapshot, version)
		},
		Attached: n.gateway, Refold: n.config.Refold,
		TryOwners: func(ctx context.Context, t resource.OwnedTopic, by event.SchemaView) ([]string, error) {
			return n.owners.Try(ctx, t, by)
		},
		PrepareBackup: func(ctx context.Context, r *resource.Resource, dryRun bool) ([]string, error) {
			return n.backups.Prepare(ctx, r, dryRun)
		},
		WaitSchemaEnforced: func(ctx context.Context, change uint64) (string, []uint32) {
			log := n.engine.router
			from, left := registry.Await(ctx, change, log.Shards(), func(shard uint32) (registry.Loader, error) { return log.Shard(shard) })
			return from.String(), left
		},
		ConstraintStatus: n.constraintServer().Status,
		Lanes: func(ctx context.Context, q *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) {
			return n.consumers.ListSubscriptions(ctx, q)
		},
		WaitApplied: func(ctx context.Context) { n.consumers.WaitApplied(ctx) },
		EstimateRemoval: func(ctx context.Context, topic string, k *resource.RetentionPolicy) (declaration.Removal, error) {
			sum, silent, err := n.retention.Forecast(ctx, topic, k)
			return declaration.Removal{
				Events: sum.Events, Bytes: sum.Bytes, LaterEvents: sum.LaterEvents,
				UnavailableShards: silent, MinRetention: n.config.Limits.IDWindow,
			}, err
		},
		LostByPolicy:   n.engine.losses().ByPolicy,
		SnapshotType:   n.engine.host.WrittenState,
		HandlerService: func(kind string) string { service, _ := n.engine.host.Service(kind); return service },
		RemoveSource:   func(ctx context.Context, name string) error { return n.sourceServer.Remove(ctx, name) },
	})
	gestav1.RegisterResourcesServer(n.gateway.Admin(), server)
	gestav1.RegisterFlowsServer(n.gateway.Admin(), declaration.NewFlows(n.engine.host.Meta(), n.engine.host.Meta().TopicNames))
	server.ServePeers(&n.engine.mux)
	n.resources = server
	n.health.Register(server.Problems)
	n.health.Register(server.TypeProblems)
}

// resourceChecker implements entity.ResourceChecker. The gateway needs it before n.resources exists.
type resourceChecker struct{ n *Node }

func (r resourceChecker) CheckExpressions(k *declared.Kind) []*gestav1.BuildFinding {
	return r.n.resources.CheckExpressions(k)
}

func (r resourceChecker) ResourcesIgnoring(topic, eventType string) []string {
	return r.n.resources.ResourcesIgnoring(topic, eventType)
}

// resourceNodes provides access to the other nodes by their node IDs.
type resourceNodes struct{ otherNodes }

// Peers returns the IDs of the other nodes.
func (r resourceNodes) Peers() (ids []string) {
	for _, m := range r.otherMembers() {
		ids = append(ids, m.Node)
	}
	return ids
}

// Sender returns the function that sends requests to the node with the given ID.
func (r resourceNodes) Sender(node string) peer.Sender {
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		members := r.host.Meta().Members()
		i := slices.IndexFunc(members, func(m meta.Member) bool { return m.Node == node })
		if i < 0 {
			return nil, errs.New(errs.Unavailable, "node %s is unreachable", node)
		}
		return peer.To(r, members[i].Replica)(ctx, method, body)
	}
}

// applyLog is the view of the event log against which resources are validated.
type applyLog struct {
	*router.Router
	shards  shards
	gateway *gateway.Gateway
}

// Shards returns the numbers of all shards.
func (l applyLog) Shards() []uint32 { return l.shards.Shards() }

// Topics yields the name and event count of each topic.
func (l applyLog) Topics(yield func(string, uint64) bool) {
	topics := gestav1.NewTopicsClient(l.gateway.AdminConn(serverCaller))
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
	_, err := gestav1.NewTopicsClient(l.gateway.AdminConn(caller)).DeleteTopic(ctx, &gestav1.DeleteTopicRequest{Name: name})
	return err
}
