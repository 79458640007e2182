package source

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/resource"
)

// storedCoverage is what a recorder starts from.
type storedCoverage struct {
	records map[string]*coverage.Record // the source's own, by stream key
	history topicHistory
	end     uint64 // the offset of the log's last event
}

// loadCoverage reads the coverage records of a source. It must follow loadCheckpoint, whose revision then fences them.
func loadCoverage(ctx context.Context, log streamReader, sourceID string) (storedCoverage, error) {
	s := storedCoverage{
		records: map[string]*coverage.Record{},
		history: topicHistory{hasRows: map[coverage.Rows]bool{}, since: map[string]int64{}},
	}
	_, end, err := log.Head(ctx, []byte(event.Tables), nil)
	if err != nil {
		return s, err
	}
	s.end = end.Offset
	err = forEachTablesStream(log, "", func(head event.StreamHead) error { return s.add(ctx, log, head, sourceID) })
	return s, err
}

// add reads a stream of event.Tables, if it concerns a source.
func (s *storedCoverage) add(ctx context.Context, log streamReader, head event.StreamHead, sourceID string) error {
	key := string(head.Key)
	if topic, prefix, _ := strings.Cut(key, "/"); !strings.HasPrefix(key, coverage.KeyPrefix) {
		rows, _, err := log.Streams([]byte(topic), []byte(prefix), nil, false, 1)
		s.history.hasRows[coverage.Rows{Topic: topic, KeyPrefix: prefix}] = len(rows) > 0
		return err
	}
	topic, owner, isCapture := coverage.SplitCaptureKey(key)
	_, resyncOwner, isResync := coverage.SplitResyncKey(key)
	isOwn := key == coverage.SourceKey(sourceID) || isResync && resyncOwner == sourceID
	if !isCapture && !isOwn {
		return nil
	}
	data, err := loadNewest(ctx, log, head)
	if data == nil {
		return err
	}
	record, err := coverage.Parse(key, data)
	if isCapture && owner != sourceID {
		s.history.since[topic] = max(s.history.since[topic], record.Since)
	} else {
		s.records[key] = &record
	}
	return err
}

// serveHeartbeats performs Actions.Sync for a connection until ctx is done.
func (w *worker) serveHeartbeats(ctx context.Context, c *connection, feed CoverageFeed) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.syncs:
		}
		var head event.Head
		point, err := feed.Sync(ctx)
		if err == nil {
			head, _, err = w.log.Head(ctx, []byte(event.Cursors), []byte(w.builder.key))
		}
		if errs.Escalate(ctx, err) {
			return
		}
		w.post(func() {
			if w.feed == c {
				w.core.recorder.viewed = w.viewedTopics()
				w.core.Synced(point, head.Time, err)
			}
		})
	}
}

// awaitHeartbeat waits until a new heartbeat has completed and its records are committed, or the feed has ended.
func (w *worker) awaitHeartbeat(ctx context.Context, feed Feed) error {
	r := w.core.recorder
	if _, records := feed.(CoverageFeed); r == nil || !records {
		return nil
	}
	var number uint64 // used only on the worker's loop
	w.post(func() { number = r.request() })
	err := w.await(ctx, func() (bool, error) { return r.completed >= number || w.feed == nil || w.feed.Feed != feed, nil })
	if err != nil {
		return err
	}
	return w.awaitCoverageWrites(ctx)
}

// awaitCoverageWrites waits for the heartbeats and records that are queued, unless the log rejects writes.
func (w *worker) awaitCoverageWrites(ctx context.Context) error {
	last := sync.OnceValue(func() uint64 { return w.core.revision })
	isAwaited := func(one *Write) bool { return one.internal && one.Expect < last() }
	return w.await(ctx, func() (bool, error) {
		return w.core.logErr != nil || !slices.ContainsFunc(w.core.writes, isAwaited), nil
	})
}

// publishHeartbeats writes the latest heartbeats of the idle sources that have gained a captured view, so that its
// first query does not find them behind. The next heartbeat makes up for a failure.
func (m *Sources) publishHeartbeats(ctx context.Context) {
	for _, r := range m.all.All() {
		if w, _ := r.Worker(); w != nil && w.core.recorder != nil && len(m.viewedTopics()) > 0 {
			w.post(func() { w.core.recorder.viewed = m.viewedTopics() })
			_ = w.awaitCoverageWrites(ctx)
		}
	}
}

// viewCache holds the topics of the captured views.
type viewCache struct {
	mu      sync.Mutex
	version uint64
	topics  []string
}

// viewedTopics returns the topics of the captured views.
func (m *Sources) viewedTopics() []string {
	cache := &m.viewed
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if views, version, _ := m.opts.Resources(resource.KindView); version != cache.version {
		cache.version = version
		cache.topics = nil
		for i := range views {
			if v, err := views[i].View(); err == nil && v.Captured {
				cache.topics = append(cache.topics, v.Topic)
			}
		}
	}
	return cache.topics
}
