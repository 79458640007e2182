package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// firstShard is the number of a cluster's initial shard.
const firstShard = 1

// updateDesiredState runs on the meta group's leader. It chooses shard placements and preferred leaders.
func (r *reconciler) updateDesiredState() error {
	ctx, cancel := r.life.proposeContext()
	defer cancel()
	shards, members := r.roster.meta.Shards(), r.roster.meta.Members()
	if _, bootstrapped := r.roster.meta.Shard(firstShard); !bootstrapped {
		return r.createFirstShard(ctx)
	}
	before := slices.Clone(shards)
	for i, s := range shards {
		shards[i].Replicas = placeReplicas(s, members, shards, r.roster.isRemoved, r.roster.isReachable)
	}
	leaders := chooseLeaders(shards, members)
	for i, s := range shards {
		previous := before[i]
		s.Leader = leaders[s.Number]
		s.Pinned = previous.Pinned && previous.Leader == s.Leader
		if slices.Equal(previous.Replicas, s.Replicas) && previous.Leader == s.Leader {
			continue
		}
		if err := r.roster.meta.PlaceShard(ctx, s, previous.Replicas); err != nil {
			return err
		}
	}
	return r.rescuer.rescue(ctx)
}

// founderWaitTimeout is how long the first shard waits for founders to register, which is how their zones become known.
const founderWaitTimeout = 3 * time.Second

// createFirstShard creates the cluster's initial shard on the founders.
func (r *reconciler) createFirstShard(ctx context.Context) error {
	members, registered := r.founderMembers()
	if !registered && len(members) > r.o.ReplicationFactor && r.o.Clock.Now().Sub(r.life.openedAt) < founderWaitTimeout {
		return nil
	}
	s, err := r.roster.placeNewShard(meta.Shard{Number: firstShard, Factor: r.o.ReplicationFactor}, members)
	if err != nil {
		return err
	}
	isNew := len(r.roster.Identity().Founders) > 0 && r.o.Recovered == nil
	if isNew {
		s.CreatedLevel = r.o.Self.Feature
	}
	return r.roster.meta.PutShard(ctx, s, 0)
}

// founderMembers returns the nodes that can hold the first shard, and whether all of them have registered.
func (r *reconciler) founderMembers() (members []meta.Member, registered bool) {
	ids := founderIDs(r.roster.Identity().Founders)
	if len(ids) == 0 || r.o.Recovered != nil { // The directory predates clustering, or is the only survivor.
		return []meta.Member{r.o.Self}, true
	}
	registered = true
	for _, id := range ids {
		m, known := r.roster.meta.Member(id)
		if _, removed := r.roster.meta.RemovedReplica(id); removed {
			continue
		}
		m.Replica, registered = id, registered && known
		members = append(members, m)
	}
	return members, registered
}

// placeNewShard places a new shard. It fails if the shard would have no reachable quorum.
func (r *roster) placeNewShard(s meta.Shard, members []meta.Member) (meta.Shard, error) {
	s, missing := initialPlacement(s, members, r.meta.Shards(), r.isReachable)
	switch {
	case len(s.Replicas) == 0:
		return s, errs.New(errs.Unavailable, "no node is available for a new shard: all are draining or have not registered yet; retry")
	case len(missing) > 0:
		names := make([]string, len(missing))
		for i, id := range missing {
			names[i] = r.displayName(id)
		}
		return s, errs.New(errs.Unavailable, "a majority of the new shard's replicas would be on unreachable nodes (%s); start them first, or use fewer replicas", strings.Join(names, ", "))
	}
	return s, nil
}
