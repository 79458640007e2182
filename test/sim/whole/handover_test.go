package whole

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// Two removals overlap, their callers may stop waiting during the handover, and a node loses power. Both can then be
// completed, and the last node serves.
func TestOverlappingHandovers(t *testing.T) {
	testkit.Long(t, "simulates many clusters")
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			script(t, func(w *simulation) { overlapHandovers(w, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func overlapHandovers(w *simulation, random *rand.Rand) {
	upTo := func(limit time.Duration) time.Duration { return time.Duration(random.Int64N(int64(limit))) }
	order := random.Perm(3)
	stays := w.machines[order[0]]
	w.waitUntil(10*time.Second, "the cluster serves", w.allReady)
	for _, i := range order[1:] {
		gw, timeout := stays.running().gateway(), upTo(3*time.Second)
		w.adminActions.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			_ = remove(ctx, gw, w.machines[i].name) // repeated below
		})
		w.sleep(upTo(600 * time.Millisecond))
	}
	victim := w.machines[random.IntN(3)]
	victim.crash(true, w.rng)
	w.sleep(upTo(2 * time.Second))
	victim.start()
	w.adminActions.Wait()
	for _, i := range order[1:] {
		w.waitUntil(time.Minute, "the removal is complete", func() bool {
			return stays.up() && errs.CodeOf(w.remove(stays, w.machines[i])) == errs.NotFound
		})
		w.machines[i].removed.Store(true)
	}
}
