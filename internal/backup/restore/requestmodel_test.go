package restore_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

var ownedStreams = []stream{{"orders", "a"}, {"orders", "b"}, {"orders", "c"}, {"reviews", "a"}, {"reviews", "b"}}

// ownedStream is one use of a key. owner is empty until an event names one.
type ownedStream struct {
	ids   []string
	owner string
}

// requestStep is an operation with the state that resulted.
type requestStep struct {
	done  time.Time
	state map[stream]ownedStream
	// A request names a stream or an owner. found has the first event of each stream that belonged to the owner.
	named stream
	owner string
	found []string
}

// apply removes the streams that the step's request covers from a state.
func (q *requestStep) apply(state map[stream]ownedStream) {
	for at, s := range state {
		if q.owner != "" && s.owner == q.owner {
			q.found = append(q.found, s.ids[0])
		}
		if at == q.named || slices.Contains(q.found, s.ids[0]) {
			delete(state, at)
		}
	}
}

// TestRandomRequests runs two timelines with a lagging source and a paused backup, and deletes the second. Restores of
// the first must lack exactly what was requested later on either, also after a crash during the first start.
func TestRandomRequests(t *testing.T) {
	testkit.Slow(t, "restores many times")
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withOwners(t, func(w *testEnv, s *server) { checkRandomRequests(w, s, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func checkRandomRequests(w *testEnv, s *server, random *rand.Rand) {
	steps := runRequests(s, random, map[stream]ownedStream{}, 35)
	s.finish()
	points := slices.DeleteFunc(random.Perm(len(steps)), func(i int) bool { return !w.covers(steps[i].done) })

	s, first := w.restore(at(steps[points[0]].done))
	state := maps.Clone(steps[points[0]].state)
	for i := points[0] + 1; i < len(steps); i++ {
		steps[i].apply(state)
	}
	s.resumeAll()
	steps = append(steps, runRequests(s, random, state, 10)...)
	second := s.backupStatus().Timeline
	s.finish()
	repo, err := w.repository()
	w.must(err)
	w.must(repo.DeleteTimeline(w.t.Context(), second))

	for _, point := range points[:min(4, len(points))] {
		w.t.Logf("restoring to step %d", point)
		want := maps.Clone(steps[point].state)
		for _, later := range steps[point+1:] { // a copy, because this restore is not backed up
			later.apply(want)
		}
		q := at(steps[point].done)
		q.Timeline = first.Timeline
		images := w.crashImages(q)
		r := w.start(diskOn(images[random.IntN(len(images))].Crash()), nil)
		r.wantOwnedStreams(steps[point].state, want)
		r.stop()
	}
}

// wantOwnedStreams compares a restored node with the model, before and after its source is resumed.
func (s *server) wantOwnedStreams(restored, want map[stream]ownedStream) {
	for _, at := range ownedStreams {
		s.wantStream(at.topic, at.key, want[at].ids)
		if erased := len(want[at].ids) < len(restored[at].ids); erased && at.topic == "orders" {
			s.wantCopies(at.key, 0)
		}
	}
	s.w.must(s.ResumeSource(s.w.t.Context(), "copies", false))
	advanceTime(settleTime)
	for _, at := range ownedStreams {
		if at.topic == "orders" {
			s.wantCopies(at.key, len(want[at].ids))
		}
	}
}

// runRequests runs random operations on a server whose streams are in state.
func runRequests(s *server, random *rand.Rand, state map[stream]ownedStream, n int) (steps []requestStep) {
	ctx := s.w.t.Context()
	used := maps.Clone(state) // the erasure of a key that has never existed is not recorded
	for i := range n {
		var step requestStep
		at := ownedStreams[random.IntN(len(ownedStreams))]
		owner := []string{"ann", "bob", "cy", "dee"}[random.IntN(4)]
		current, exists := state[at]
		operation := random.IntN(20)
		s.w.t.Logf("step %d: operation %d on %v for %s", i, operation, at, owner)
		switch {
		case operation < 4 && exists:
			s.deleteStream(at.topic, at.key)
			delete(state, at)
		case operation == 4 && used[at].ids != nil:
			s.erase(at.topic, at.key)
			step.named = at
		case operation == 5 && used[at].ids != nil:
			s.eraseLater(at.topic, at.key)
			step.named = at
		case operation == 6, operation == 7:
			s.eraseOwner(owner)
			step.owner = owner
		case operation == 8:
			s.recreateTopic("reviews")
			isReview := func(at stream, _ ownedStream) bool { return at.topic == "reviews" }
			maps.DeleteFunc(state, isReview)
			maps.DeleteFunc(used, isReview)
		case operation == 9:
			s.w.must(s.PauseSource(ctx, "copies", false))
		case operation == 10 && i > n/2:
			s.w.must(s.PauseBackup(ctx, ""))
		case operation == 11:
			s.resumeAll()
		default:
			if current.owner != "" || random.IntN(3) == 0 {
				owner = ""
			}
			ids := slices.Concat(current.ids, s.putBy(at.topic, at.key, owner))
			state[at] = ownedStream{ids, current.owner + owner}
			used[at] = state[at]
		}
		step.apply(state)
		advanceTime(2 * time.Second)
		step.done, step.state = markTime(), maps.Clone(state)
		steps = append(steps, step)
	}
	s.resumeAll()
	return steps
}
