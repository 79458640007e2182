package coveragelog

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// updateTimeout limits an update, which may be served by a node that hangs.
	updateTimeout  = 10 * time.Second
	streamsPerPage = 1000
)

// Shard indexes the spans of one shard for all views and queries of a node.
type Shard struct {
	log    *Log
	number uint32
	// updating is held while the log is read. Its holder may read the fields below without mu.
	updating chan struct{}
	// inferredUntil caches the firstImport of each topic.
	inferredUntil sync.Map
	// searches has each importSearch, by its importSearchID.
	searches sync.Map

	mu sync.RWMutex
	records
	heartbeats map[string]heartbeats // by source ID
	// cleared has the clearance of each topic. Readers of mu add to it.
	cleared sync.Map
}

// records is an index of the records up to a position. It can include later ones.
type records struct {
	index coverage.Index
	end   position.Position
	// loaded is set once the index has the newest records, and complete once it has all that are retained.
	loaded, complete bool
}

func (r *records) reaches(p position.Position) bool {
	return r.loaded && r.end.History == p.History && r.end.Offset >= p.Offset
}

func (s *Shard) inspect(read func()) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	read()
}

func (s *Shard) change(write func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	write()
}

// updateUnless calls update, unless isCurrent is true before or after waiting for the other updates.
func (s *Shard) updateUnless(ctx context.Context, isCurrent func() bool, update func(context.Context) error) error {
	var current bool
	s.inspect(func() { current = isCurrent() })
	if current {
		return nil
	}
	select {
	case s.updating <- struct{}{}:
		defer func() { <-s.updating }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if isCurrent() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	return update(ctx)
}

// endAfter returns the end of the log. It passes a read barrier only if the replica has not reached an offset, which a
// learner may have received from the leader.
func (s *Shard) endAfter(ctx context.Context, offset uint64) (position.Position, error) {
	end, err := s.log.Feed.End(ctx, s.number, true)
	if err == nil && end.Offset < offset {
		end, err = s.log.Feed.End(ctx, s.number, false)
	}
	return position.Position{Shard: s.number, History: end.History, Offset: end.Offset}, err
}

// read reads the local replica as it is, or else asks the leader. Call endAfter first.
func (s *Shard) read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return nil, err
	}
	spec.Stale = spec.Stale || log.IsLocal()
	return log.Read(ctx, spec)
}

// followRecords reads the records up to at least a position in the current history.
func (s *Shard) followRecords(ctx context.Context, to position.Position) error {
	return s.updateUnless(ctx, func() bool { return s.reaches(to) }, func(ctx context.Context) error {
		if s.loaded && s.end.History == to.History {
			return s.readRecords(ctx, &s.records, to.Offset)
		}
		wasRemote := s.log.Feed.Local(s.number) == nil
		newest, err := s.newestRecords(ctx, to)
		if err == nil && wasRemote && s.log.Feed.Local(s.number) != nil { // a learner's replica may have served a part
			newest, err = s.newestRecords(ctx, to)
		}
		if err != nil {
			return err
		}
		s.inferredUntil.Clear()
		s.searches.Clear()
		s.change(func() {
			s.cleared.Clear()
			s.records = newest
			s.heartbeats = map[string]heartbeats{}
		})
		return nil
	})
}

// newestRecords returns the newest record of each stream, from a replica that has reached a position.
func (s *Shard) newestRecords(ctx context.Context, end position.Position) (records, error) {
	r := records{end: end, loaded: true}
	if _, err := s.endAfter(ctx, end.Offset); err != nil {
		return r, err
	}
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return r, err
	}
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables)}
	for {
		streams, more, err := log.Streams(spec.Topic, []byte(coverage.SpansPrefix), spec.Key, spec.Key != nil, streamsPerPage)
		if err != nil {
			return r, err
		}
		for _, stream := range streams {
			spec.Key = stream.Key
			e, err := logscan.Newest(ctx, s.read, spec)
			if err == nil && e != nil {
				err = s.addRecord(&r, e)
			}
			if err != nil {
				return r, err
			}
		}
		if !more {
			return r, nil
		}
	}
}

// readRecords adds the records that follow r.end, up to at least an offset.
func (s *Shard) readRecords(ctx context.Context, r *records, offset uint64) error {
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return err
	}
	// The first read accepts any replica. If that is behind, the second waits for the end of the log.
	for _, stale := range []bool{true, false} {
		if r.end.Offset >= offset {
			break
		}
		spec := event.ReadSpec{
			Scope: event.ScopeTopic, Topic: []byte(event.Tables), KeyPrefix: []byte(coverage.SpansPrefix),
			Stale: stale, ReportEnd: true,
		}
		if r.end.Offset > 0 {
			spec.From = event.Point{Kind: event.AtPosition, Position: r.end}
		}
		for b, err := range logscan.Resume(ctx, log.Read, spec) {
			if err == nil {
				err = s.addBatch(r, b)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Shard) addBatch(r *records, b event.Batch) error {
	for e, err := range logscan.EventsOf(b) {
		if err == nil {
			err = s.addRecord(r, e)
		}
		if err != nil {
			return err
		}
	}
	s.change(func() { r.end.Offset = max(r.end.Offset, b.Position.Offset) })
	return nil
}

func (s *Shard) addRecord(r *records, e *logscan.Event) error {
	record, err := e.Decode()
	if err != nil || record.Type != coverage.EventType {
		return err
	}
	s.change(func() {
		s.cleared.Clear()
		err = r.index.Add(string(e.Key), record.Data)
	})
	return err
}

// completeRecords replaces the index with one of all retained records. The views continue while it reads them.
func (s *Shard) completeRecords(ctx context.Context) error {
	var known records
	s.inspect(func() { known = s.records })
	if known.complete {
		return nil
	}
	all := records{end: position.Position{Shard: s.number, History: known.end.History}, loaded: true, complete: true}
	if err := s.readRecords(ctx, &all, known.end.Offset); err != nil {
		return err
	}
	isSuperseded := func() bool { return s.complete || s.end.History != all.end.History }
	return s.updateUnless(ctx, isSuperseded, func(ctx context.Context) error {
		if err := s.readRecords(ctx, &all, s.end.Offset); err != nil {
			return err
		}
		s.change(func() {
			s.cleared.Clear()
			s.records = all
		})
		return nil
	})
}

// Collations returns coverage.Index.Collations from the records that have been read. It does not block.
func (s *Shard) Collations(topic string) map[string]coverage.Collation {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.Collations(topic)
}

// TimeZone is like Collations, for coverage.Index.TimeZone.
func (s *Shard) TimeZone(topic string) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.TimeZone(topic)
}
