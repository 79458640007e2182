package restore

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// maxCommitDelay bounds the time between an erasure's request and its entry in the log. An erasure that was requested
// this shortly before the cut may lie after it.
const maxCommitDelay = time.Minute

// never is a recorded time that no entry reaches.
const never = math.MaxInt64

// ErasesStream reports whether the restore erases the whole stream of a blocked erasure. Events without a key do not
// form a stream that can be erased.
func (p *Plan) ErasesStream(e Erasure) bool {
	return e.Blocked != "" && p.request.EraseBlockedStreams && e.Key != ""
}

// checkErasures returns an error if the request makes no choice for a blocked erasure.
func (p *Plan) checkErasures() error {
	for _, e := range p.Erasures {
		if e.Blocked == "" || p.ErasesStream(e) || p.request.KeepBlockedEvents {
			continue
		}
		return errs.New(errs.Conflict, "event %s of %s/%s was erased later, but cannot be erased at the restored time because %s; restore to another time, pass --erase-blocked-streams to erase the whole stream, or pass --keep-blocked-events to keep the event",
			e.Event, e.Topic, e.Key, e.Blocked).With("field", "keep-blocked-events")
	}
	return nil
}

// erasureScan finds out which erasures the restored logs already contain, and which events they do not allow to be
// erased. It accepts entries concurrently and in any order.
type erasureScan struct {
	candidates []repository.Erasure
	owners     []Owner
	requests   map[erasureRequest]bool // of the candidates
	// streams holds the streams from which individual events are erased, by topic and key. The maps are constant.
	streams map[string]map[string]*streamState

	mu sync.Mutex // guards finished, recorded, removed and the values of streams
	// finished holds the time of each owner's newest finished request in the logs.
	finished map[string]time.Time
	// recorded holds the newest request time of each candidate's name in the logs.
	recorded map[string]time.Time
	removed  map[uint32]*removedEvents // by shard; empty unless individual events are erased
}

// erasureRequest identifies a request by the erasure's name and its time in Unix nanoseconds.
type erasureRequest struct {
	name string
	time int64
}

// streamState describes a stream at the cut.
type streamState struct {
	events   map[uint64][]storedEvent // the events with each ID to erase, by index.IDHash
	newest   uint64
	snapshot uint64 // revision of the newest snapshot or tombstone
	entity   bool
}

// storedEvent locates an event in the restored logs.
type storedEvent struct {
	shard            uint32
	offset, revision uint64
}

func newErasureScan(candidates []repository.Erasure) *erasureScan {
	s := &erasureScan{candidates: candidates, streams: map[string]map[string]*streamState{}, recorded: map[string]time.Time{}}
	s.removed = map[uint32]*removedEvents{}
	s.requests = map[erasureRequest]bool{}
	for _, e := range candidates {
		s.requests[erasureRequest{e.Name(), e.Requested.UnixNano()}] = true
		if s.recorded[e.Name()] = (time.Time{}); e.Event == "" {
			continue
		}
		if s.streams[e.Topic] == nil {
			s.streams[e.Topic] = map[string]*streamState{}
		}
		if s.streams[e.Topic][e.Key] == nil {
			s.streams[e.Topic][e.Key] = &streamState{events: map[uint64][]storedEvent{}}
		}
		s.streams[e.Topic][e.Key].events[eventHash(e.Topic, e.Key, e.Event)] = nil
	}
	return s
}

func eventHash(topic, key, id string) uint64 {
	return index.IDHash([]byte(topic), []byte(key), []byte(id))
}

// since returns the earliest recorded time from which a shard's entries concern the erasures.
func (s *erasureScan) since(sp *repository.ShardPlan) int64 {
	since := int64(never)
	for _, e := range s.candidates {
		from := e.Requested.Add(-maxCommitDelay)
		if e.Event != "" && !e.Since.IsZero() {
			from = e.Since
		}
		if e.Shard == sp.Chain.Shard && from.UnixNano() <= sp.MaxTime {
			since = min(since, from.UnixNano())
		}
	}
	for i := range s.owners {
		from := s.owners[i].Requested.Add(-maxCommitDelay).UnixNano()
		if sp.Chain.Shard == repository.OwnerShard && from <= sp.MaxTime {
			since = min(since, from)
		}
	}
	return since
}

// add examines an entry that f has just decoded.
func (s *erasureScan) add(entry seglog.Entry, f *shard.EntryDecoder) error {
	if len(s.candidates)+len(s.owners) == 0 {
		return nil
	}
	if f.Removal != nil && len(s.streams) > 0 {
		s.addRemoval(f.Shard, entry.Index, f.Removal)
	}
	for i := range f.Events {
		e := &f.Events[i]
		if string(e.Topic) == event.Erasures && len(e.Key) > 0 {
			if err := s.addErasure(payloadAt(entry, e.Loc)); err != nil {
				return err
			}
		} else if string(e.Topic) == event.OwnerErasures && len(s.owners) > 0 {
			if err := s.addOwnerRecord(payloadAt(entry, e.Loc)); err != nil {
				return err
			}
		} else if stream := s.streams[string(e.Topic)][string(e.Key)]; stream != nil {
			s.addEvent(stream, f.Shard, e, slices.ContainsFunc(f.Commands, func(c shard.Command) bool { return c.Produced(e.Offset) }))
		}
	}
	for _, state := range f.States {
		stream := s.streams[string(state.Topic)][string(state.Key)]
		if stream == nil {
			continue
		}
		snapshot, err := event.DecodeSnapshot(payloadAt(entry, state.Loc))
		if err != nil {
			return err
		}
		s.mu.Lock()
		stream.snapshot, stream.entity = max(stream.snapshot, state.Revision), stream.entity || snapshot.Type != event.Tombstone
		s.mu.Unlock()
	}
	return nil
}

// payloadAt returns the payload of a record of an entry.
func payloadAt(e seglog.Entry, at index.Loc) []byte {
	return e.Data[at.Off+seglog.RecordHeader:][:at.Size]
}

// addEvent records an event of a stream. fromCommand is set if a command produced it.
func (s *erasureScan) addEvent(stream *streamState, number uint32, e *index.Event, fromCommand bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stream.newest, stream.entity = max(stream.newest, e.Revision), stream.entity || fromCommand
	if found, erased := stream.events[e.ID]; erased {
		stream.events[e.ID] = append(found, storedEvent{number, e.Offset, e.Revision})
	}
}

// addRemoval records the removal record at an entry of a shard.
func (s *erasureScan) addRemoval(number uint32, entry uint64, r *event.Removal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.removed[number] == nil {
		s.removed[number] = newRemovedEvents()
	}
	s.removed[number].add(entry, r)
}

// addErasure records an event of the system topic for erasures.
func (s *erasureScan) addErasure(recorded []byte) error {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return err
	}
	e, err := event.ParseErasure(r.Key, r.Data)
	if err != nil {
		return err
	}
	if e.Requested.IsZero() { // it was committed with its tombstone, and gets a deadline later
		e.Requested = r.RecordedTime
	} else if e.Due.IsZero() && !s.requests[erasureRequest{r.Key, e.Requested.UnixNano()}] {
		// A deletion does not cover an erasure, unless it is the same request, which has been given a deadline since.
		// Repeating that one would also erase the events that follow the deletion.
		if e.Prior == nil {
			return nil
		}
		e = *e.Prior
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if newest, wanted := s.recorded[r.Key]; wanted && e.Requested.After(newest) {
		s.recorded[r.Key] = e.Requested
	}
	return nil
}

// blocked returns the reason why package retention would refuse an erasure, or "". The scan must be complete.
// allEntities is set if every stream of the topic counts as an entity.
func (s *erasureScan) blocked(e datadir.UndoneErasure, allEntities bool) string {
	if e.Event == "" {
		return ""
	}
	stream := s.streams[e.Topic][e.Key]
	var revision uint64
	for _, stored := range stream.events[eventHash(e.Topic, e.Key, e.Event)] {
		if !s.removed[stored.shard].has(e.Topic, stored.offset) {
			revision = max(revision, stored.revision)
		}
	}
	switch {
	case revision == 0: // the event is absent or hidden, so nothing depends on it
		return ""
	case revision >= stream.newest:
		return "it is the last event of its stream"
	case (stream.entity || allEntities) && e.Key != "" && revision >= stream.snapshot:
		return "its entity has no later snapshot"
	}
	return ""
}
