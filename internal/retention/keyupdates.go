package retention

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// A source captures the update of a row's key as a deletion and an insertion with consecutive IDs and the same time.
// Nothing else links the two streams, so a removal records the other key before it hides the events.

const (
	typeRowInserted = "RowInserted"
	typeRowDeleted  = "RowDeleted"
	// maxRowKeys limits event.Erasure.RowKeys, and maxKeyUpdates the insertions and deletions that are examined for it.
	maxRowKeys    = 16
	maxKeyUpdates = 256
	// maxOutsideCommit is the number of events that are examined beyond a commit, because a transaction may be split.
	maxOutsideCommit = 8
)

// updatedKeys returns the value for event.Erasure.RowKeys, given a stream's newest event or nil. l must read
// from the stream's shard.
func (l *Lineage) updatedKeys(ctx context.Context, newest *eventwire.Recorded) (keys []string, err error) {
	isRow := newest != nil && (strings.HasPrefix(newest.Type, "Row") || newest.Type == "gesta.refused")
	if !isRow {
		return nil, nil
	}
	spec := streamSpec(newest.Topic, newest.Key)
	spec.Types = [][]byte{[]byte(typeRowInserted), []byte(typeRowDeleted)}
	spec.Limit = maxKeyUpdates
	err = l.each(ctx, spec, func(e *eventwire.Recorded) error {
		wanted, distance := typeRowInserted, int64(1)
		if e.Type == typeRowInserted {
			wanted, distance = typeRowDeleted, -1
		}
		other, err := l.capturedNextTo(ctx, e, distance)
		if other != nil && other.Type == wanted && other.Time.Equal(e.Time) && other.Key != e.Key {
			keys = addRowKeys(keys, other.Key)
		}
		return err
	})
	return keys, err
}

// capturedNextTo returns the event of e's topic whose generated ID is at a distance from that of e, or nil. A commit
// groups its events by stream, so that event can be on either side.
func (l *Lineage) capturedNextTo(ctx context.Context, e *eventwire.Recorded, distance int64) (*eventwire.Recorded, error) {
	id, generated := shiftID(e.ID, distance)
	if !generated {
		return nil, nil
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.Number, Number: e.Offset}, Stale: true}
	for _, backwards := range []bool{distance < 0, distance > 0} {
		spec.Backwards = backwards
		outside := 0
		for other, err := range logscan.Events(ctx, l.Read, spec) {
			if errs.CodeOf(err) == errs.Trimmed {
				break
			}
			if err != nil {
				return nil, err
			}
			if string(other.ID) == id && string(other.Topic) == e.Topic {
				return other.Decode()
			}
			if other.Recorded != e.RecordedTime.UnixNano() {
				outside++
			}
			if outside == maxOutsideCommit {
				break
			}
		}
	}
	return nil, nil
}

// shiftID adds a distance to the counter that ends an ID, and reports whether a source can have generated that ID.
func shiftID(id string, distance int64) (shifted string, generated bool) {
	start := strings.LastIndexByte(id, '-') + 1
	counter, err := strconv.ParseInt(id[start:], 36, 64)
	return id[:start] + strconv.FormatInt(counter+distance, 36), start > 0 && err == nil
}

// addRowKeys appends the keys that are missing, up to the limit.
func addRowKeys(keys []string, more ...string) []string {
	for _, key := range more {
		if len(keys) < maxRowKeys && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}
