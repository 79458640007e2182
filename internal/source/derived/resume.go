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
	resync = "resync"
	accept = "accept"
)

// resume repositions the cursor as an operator requested. The feed's first batch stores the new checkpoint before any
// event is derived.
func (f *feed) resume(ctx context.Context) error {
	m := cursorPatch{At: map[part]*progress{}, Resume: json.RawMessage("null")}
	switch f.cursor.Resume {
	case resync:
		for p := range f.cursor.At {
			m.At[p] = nil
		}
		f.cursor.At = map[part]progress{}
		f.cursor.Run++
		m.Run = f.cursor.Run
	case accept:
		m.Accepted = map[part]uint64{}
		for _, p := range f.parts() {
			at, err := f.resumePoint(ctx, p, f.startOf(p))
			if err != nil {
				return err
			}
			f.cursor.At[p] = at
			if m.At[p] = &at; f.cursor.Accepted[p] > 0 {
				m.Accepted[p] = f.cursor.Accepted[p]
			}
		}
	default:
		return fmt.Errorf("this version does not support resume mode %q for derived topics", f.cursor.Resume)
	}
	f.cursor.Resume = ""
	f.first = &source.Batch{Patch: m.patch(), Due: true}
	return nil
}

// resumePoint returns at if the shard still has the events after it. Otherwise, it returns the last offset that the
// shard has of that position's history, or the start of the shard if it has none. The events after that point have
// never been read. It also accepts the loss of expired events.
func (f *feed) resumePoint(ctx context.Context, p part, at progress) (progress, error) {
	log, err := f.connector.read(ctx, p, at.Position, f.cursor.Accepted[p])
	if n := event.ExpiryOf(err); n > f.cursor.Accepted[p] {
		f.cursor.Accepted[p] = n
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
