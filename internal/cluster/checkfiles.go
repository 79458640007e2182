package cluster

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// CheckFiles returns an error if an open replica lacks a file that it would need after a restart.
// shard.ErrActiveSegmentMissing takes precedence over other errors.
func (h *Host) CheckFiles() error {
	first := replica.CheckFiles(h.o.FS, h.o.Dir("meta"))
	hosted := h.replicaSet.hosted()
	for _, number := range slices.Sorted(maps.Keys(hosted)) {
		err := hosted[number].scrubber.CheckFiles()
		if errors.Is(err, shard.ErrActiveSegmentMissing) {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}
