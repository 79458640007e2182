package meta

import (
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Recover makes the replica in a closed directory the only member of the meta group; see replica.ForceSingleMember.
func Recover(fsys vfs.FS, dir string, id uint64) error {
	o := seglog.Options{FS: fsys, Dir: dir, Shard: group, SegmentBytes: segmentBytes, MaxBatchEntries: 1024}
	if err := finishInstall(o); err != nil {
		return err
	}
	return replica.ForceSingleMember(o, id)
}
