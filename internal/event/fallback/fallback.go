// Package fallback infers the facts that releases up to 0.5 did not record. It holds all such inferences, and each
// decides only where the record is missing.
//
//	fact                                   record                      inference
//	the end of a table's initial snapshot  coverage.Initial            InitialSnapshot, HasPendingSnapshot
//	the times of an import                 coverage.Imported           Import, ImportEnd, ImportSearch
//	the rows of a former source            coverage.ForeignRows        ForeignRow
//	the times that a recovery has lost     meta.Fork                   ForkTimes
//	the cause of a removal                 coverage.Record.Removals    RemovedByPolicy, Removal
//	the release that created a cluster     meta.Shard.CreatedLevel     CreatedLevel
//	the update of a row's key              event.KeyLinks              KeyUpdates
package fallback

import (
	"context"
	"iter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// InitialSnapshot is what the events of a captured table show about its first snapshot.
//
// A snapshot's event that starts a stream shows that the row was missing until then. The last such event counts as the
// end, unless it belongs to a later snapshot, which is recognized by reading a row for the second time.
type InitialSnapshot struct {
	Source string `json:"source"`
	// End is the offset of its last row or, if it has none, of the table's first definition. Recorded is that row's time.
	End      uint64 `json:"end"`
	Recorded int64  `json:"recorded,omitempty"`
	// Superseded is set once a later snapshot has begun, so that End is final.
	Superseded bool `json:"superseded,omitempty"`
}

// After returns what is known after the table's next commits.
func (s InitialSnapshot) After(
	ctx context.Context, read logscan.ReadFunc, events iter.Seq[*eventwire.View],
) (InitialSnapshot, error) {
	if s.Superseded {
		return s, nil
	}
	beforeCommit := s // the first rows of a commit may be new even in a later snapshot
	var commitTime int64
	for e := range events {
		if e.Recorded != commitTime {
			beforeCommit = s
			commitTime = e.Recorded
		}
		if string(e.Type) != tabledef.RowRead {
			continue
		}
		if e.Revision == 1 {
			s.End = max(s.End, e.Offset)
			s.Recorded = e.Recorded
			continue
		}
		spec := event.ReadSpec{Scope: event.ScopeStream, Topic: e.Topic, Key: e.Key, Types: [][]byte{e.Type}}
		first, err := logscan.First(ctx, read, spec)
		if err != nil {
			return s, err
		}
		if first != nil && first.Offset < e.Offset {
			beforeCommit.Superseded = true
			return beforeCommit, nil
		}
	}
	return s, nil
}

// ForkTimes returns the recorded times of the events before and after a fork, in Unix nanoseconds. Each is 0 if there is
// no such event.
func ForkTimes(ctx context.Context, read logscan.ReadFunc, fork position.Position) (before, after int64, err error) {
	timeOfFirst := func(from event.Point, backwards bool) (int64, error) {
		spec := event.ReadSpec{Scope: event.ScopeAll, Shard: fork.Shard, From: from, Backwards: backwards}
		e, err := logscan.First(ctx, read, spec)
		if err != nil || e == nil {
			return 0, err
		}
		return e.Recorded, nil
	}
	at := event.Point{Kind: event.AtPosition, Position: fork}
	before, err = timeOfFirst(at, true)
	if err != nil && errs.CodeOf(err) != errs.Trimmed {
		return 0, 0, err
	}
	after, err = timeOfFirst(at, false)
	if errs.CodeOf(err) == errs.Trimmed {
		after, err = timeOfFirst(event.Point{Kind: event.Start}, false)
	}
	return before, after, err
}

// StreamLister lists the streams of one shard.
type StreamLister interface {
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// RemovedByPolicy returns the highest offset of a topic that a retention policy may have removed, or 0. Only deletions
// and erasures in a topic without any known policy rule that out.
func RemovedByPolicy(log StreamLister, removed event.TopicRemoval, hadPolicy bool) (uint64, error) {
	if removed.Offset <= removed.DeletedUpTo {
		return 0, nil
	}
	if removed.ExpiredUpTo > removed.DeletedUpTo || hadPolicy {
		return removed.Offset, nil
	}
	for _, separator := range []string{"/", ":"} { // see event.Erasure.Name
		found, _, err := log.Streams([]byte(event.Erasures), []byte(removed.Topic+separator), nil, false, 1)
		if err != nil || len(found) > 0 {
			return 0, err
		}
	}
	return removed.Offset, nil
}

// Removal describes the events that a topic has lost.
type Removal struct {
	event.TopicRemoval
	// TrimmedUpTo is the offset up to which the shard's segments have been deleted.
	TrimmedUpTo uint64
	// HadPolicy is set if a known version of the topic has a retention policy, and HadLimit if one has a limit.
	HadPolicy, HadLimit bool
}

// ByLimit returns the offset up to which a result of RemovedByPolicy may be due to a trim under a retention limit, or 0.
// Only a topic whose known policies all compact rules that out.
func (r Removal) ByLimit(byPolicy uint64) uint64 {
	if r.HadPolicy && !r.HadLimit {
		return 0
	}
	return min(byPolicy, r.TrimmedUpTo)
}

// CreatedLevel returns a lower bound for the feature level of the release that created a cluster.
func CreatedLevel(compressesByDefault bool) uint32 {
	if compressesByDefault {
		return feature.Deployments
	}
	return feature.Cluster
}
