package shard

import (
	"hash/maphash"
	"sync"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// watchers tracks the readers at the tail that follow a single stream or topic. Each is woken only by a matching event
// and is given its offset, so a thousand idle readers cost a busy shard nothing.
//
// No event is missed, because new events are added to the tail before watchers are notified, and a reader registers
// before it checks the end of the tail. Either the reader is notified of an event, or it sees that the tail has grown
// and reads the event itself.
type watchers struct {
	mu    sync.Mutex
	seed  maphash.Seed
	by    map[uint64][]*watcher // by the hash of the stream or topic
	woken uint64                // the offset at which all watchers were last woken
	last  uint64                // offset of the newest notified event
}

// watcher is the registration of one reader that waits for the next event in its stream or topic.
type watcher struct {
	hash uint64
	from uint64 // earlier offsets have been examined
	next uint64 // the offset to resume at, set before hit is signaled
	hit  chan struct{}
}

// newWatchers returns an empty set of watchers.
func newWatchers() *watchers {
	return &watchers{seed: maphash.MakeSeed(), by: map[uint64][]*watcher{}}
}

// add registers a watcher for a read's stream or topic, starting at an offset.
func (s *watchers) add(spec *event.ReadSpec, from uint64) *watcher {
	w := &watcher{from: from, hit: make(chan struct{}, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.hash = s.topicHash(spec.Topic); spec.Scope == event.ScopeStream {
		w.hash = s.streamHash(spec.Topic, spec.Key)
	}
	s.by[w.hash] = append(s.by[w.hash], w)
	return w
}

// remove unregisters a watcher. It is safe to call after the watcher was woken.
func (s *watchers) remove(w *watcher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.by[w.hash]
	for i := range list {
		if list[i] == w {
			list[i] = list[len(list)-1]
			list[len(list)-1] = nil
			s.setList(w.hash, list[:len(list)-1])
			return
		}
	}
}

// setList stores the remaining watchers of a hash, or deletes the map entry if there are none. The caller must hold
// s.mu.
func (s *watchers) setList(hash uint64, list []*watcher) {
	if len(list) == 0 {
		delete(s.by, hash)
		return
	}
	s.by[hash] = list
}

// notify wakes the watchers that match new events, which must already be in the tail. It periodically wakes all of
// them, so that they can report their progress.
func (s *watchers) notify(events []index.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(events) == 0 {
		return
	}
	if s.last = events[len(events)-1].Offset; len(s.by) == 0 {
		return
	}
	for i := range events {
		e := &events[i]
		s.wake(s.topicHash(e.Topic), e.Offset)
		s.wake(s.streamHash(e.Topic, e.Key), e.Offset)
	}
	if s.last-s.woken > batchOffsets {
		s.woken = s.last
		for hash := range s.by {
			s.wake(hash, s.last+1)
		}
	}
}

// resumeOffset returns the offset before which nothing matches a watcher: the one that it was woken with, or the one
// after the newest notified event.
func (s *watchers) resumeOffset(w *watcher) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-w.hit:
		return w.next
	default:
		return s.last + 1
	}
}

// wake wakes and unregisters the watchers of a hash, which resume reading at offset. It skips those that have already
// read past it. The caller must hold s.mu.
func (s *watchers) wake(hash, offset uint64) {
	list := s.by[hash]
	if len(list) == 0 {
		return
	}
	left := list[:0]
	for _, w := range list {
		if offset < w.from {
			left = append(left, w) // already examined
			continue
		}
		w.next = offset
		w.hit <- struct{}{}
	}
	clear(list[len(left):])
	s.setList(hash, left)
}

// topicHash returns the key under which the watchers of a topic are registered.
func (s *watchers) topicHash(topic []byte) uint64 { return maphash.Bytes(s.seed, topic) }

// streamHash hashes a stream. Its input differs from every topic's, because no topic contains a zero byte.
func (s *watchers) streamHash(topic, key []byte) uint64 {
	var h maphash.Hash
	h.SetSeed(s.seed)
	_, _ = h.Write(topic)
	_ = h.WriteByte(0)
	_, _ = h.Write(key)
	return h.Sum64()
}
