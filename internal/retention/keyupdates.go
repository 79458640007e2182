package retention

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// A removal records the other keys of a captured row before it hides the events. They come from event.KeyLinks or, for
// the events of earlier releases, from package olddata. resyncs.go covers the updates that a source has missed.
//
// A receipt warns that it may lack one of the row's streams in these cases:
//
//   - The row is older than the end of the table's latest resync. Every repeated snapshot counts, as does a first
//     snapshot during which the source reconnected or missed changes.
//   - The table has been resynced, and the stream's first event is gone. Once retention has deleted a stream of the
//     topic, this also applies to new Committed entities.
//   - The table has changed its name, topic or key prefix, and the other topic still exists. MySQL and MariaDB have no
//     table IDs, so a dropped table with the same column names counts as renamed.
//   - The table's resync has not ended, the table is polled, or its publication omits an operation.
//   - No resync has followed a use of --accept-history, or a start with "from: end" in a topic that had the rows.
//   - Release 0.5 or earlier captured the row, or has already deleted or erased the stream.
//   - The topic has events of those releases or of an import from Committed, and the stream does not begin with the
//     row's insertion or snapshot. That includes all Committed entities, whose insertions look like updates.
//   - The stream has no events or links, and retention has deleted other streams of its topic.
//   - The stream has more than maxRowKeys links, an event is unreadable, or the search exceeds keySearchTimeout.

const (
	// maxRowKeys limits event.Erasure.RowKeys.
	maxRowKeys = 16
	// keySearchTimeout limits the inferences of one call, so that they cannot make its erasures time out.
	keySearchTimeout = leaderTimeout / 5
	streamsPerPage   = 1000
)

// keySearch is the state that the requests of one call share for a topic and a shard.
type keySearch struct {
	deadline time.Time // or zero for none

	capturedOnce sync.Once
	captured     bool // the result of mayBeCaptured

	once     sync.Once
	removed  event.TopicRemoval
	resyncs  []tableResync
	unlinked *olddata.KeyUpdates
	err      error
}

// mayBeCapturedRow reports whether a stream may belong to a captured row, given its newest event. That event's type
// cannot rule it out, because an application can continue the stream. s may be nil.
func (w *Worker) mayBeCapturedRow(ctx context.Context, newest *eventwire.Recorded, s *keySearch) bool {
	return strings.HasPrefix(newest.Type, "Row") ||
		slices.Contains([]string{tabledef.ChangeRefused, resource.TypeUpsert, resource.TypeDelete}, newest.Type) ||
		w.mayBeCaptured(ctx, newest.Topic, s)
}

// findRowKeys sets e.RowKeys and e.RowKeysIncomplete. It returns no error, because an unreadable event must not
// prevent an erasure. s may be nil.
func (w *Worker) findRowKeys(ctx context.Context, e *event.Erasure, s *keySearch) {
	s = cmp.Or(s, &keySearch{})
	s.once.Do(func() { s.err = w.prepareKeySearch(ctx, e.Topic, s) })
	if err := w.addLinkedKeys(ctx, e, s.removed.DeletedUpTo); err != nil {
		e.RowKeysIncomplete = true
	}
	if s.err != nil {
		e.RowKeysIncomplete = true
		return
	}
	captured := w.mayBeCaptured(ctx, e.Topic, s)
	keys, complete := s.unlinked.Find(ctx, e.Key, captured)
	addRowKeys(e, keys...)
	spec := streamSpec(e.Topic, e.Key)
	spec.Stale = true
	oldest, err := logscan.First(ctx, w.Log.Read, spec)
	isImportedRow := captured && oldest != nil && olddata.IsImportedEntity(oldest)
	if !complete || err != nil || isImportedRow || mayHaveMissedChanges(e.Key, oldest, s.resyncs) {
		e.RowKeysIncomplete = true
	}
}

// prepareKeySearch sets s.removed, s.resyncs and s.unlinked.
func (w *Worker) prepareKeySearch(ctx context.Context, topic string, s *keySearch) error {
	all, _, err := w.Shard.RemovedTopics()
	if err != nil {
		return err
	}
	s.removed = (&ShardLosses{Topics: all}).Topic(topic)
	if s.resyncs, err = w.loadResyncs(ctx, s.removed); err != nil {
		return err
	}
	linkedFrom, err := w.keyLinksFrom(ctx)
	if err != nil {
		return err
	}
	isLate := func() bool { return !s.deadline.IsZero() && w.Clock.Now().After(s.deadline) }
	s.unlinked = olddata.NewKeyUpdates(ctx, w.Log.Read, topic, linkedFrom, isLate)
	return nil
}

// keyLinksFrom returns the lowest coverage.Record.KeyLinksFrom of the shard's current and former sources, by name.
func (w *Worker) keyLinksFrom(ctx context.Context) (map[string]uint64, error) {
	from := map[string]uint64{}
	err := w.eachCoverage(ctx, coverage.SourceKey(""), func(sourceID string, r coverage.Record) error {
		if r.KeyLinksFrom == 0 {
			return nil
		}
		if outdated, err := w.wasRolledBack(ctx, sourceID); outdated || err != nil {
			return err
		}
		from[r.Source] = min(r.KeyLinksFrom, cmp.Or(from[r.Source], r.KeyLinksFrom))
		return nil
	})
	return from, err
}

// wasRolledBack reports whether a release without links has run a source since its last heartbeat. The source corrects
// its record only when it connects, which a paused or deleted source does not.
func (w *Worker) wasRolledBack(ctx context.Context, sourceID string) (bool, error) {
	if w.LoadHeartbeat == nil {
		return false, nil
	}
	h, err := w.LoadHeartbeat(ctx, w.Log, sourceID)
	return h.Recorder != "" && h.Recorder != h.Writer, err
}

// eachCoverage calls visit for each coverage record whose key has a prefix, with the rest of that key.
func (w *Worker) eachCoverage(ctx context.Context, prefix string, visit func(string, coverage.Record) error) error {
	var after []byte
	for {
		page, more, err := w.Log.Streams([]byte(event.Tables), []byte(prefix), after, after != nil, streamsPerPage)
		if err != nil {
			return err
		}
		for _, stream := range page {
			r, err := loadCoverage(ctx, w.Log, string(stream.Key))
			if err != nil {
				return err
			}
			if err := visit(string(stream.Key[len(prefix):]), r); err != nil {
				return err
			}
			after = stream.Key
		}
		if !more || len(page) == 0 {
			return nil
		}
	}
}

// lacksRowKeys reports whether an earlier removal may have hidden key updates that its record does not name.
func (w *Worker) lacksRowKeys(ctx context.Context, before *event.Erasure, s *keySearch) bool {
	return before.RowKeysIncomplete ||
		olddata.IsUnexplained(before.Cause, before.Event) && w.mayBeCaptured(ctx, before.Topic, s)
}

// mayBeCaptured reports whether a topic has a table definition or entities from Committed, or whether that cannot be
// determined. Any imported entity counts, because older versions of Committed did not mark the captured ones. s may be nil.
func (w *Worker) mayBeCaptured(ctx context.Context, topic string, s *keySearch) bool {
	s = cmp.Or(s, &keySearch{})
	s.capturedOnce.Do(func() {
		s.captured = w.mayHaveStreams(event.Tables, topic+"/") || w.mayHaveImportedEntities(ctx, topic)
	})
	return s.captured
}

// mayHaveStreams reports whether a topic has a stream with a key prefix, or cannot be listed.
func (w *Worker) mayHaveStreams(topic, prefix string) bool {
	streams, _, err := w.Log.Streams([]byte(topic), []byte(prefix), nil, false, 1)
	return len(streams) > 0 || err != nil
}

// mayHaveImportedEntities reports whether a topic still has an entity from Committed, or cannot be read.
// An import precedes all other events of its topics.
func (w *Worker) mayHaveImportedEntities(ctx context.Context, topic string) bool {
	hasImported := w.mayHaveStreams(resource.ImportTopic, "") || w.Shard.RevisionFloor([]byte(resource.ImportTopic)) > 0
	if !hasImported {
		return false
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Stale: true}
	spec.Types = [][]byte{[]byte(resource.TypeUpsert), []byte(resource.TypeDelete)}
	oldest, err := logscan.First(ctx, w.Log.Read, spec)
	if oldest == nil {
		return err != nil
	}
	e, err := oldest.Decode()
	return err != nil || e.Metadata[resource.MetadataImportIndex] != ""
}

// addLinkedKeys adds the keys to which the stream has a link after an offset.
func (w *Worker) addLinkedKeys(ctx context.Context, e *event.Erasure, after uint64) error {
	links, err := w.listKeyLinks(e, after)
	if err != nil {
		return err
	}
	e.RowKeysIncomplete = e.RowKeysIncomplete || len(links) > maxRowKeys
	slices.SortFunc(links, func(a, b event.StreamHead) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, stream := range links {
		link, err := w.newest(ctx, event.KeyLinks, string(stream.Key))
		if err != nil {
			return err
		}
		if link == nil { // it has just been trimmed
			continue
		}
		other, err := event.ParseKeyLink(e.Topic, e.Key, link.Data)
		if err != nil {
			return err
		}
		addRowKeys(e, other)
	}
	return nil
}

// listKeyLinks returns the links from a stream after an offset. It stops once it has more than e.RowKeys can hold.
func (w *Worker) listKeyLinks(e *event.Erasure, after uint64) (links []event.StreamHead, _ error) {
	prefix := []byte(event.KeyLinkPrefix(e.Topic, e.Key))
	var last []byte
	for {
		page, more, err := w.Log.Streams([]byte(event.KeyLinks), prefix, last, last != nil, streamsPerPage)
		if err != nil {
			return nil, err
		}
		for _, stream := range page {
			if stream.Offset > after && len(links) <= maxRowKeys {
				links = append(links, stream)
			}
			last = stream.Key
		}
		if !more || len(page) == 0 || len(links) > maxRowKeys {
			return links, nil
		}
	}
}

// addRowKeys adds keys to e.RowKeys, up to the limit.
func addRowKeys(e *event.Erasure, keys ...string) {
	for _, key := range keys {
		switch {
		case key == e.Key || slices.Contains(e.RowKeys, key):
		case len(e.RowKeys) == maxRowKeys:
			e.RowKeysIncomplete = true
		default:
			e.RowKeys = append(e.RowKeys, key)
		}
	}
}
