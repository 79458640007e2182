package source

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Log is a shard, beside its leader and for one term.
type Log interface {
	heads
	// Submit queues commits in their order. The Done of each is called once.
	Submit(calls []*event.Call)
}

// loadBytes is how much of a cursor's stream is read at once.
const loadBytes = 1 << 20

// stored is a cursor as the log has it.
type stored struct {
	at       document
	revision uint64
	changes  int // since it was written whole
}

// load folds a cursor's stream. One without events gives an empty document.
func load(ctx context.Context, log heads, key string) (s stored, err error) {
	spec := event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(key), Bytes: loadBytes, Barrier: true,
		Accept: event.States{Type: cursorWhole, Versions: []uint32{1}}}
	s.at = document{}
	for more := true; more; {
		l, err := log.Load(ctx, spec)
		if errs.CodeOf(err) == errs.Trimmed && spec.After > 0 { // it was written whole since
			s, spec.After = stored{at: document{}}, 0
			continue
		}
		if err != nil {
			return s, err
		}
		if l.Carried != nil {
			if err := s.at.apply(l.Carried.Data); err != nil {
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
