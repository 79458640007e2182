package node

import (
	"context"
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// checkCommit validates a commit against the schemas and the unique constraints of at least a resource version.
func (e *engine) checkCommit(commit *event.Commit, minVersion uint64) (event.SchemaCheck, error) {
	checked, err := e.schemas.Check(commit, minVersion)
	if err == nil && !commit.IsAuditRecord() { // otherwise a constraint on the audit log could never be deleted
		e.constraints.Check(commit, &checked)
	}
	return checked, err
}

// constraintsOf implements entity.Config.Constraints.
func (e *engine) constraintsOf(kind string) entity.Constraints {
	if set := e.constraints.Of(kind); set != nil {
		return set
	}
	return nil
}

// constraintServer returns the server that reports the status of constraints.
func (n *Node) constraintServer() *constraint.Server {
	e := n.engine
	return &constraint.Server{
		Service: e.constraints,
		LeaderOf: func(topic string) peer.Sender {
			leader := e.host.Leader(e.router.ShardOf([]byte(topic), nil))
			if leader == 0 || leader == e.host.Identity().Replica {
				return e.mux.Serve
			}
			return peer.To(otherNodes{e}, leader)
		},
		Warnings: func(name string) []string { return n.resources.ConstraintWarnings(name) },
		MayRead: func(ctx context.Context, topic string) bool {
			return n.gateway.Sees(admin.CallerOf(ctx), authz.Read, []byte(topic))
		},
	}
}

// startConstraints registers the API for constraints, and starts their backfills in the shards that this node leads.
func (n *Node) startConstraints() {
	e := n.engine
	server := n.constraintServer()
	server.ServePeers(&e.mux)
	gestav1.RegisterConstraintsServer(n.gateway.Admin(), server)
	n.health.Register(e.constraints.Problems)
	e.router.RegisterWorker("constraints", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		replica := e.awaitReplica(ctx, lead.Shard)
		if replica == nil {
			return
		}
		e.constraints.RunOnLeader(ctx, &constraint.Leader{
			Log: lead, States: constraintStates{n}, Holders: replica.Holders,
			Stores: func(topic string) bool {
				t, exists := e.shards.Topic([]byte(topic))
				return exists && slices.Contains(t.Shards(), lead.Shard)
			},
			AwaitFence: func(ctx context.Context, change uint64) error {
				log := func(uint32) (registry.Loader, error) { return lead, nil }
				if _, left := registry.Await(ctx, change, []uint32{lead.Shard}, log); len(left) > 0 {
					return errs.New(errs.Unavailable, "shard %d has not recorded the constraint yet; see gesta status", lead.Shard)
				}
				return nil
			},
		})
	})
}

// constraintStates implements constraint.States.
type constraintStates struct{ n *Node }

func (s constraintStates) State(ctx context.Context, kind, key string, revision uint64) (*event.State, error) {
	q := &gateway.StateQuery{Kind: kind, Key: key, Revision: revision, JSON: true, ForExpressions: true, Unverified: true}
	if versions := s.n.gateway.Deployment(kind).StateVersions; len(versions) > 0 {
		q.StateVersion = &versions[len(versions)-1]
	}
	o, err := s.n.gateway.State(ctx, serverCaller, q)
	if err == nil && o.State == nil {
		err = errs.New(errs.Internal, "the handler of %s returned no state", kind)
	}
	return o.State, err
}

func (s constraintStates) Basis(kind string) string {
	d := s.n.gateway.Deployment(kind)
	if len(d.StateVersions) == 0 || d.IsCheckingFold {
		return ""
	}
	migrations := s.n.engine.schemas.View().Fingerprint(func(topic string) bool { return topic == kind })
	basis := fmt.Sprintf("states %v, migrations %x", d.StateVersions, migrations)
	if s.n.config.Refold {
		basis += fmt.Sprintf(", fold %x", d.FoldID)
	}
	return basis
}

func (s constraintStates) HasInt64Text(kind string) bool {
	return s.n.gateway.Deployment(kind).HasProtobufStates
}

func (s constraintStates) Changed() <-chan struct{} { return s.n.gateway.DeploymentChanged() }
