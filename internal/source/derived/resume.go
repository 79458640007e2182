package derived

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

// The values of cursor.Resume, as set by source.Resync and source.Accept.
const (
	resumeResync = "resync"
	resumeAccept = "accept"
)

// resume repositions the cursor as an operator requested. The feed's first batch stores the new checkpoint before any
// event is derived.
func (f *feed) resume(ctx context.Context) error {
	m := checkpointPatch{At: map[part]*progress{}, Resume: json.RawMessage("null")}
	switch f.checkpoint.Resume {
	case resumeResync:
		for p := range f.checkpoint.At {
			m.At[p] = nil
		}
		f.checkpoint.At = map[part]progress{}
		f.checkpoint.Run++
		m.Run = f.checkpoint.Run
	case resumeAccept:
		m.Accepted = map[part]uint64{}
		for _, p := range f.parts() {
			at, err := f.resumePoint(ctx, p, f.startOf(p))
			if err != nil {
				return err
			}
			f.checkpoint.At[p] = at
			if m.At[p] = &at; f.checkpoint.Accepted[p] > 0 {
				m.Accepted[p] = f.checkpoint.Accepted[p]
			}
		}
	default:
		return fmt.Errorf("this version does not support resume mode %q for derived topics", f.checkpoint.Resume)
	}
	f.checkpoint.Resume = ""
	f.first = &source.Batch{Patch: m.patch(), ForceCheckpoint: true}
	return nil
}

// resumePoint returns at if the shard still has the events after it. Otherwise, it returns the last offset that the
// shard has of that position's history, or the start of the shard if it has none. The events after that point have
// never been read. It also accepts the loss of expired events.
func (f *feed) resumePoint(ctx context.Context, p part, at progress) (progress, error) {
	log, err := f.connector.read(ctx, p, at.Position, f.checkpoint.Accepted[p])
	if n := event.ExpiryOf(err); n > f.checkpoint.Accepted[p] {
		f.checkpoint.Accepted[p] = n
		return f.resumePoint(ctx, p, at)
	}
	if err == nil {
		log.Close()
		return at, nil
	}
	if !isGap(err) {
		return at, err
	}
	at.done = 0
	if at.Offset, err = strconv.ParseUint(errs.As(err).Details["kept_offset"], 10, 64); err != nil {
		at.Offset = 0
	}
	return at, nil
}
