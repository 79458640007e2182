package shard

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// TestReadDuringRemovals reads in every way during appends, removals and compactions. No read may return an event
// removed before it started, miss a retained one, or return one twice.
func TestReadDuringRemovals(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	var mu sync.Mutex
	gone, kept := map[string]bool{}, 0
	known := func() (map[string]bool, int) {
		mu.Lock()
		defer mu.Unlock()
		before := make(map[string]bool, len(gone))
		for id := range gone {
			before[id] = true
		}
		return before, kept
	}
	ended := make(chan struct{})
	var readers sync.WaitGroup
	for _, spec := range []event.ReadSpec{
		{Scope: event.ScopeAll},
		{Scope: event.ScopeAll, Backwards: true, From: event.Point{Kind: event.End}},
		{Scope: event.ScopeTopic, Topic: []byte("a")},
		{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("k")},
		{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("k"), Backwards: true, From: event.Point{Kind: event.End}},
	} {
		readers.Go(func() {
			for {
				select {
				case <-ended:
					return
				default:
				}
				before, minStay := known()
				events, err := r.read(spec)
				if err != nil {
					t.Errorf("%+v: %v", spec, err)
					return
				}
				seen, stay := map[string]bool{}, 0
				for _, id := range idsOf(t, events) {
					if before[id] || seen[id] {
						t.Errorf("%+v: event %s was gone before: %v, came before: %v", spec, id, before[id], seen[id])
						return
					}
					if seen[id] = true; strings.HasPrefix(id, "stays") {
						stay++
					}
				}
				if stay < minStay {
					t.Errorf("%+v: %d of %d events are there", spec, stay, minStay)
					return
				}
			}
		})
	}
	for round := range 10 {
		var x Selection
		var some []string
		for i := range 40 {
			name := "goes"
			if i%4 == 3 { // a stream's newest event stays
				name = "stays"
			}
			id := fmt.Sprint(name, round, "-", i)
			r.mustAppend(one("a", "k", event.Expect{}, id))
			if name == "stays" {
				mu.Lock()
				kept++
				mu.Unlock()
				continue
			}
			p, ok, err := lockedPostingAt(r.s, []byte("a"), []byte("k"), uint64(40*round+i+1))
			if !ok || err != nil {
				t.Fatal(ok, err)
			}
			x.Add(r.s, []byte("a"), p)
			some = append(some, id)
		}
		if err := r.s.RemoveSelected(t.Context(), &x, round%2 == 0); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		for _, id := range some {
			gone[id] = true
		}
		mu.Unlock()
	}
	eventually(t, func() bool { return r.s.swaps.Load() > 2 || t.Failed() })
	close(ended)
	readers.Wait()
}

// lockedPostingAt calls postingAt under the read lock, because compaction may be replacing the index's tables.
func lockedPostingAt(s *Shard, topic, key []byte, revision uint64) (index.Posting, bool, error) {
	if err := s.acquire(); err != nil {
		return index.Posting{}, false, err
	}
	defer s.release()
	return s.postingAt(topic, key, revision)
}
