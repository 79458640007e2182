package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/shard"
)

// A node is ready while its learners are still copying their logs. A read from such a replica would wait for the whole
// copy, so the node reads from the leader until then, as it did before it had the replica.

// maxLearnerLag is how long a read barrier may take on a learner that has caught up.
const maxLearnerLag = time.Second

// trackLearner marks a replica that has just been opened as copying, until it votes or has caught up.
func (rs *replicaSet) trackLearner(ctx context.Context, s *hostedShard) {
	isVoter := func() bool { return slices.Contains(s.Status().Conf.Voters, rs.roster.self) }
	if isVoter() {
		return
	}
	s.copying.Store(true)
	rs.life.running.Go(func() {
		defer s.copying.Store(false)
		for s.Running() && !isVoter() && !s.passesBarrier(ctx) {
			if retry.Sleep(ctx, reconcileInterval) != nil {
				return
			}
		}
	})
}

func (s *hostedShard) passesBarrier(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxLearnerLag)
	defer cancel()
	return s.Barrier(ctx) == nil
}

// Readable is like Local, but returns nil while the replica is copying the log from a reachable leader.
func (rs *replicaSet) Readable(number uint32) *shard.Shard {
	rs.mu.RLock()
	s := rs.shards[number]
	rs.mu.RUnlock()
	if s == nil {
		return nil
	}
	if s.copying.Load() {
		leader := cmp.Or(s.Leader(), rs.health.remoteLeader(number))
		if leader != rs.roster.self && rs.roster.isReachable(leader) {
			return nil
		}
	}
	return s.Shard
}
