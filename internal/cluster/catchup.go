package cluster

import "github.com/gesta-db/gesta/internal/shard"

// installResult reports to a leader whether a replica installed the snapshot that it offered.
type installResult struct {
	Shard   uint32 `json:"shard"`
	Replica uint64 `json:"replica"`
	OK      bool   `json:"ok"`
}

// onSnapshotOffer starts catching up when the leader offers a snapshot, which it does if the local replica is too far
// behind for log replication. An offer that arrives while the shard's directory is claimed (see replicaSet.claim) is
// dropped; the leader repeats it.
func (rm *replicaManager) onSnapshotOffer(number uint32, m shard.Manifest) {
	if !rm.replicas.claim(number) {
		return
	}
	rm.life.running.Go(func() {
		err := rm.catchUp(number, m)
		if err != nil {
			rm.o.Logger.Warn("failed to catch up from segments; retrying", "shard", number, "error", err)
		}
		rm.replicas.unclaim(number)
		rm.reportInstalled(m.Sender, installResult{number, rm.roster.self, err == nil})
	})
}

// catchUp fetches the segments in the manifest while the replica keeps running, then installs them and reopens the
// replica.
func (rm *replicaManager) catchUp(number uint32, m shard.Manifest) error {
	o := rm.shardOptions(number)
	rm.o.Logger.Info("replica is far behind; fetching segments", "shard", number, "segments", len(m.Segments), "from", rm.roster.displayName(m.Sender))
	if err := rm.repairer.fetchSegments(&o, number, m); err != nil {
		return err
	}
	if err := rm.replicas.closeReplica(number); err != nil {
		return err
	}
	_, err := shard.Install(o.Config, o.FS, o.Dir, m)
	sh, _ := rm.roster.meta.Shard(number)
	if e := rm.openShard(sh); e != nil {
		return e
	}
	if err == nil {
		rm.o.Logger.Info("replica caught up from segments", "shard", number, "index", m.Index)
	}
	return err
}

// reportInstalled sends the result of a catch-up to the leader that offered the snapshot. A failure is only logged,
// because the leader repeats its offer.
func (rm *replicaManager) reportInstalled(leader uint64, in installResult) {
	if _, err := methodInstalled.Send(rm.life.ctx, rm.rpc.node(leader).WithTimeout(callTimeout), in); err != nil {
		rm.o.Logger.Debug("failed to report installed segments to the leader; it will offer them again", "error", err)
	}
}
