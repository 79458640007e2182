package shard

import (
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
)

// DeleteReplica deletes the log and the index of a closed shard whose group has dropped this replica, to reclaim disk
// space. Its Raft vote is preserved, and if it returns, it does not participate until it has caught up; see package
// replica. DeleteReplica returns false if there was nothing to delete.
func DeleteReplica(o Options) (bool, error) {
	if err := finishInstall(o.Config, o.FS, o.Dir); err != nil {
		return false, err
	}
	kept, held, err := replica.PrepareLogDeletion(logOptions(o.Config, o.FS, o.Dir, nil), o.Replica)
	if err != nil || !held {
		return false, err
	}
	if err := index.Remove(o.IndexFS, o.IndexDir); err != nil {
		return false, diskError(err, o.IndexDir)
	}
	if err := changeTables(o.FS, o.Dir, nil, nil); err != nil {
		return false, err
	}
	if err := writeIntent(o.FS, o.Dir, kept.MaxLostIndex, Manifest{Cluster: o.Cluster, Shard: o.Number, Conf: kept.Conf}); err != nil {
		return false, err
	}
	return true, finishInstall(o.Config, o.FS, o.Dir)
}
