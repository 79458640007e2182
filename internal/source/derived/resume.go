package derived

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/source"
)

// The values of cursor.Resume, which source.Resync and source.Accept set.
const (
	resync = "resync"
	accept = "accept"
)

// resume decides where the shards are read on when a person has said how. The first batch has it written before
// anything is made.
func (f *feed) resume(ctx context.Context) error {
	m := moved{At: map[part]*place{}, Resume: json.RawMessage("null")}
	switch f.cursor.Resume {
	case resync:
		for p := range f.cursor.At {
			m.At[p] = nil
		}
		f.cursor.At = map[part]place{}
		f.cursor.Run++
		m.Run = f.cursor.Run
	case accept:
		for _, p := range f.parts() {
			at, err := f.kept(ctx, p, f.begin(p))
			if err != nil {
				return err
			}
			f.cursor.At[p] = at
			m.At[p] = &at
		}
	default:
		return fmt.Errorf("this version does not support resume mode %q for derived topics", f.cursor.Resume)
	}
	f.cursor.Resume = ""
	f.first = &source.Batch{Moved: m.patch(), Due: true}
	return nil
}

// kept is the place itself where a shard still has what follows it. Otherwise it is the end of what the shard has of
// the place's history, or the shard's start when it has nothing of it: what follows there was never read.
func (f *feed) kept(ctx context.Context, p part, at place) (place, error) {
	log, err := f.origin.read(ctx, p, at.Position)
	if err == nil {
		log.Close()
		return at, nil
	}
	if !gone(err) {
		return at, err
	}
	at.done = 0
	if at.Offset, err = strconv.ParseUint(errs.As(err).Details["kept_offset"], 10, 64); err != nil {
		at.Offset = 0
	}
	return at, nil
}
