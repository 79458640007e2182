package maintain

import (
	"context"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Expiry and compaction remove the oldest events of streams, which later ones have usually superseded. A removed event
// that precedes all retained ones hides no older value, so it matters only if the rows still have something from it.
// They do not if retained events account for the rows' existence, their errors and every value that is not NULL.
//
//	offset 3  {name: "Ann", city: "Oslo"}
//	offset 7  {name: "Anna"}
//
// The expiry of offset 3 makes city NULL, so the row is recomputed. If offset 7 also had a city, the row would stay as
// it is, and only that event would be read.

// maxCheckedStreams limits the results that an expiryCheck keeps.
const maxCheckedStreams = 16 << 10

// expiryCheck finds the removed events that leave a table's rows unchanged. It is valid while the table does not advance.
type expiryCheck struct {
	r *runner
	m member
	// removal is the record that is being applied.
	removal uint64
	// supersededBelow has, for each checked stream, the offset below which its events have no effect on the rows.
	supersededBelow map[string]uint64
	enabled         bool
}

func (r *runner) newExpiryCheck(m member, removal uint64) *expiryCheck {
	// Rules and versions depend on every event, and a state is recomputed from a single one anyway.
	enabled := !m.Plan.HasRules() && !m.KeepsHistory && !m.Plan.WithState
	return &expiryCheck{r: r, m: m, removal: removal, supersededBelow: map[string]uint64{}, enabled: enabled}
}

// isSuperseded reports whether the rows are certain to be the same without a removed event. A failure disables the
// check, so that it cannot delay an erasure. The recomputation then reports the cause.
func (x *expiryCheck) isSuperseded(ctx context.Context, removed *rowmap.Change) bool {
	hasOwnRow := x.m.Plan.PerEvent && !removed.Tombstone
	if !x.enabled || hasOwnRow {
		return false
	}
	below, isChecked := x.supersededBelow[removed.Key]
	if isChecked {
		return removed.Offset < below
	}
	below, err := x.checkStream(ctx, removed)
	if err != nil {
		x.enabled = false
		return false
	}
	if len(x.supersededBelow) == maxCheckedStreams {
		clear(x.supersededBelow)
	}
	x.supersededBelow[removed.Key] = below
	return removed.Offset < below
}

// checkStream returns the value of supersededBelow for the stream of a removed event.
func (x *expiryCheck) checkStream(ctx context.Context, removed *rowmap.Change) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	stream := event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(x.m.Plan.Topic), Key: []byte(removed.Key),
		From: event.Point{Kind: event.Start},
	}
	first, err := logscan.First(ctx, x.r.readerSince(x.removal), stream)
	if err != nil {
		return 0, err
	}
	retainedFrom := uint64(math.MaxUint64)
	if first != nil {
		retainedFrom = first.Offset
	}
	if x.m.Plan.PerEvent { // the tombstone has deleted only the rows of earlier events
		return retainedFrom, nil
	}
	if retainedFrom < removed.Offset || retainedFrom > x.m.Offset {
		return 0, nil
	}
	accounted, err := x.accountsForRows(ctx, stream, retainedFrom)
	if err != nil || !accounted {
		return 0, err
	}
	return retainedFrom, nil
}

// accountsForRows reads a stream backward from the table's offset, and reports whether its events account for its rows.
func (x *expiryCheck) accountsForRows(ctx context.Context, stream event.ReadSpec, retainedFrom uint64) (bool, error) {
	exists, unaccounted, err := x.storedValues(string(stream.Key))
	if err != nil {
		return false, err
	}
	// A captured row may have failed where because of an earlier value. If its newest event omits notes as unchanged,
	// that value becomes unknown with the expiry, and a new build has the row with an error.
	if !exists && !x.m.Plan.Captured {
		return true, nil
	}
	to := rowmap.NewMapper(x.m.Plan)
	stream.Backwards = true
	for at := x.m.Cursor; at.Offset >= retainedFrom; {
		stream.From = x.r.point(at)
		stream.Limit = 4*stream.Limit + 1 // a reader fetches ahead, and the newest event usually suffices
		at.Offset = 0
		for e, err := range logscan.Events(ctx, x.r.readerSince(x.removal), stream) {
			if err != nil {
				return false, err
			}
			at.Offset = e.Offset - 1
			r := &rowmap.Record{Encoded: e.Encoded, View: e.View}
			if to.Captured && rowmap.NeedsCapturedRow(r) {
				continue
			}
			c, hasEffect := to.MapEvent(r)
			if !hasEffect {
				continue
			}
			unaccounted = slices.DeleteFunc(unaccounted, c.Sets)
			if len(unaccounted) == 0 {
				return true, nil
			}
		}
	}
	return false, nil
}

// storedValues reports whether a stream has rows, and returns the result of Plan.MergedValues for the first.
func (x *expiryCheck) storedValues(key string) (exists bool, values []int, err error) {
	visit := func(row *sqlite.Stmt) (err error) {
		exists = true
		values, err = x.m.Plan.MergedValues(row)
		return err
	}
	err = x.r.writer.Read(x.m.Table, func(db *dbfile.Conn) error {
		return db.Query("select * from "+x.m.Names.Rows+" where key = ? limit 1", visit, key)
	})
	return exists, values, err
}
