package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// removeSuperseded removes the events superseded by the segments from the given one on, a few segments per removal. It returns
// the last segment scanned.
func (r *fixture) removeSuperseded(from uint64, at int, mode CompactionMode) (last uint64) {
	r.t.Helper()
	var x Selection
	for i, m := range r.s.ix.Ingested() {
		if last = max(from, last); m.Segment <= from {
			continue
		}
		err := r.s.SelectSuperseded(r.t.(*testing.T).Context(), m.Segment, []string{"bank"}, func(topic, _ []byte) *CompactionMode {
			if string(topic) != "bank" {
				r.t.Fatalf("read a stream of topic %s, want only those of bank", topic)
			}
			return &mode
		}, &x)
		if err != nil {
			r.t.Fatal(err)
		}
		if last = m.Segment; i%at == 0 {
			r.remove(&x)
			x = Selection{}
		}
	}
	r.remove(&x)
	return last
}

func (r *fixture) remove(x *Selection) {
	r.t.Helper()
	if err := r.s.RemoveSelected(r.t.(*testing.T).Context(), x, false); err != nil {
		r.t.Fatal(err)
	}
}

// retainedRevisions returns the remaining revisions of each key in the bank topic.
func (r *fixture) retainedRevisions(keys int) (all [][]uint64) {
	r.t.Helper()
	for key := range keys {
		events, err := r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("bank"), Key: fmt.Append(nil, key)})
		if err != nil {
			r.t.Fatal(err)
		}
		var revisions []uint64
		for _, e := range events {
			v, err := viewOf(e)
			if err != nil {
				r.t.Fatal(err)
			}
			revisions = append(revisions, v.Revision)
		}
		all = append(all, revisions)
	}
	return all
}

// TestSuperseded compacts by newest event and by snapshot in several rounds, with file rewrites in between. In the
// scanned segments, each key keeps only its newest event, or its second newest snapshot and everything after it.
func TestSuperseded(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	for _, states := range []bool{false, true} {
		for _, at := range []int{1, 3, 100} {
			t.Run(fmt.Sprint(states, at), func(t *testing.T) { testSuperseded(t, states, at) })
		}
	}
}

func testSuperseded(t *testing.T, states bool, at int) {
	const keys = 7
	r, dice := newFixture(t).open().mustServe(), rand.New(rand.NewPCG(uint64(at), 2))
	defer func() { r.close() }()
	mode := CompactionMode{Newest: true}
	if states {
		mode = CompactionMode{States: event.SnapshotSelector{Type: "S", Versions: []uint32{2}}, Spares: 1}
	}
	type written struct{ revision, offset uint64 }
	var all [keys][]written
	var with [keys][]uint64 // revisions with a snapshot of version 2
	scanned := uint64(0)
	for round := range 4 {
		for i := range 300 {
			key := dice.IntN(keys)
			if key == 0 && round != 1 {
				key = 1 // key 0 is idle
			}
			after := uint64(len(all[key]))
			c := command(fmt.Sprint(key), fmt.Sprint("c", round, i), after, fmt.Sprint("e", round, i))
			if dice.IntN(4) == 0 {
				version := uint32(1 + dice.IntN(2))
				if withState(c, version, "state"); version == 2 {
					with[key] = append(with[key], after+1)
				}
			}
			o := r.mustAppend(c)
			all[key] = append(all[key], written{after + 1, o.Position.Offset})
		}
		until(t, "segments are sealed", func() bool { return len(r.s.ix.Ingested()) >= len(r.s.Segments())-1 })
		scanned = r.removeSuperseded(scanned, at, mode)
		var end uint64
		for _, m := range r.s.ix.Ingested() {
			if m.Segment <= scanned {
				end, _ = m.End()
			}
		}
		got := r.retainedRevisions(keys)
		for key := range keys {
			newest := uint64(0) // within the scanned segments
			for _, w := range all[key] {
				if w.offset <= end {
					newest = w.revision
				}
			}
			first := max(newest, 1)
			if states {
				first = 1
				for i, revision := range with[key] {
					if revision <= newest && i+1 < len(with[key]) {
						first = revision
					}
				}
			}
			var want []uint64
			for revision := first; revision <= uint64(len(all[key])); revision++ {
				want = append(want, revision)
			}
			if !slices.Equal(got[key], want) {
				t.Errorf("round %d: revisions of key %d = %v, want %v", round, key, got[key], want)
			}
		}
		if round == 1 {
			r.s.maint.compact(func(seglog.Segment, *event.RemovalList) bool { return true })
		}
		if round == 2 {
			r.close()
			r.open().mustServe()
			scanned = 0 // a new leader rescans from the start
		}
	}
}
