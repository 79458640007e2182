package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// replicaManager makes the replicaSet match the desired placement. It opens the replicas assigned to this node, reopens
// them after a repair or a catch-up, and closes and eventually deletes those that have moved elsewhere.
type replicaManager struct {
	o        *Options
	life     *lifecycle
	roster   *roster
	health   *healthTracker
	rpc      *peerRPC
	replicas *replicaSet
	repairer *repairer

	topics    topicMarker
	scheduler *replica.WriteScheduler // schedules the Raft ticks of all local shards

	// Only Host.Open and then the reconciler's goroutine use these maps, which are keyed by shard.
	dropped     map[uint32]bool // set if the group has removed the replica whose directory is still here
	movedShards map[uint32]movedShard
}

// openShards opens the closed replicas that are assigned to this node or that their group still needs. A replica that
// fails to open is marked as stopped and does not affect the others.
func (rm *replicaManager) openShards() {
	for _, s := range rm.roster.meta.Shards() {
		if rm.replicas.isClaimed(s.Number) || rm.replicas.Local(s.Number) != nil {
			continue
		}
		if !slices.Contains(s.Replicas, rm.roster.self) && !rm.stillInGroup(s.Number) {
			rm.replicas.recordStopped(s.Number, nil)
			continue
		}
		delete(rm.dropped, s.Number)
		if rm.replicas.mayOpen(s.Number) {
			rm.openOrRepair(s)
		}
	}
}

// openOrRepair opens a replica. A corrupt one is repaired in the background, because fetching its segments can take a
// long time. A forced recovery skips this, since it needs the outcome before it can continue.
func (rm *replicaManager) openOrRepair(s meta.Shard) {
	err := rm.startReplica(s.Number, false)
	if !rm.repairer.isRepairable(s.Number, err) || rm.life.recovering.Load() || !rm.replicas.claim(s.Number) {
		_ = rm.recordOpenResult(s, err) // the error is recorded
		return
	}
	rm.life.running.Go(func() {
		defer rm.replicas.unclaim(s.Number)
		_ = rm.openShard(s)
	})
}

// openShard opens a replica, repairing it first if it is corrupt.
func (rm *replicaManager) openShard(s meta.Shard) error {
	return rm.recordOpenResult(s, rm.startReplica(s.Number, true))
}

// recordOpenResult records and returns the result of opening a replica.
func (rm *replicaManager) recordOpenResult(s meta.Shard, err error) error {
	rm.replicas.recordStopped(s.Number, err)
	if err == nil {
		rm.o.Logger.Info("shard opened", "shard", s.Number, "replicas", len(s.Replicas))
	}
	return err
}

// shardOptions completes Options.Shard with the initial voters and the callbacks that connect a replica to the cluster.
func (rm *replicaManager) shardOptions(number uint32) shard.Options {
	sh, _ := rm.roster.meta.Shard(number)
	o := rm.o.Shard(number)
	o.Voters, o.RecordReplica = rm.roster.initialVoters(number, sh.Initial), func() error { return rm.roster.recordGroup(number) }
	o.Send, o.Salvage = rm.rpc.sender(number), true // a sole replica never salvages
	rm.replicas.updateLineage(sh)
	o.Lineage = rm.replicas.lineage(number)
	o.TopicUsed, o.MarkTopicsUsed = rm.roster.meta.Used, rm.topics.markUsed
	o.NodeName = rm.roster.displayName
	o.Scheduler = rm.scheduler
	o.OthersMayServe = func() bool { return rm.replicas.health.othersMayServe(number) }
	o.OnSnapshotOffer = func(m shard.Manifest) { rm.onSnapshotOffer(number, m) }
	return o
}

// startReplica opens a replica, repairing it if necessary and allowed, and starts its scrubber.
func (rm *replicaManager) startReplica(number uint32, allowRepair bool) error {
	o := rm.shardOptions(number)
	// The shard may hit corruption before the scrubber exists. The scrubber's first pass finds it again.
	var corruptAtOpen atomic.Bool
	var scrubber atomic.Pointer[shard.Scrubber]
	if l := o.Listener; l != nil {
		listener := *l
		listener.OnCorruption = func(err error) {
			if l.OnCorruption != nil {
				l.OnCorruption(err)
			}
			if s := scrubber.Load(); s != nil {
				s.Suspect(err)
			} else {
				corruptAtOpen.Store(true)
			}
		}
		o.Listener = &listener
	}
	s, err := shard.Open(o)
	if err != nil && allowRepair {
		s, err = rm.repairer.repair(o, err)
	}
	if err != nil {
		return rm.repairer.withRemedy(number, err)
	}
	if sh, _ := rm.roster.meta.Shard(number); sh.LossAccepted && sh.Survivor == rm.roster.self {
		s.RejectAppends("rescue", errRescueInProgress(sh))
	}
	ctx, stop := context.WithCancel(rm.life.ctx)
	scrubOptions := rm.repairer.scrubOptions(&o)
	scrubOptions.Cache = &localcache.Cache{FS: o.FS, Dir: rm.o.Dir(localcache.DirName), Logger: o.Logger}
	scrubs := shard.NewScrubber(scrubOptions, s)
	scrubber.Store(scrubs)
	if corruptAtOpen.Load() {
		scrubs.DiscardProgress()
	}
	rm.life.running.Go(func() { scrubs.Run(ctx) })
	hosted := &hostedShard{Shard: s, scrubber: scrubs, stop: stop}
	rm.replicas.trackLearner(ctx, hosted)
	rm.replicas.add(number, hosted)
	return nil
}

// staggerTicks spreads the Raft ticks of the nodes evenly over the tick interval.
func (rm *replicaManager) staggerTicks() {
	ids := append(rm.roster.others(), rm.roster.self)
	slices.Sort(ids)
	rm.scheduler.SetPhase(shard.TickInterval * time.Duration(slices.Index(ids, rm.roster.self)) / time.Duration(len(ids)))
}
