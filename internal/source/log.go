package source

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Log is the leader's view of a shard during one term.
type Log interface {
	streamReader
	// Submit queues commits in order. Each call's Done function is invoked exactly once.
	Submit(calls []*event.Call)
}

// loadBytes limits the size of one read from a checkpoint stream.
const loadBytes = 1 << 20

// storedCheckpoint is a checkpoint as read from the log.
type storedCheckpoint struct {
	at       document
	revision uint64
	changes  int // number of patches since the last full checkpoint
	storedCoverage
}

// loadCheckpoint rebuilds a checkpoint by applying the patches in its stream. An empty stream yields an empty document.
func loadCheckpoint(ctx context.Context, log streamReader, key string) (s storedCheckpoint, err error) {
	spec := event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(key), MaxBytes: loadBytes, Barrier: true,
		Accept: event.SnapshotSelector{Type: checkpointFullType, Versions: []uint32{1}}}
	s.at = document{}
	for more := true; more; {
		l, err := log.Load(ctx, spec)
		// A full checkpoint was written in the meantime; start over.
		if errs.CodeOf(err) == errs.Trimmed && spec.After > 0 {
			s, spec.After = storedCheckpoint{at: document{}}, 0
			continue
		}
		if err != nil {
			return s, err
		}
		if l.Snapshot != nil {
			if err := s.at.apply(l.Snapshot.Data); err != nil {
				return s, err
			}
		}
		for _, recorded := range l.Events {
			var r eventwire.Recorded
			if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
				return s, err
			}
			if err := s.at.apply(r.Data); err != nil {
				return s, err
			}
			s.changes++
		}
		s.revision, spec.After, more = l.Revision, l.Revision, l.More
	}
	return s, nil
}
