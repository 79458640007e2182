package timers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// listingCost counts the work of a listing.
type listingCost struct {
	Reader
	barriers, reads, events int
}

type countedRead struct {
	event.Reader
	cost *listingCost
}

func (c *listingCost) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	c.reads++
	if !spec.Stale {
		c.barriers++
	}
	r, err := c.Reader.Read(ctx, spec)
	return countedRead{r, c}, err
}

func (c *listingCost) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	c.barriers++
	return c.Reader.Lookup(ctx, lookups)
}

func (r countedRead) Next(ctx context.Context) (event.Batch, error) {
	b, err := r.Reader.Next(ctx)
	r.cost.events += len(b.Events)
	return b, err
}

func (f *fixture) saveCheckpoint() {
	_, stop := f.lead()
	f.advance(2 * activeCheckpointInterval)
	stop()
}

func (f *fixture) expectListed(within time.Duration, want ...string) *listingCost {
	f.Helper()
	cost := &listingCost{Reader: f.log}
	var got []string
	err := Pending(f.Context(), cost, f.Now().Add(within).UnixNano(), func(*Timer) bool { return true }, func(t *Timer) bool {
		got = append(got, t.ID)
		return true
	})
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		f.Fatalf("listed %v, %v; want %v", got, err, want)
	}
	return cost
}

func TestListingCostIsIndependentOfThePeriod(t *testing.T) {
	for _, period := range []time.Duration{time.Hour, 10 * time.Hour, 1000 * day} {
		run(t, func(f *fixture) {
			id := f.set("a", period)
			f.saveCheckpoint()
			if cost := f.expectListed(period, id); cost.reads > 3 {
				f.Errorf("listing %s took %d reads, want at most 3", period, cost.reads)
			}
		})
	}
}

func TestListingCostIsIndependentOfLaterTimers(t *testing.T) {
	for _, size := range []int{400, 4000} {
		run(t, func(f *fixture) {
			random := rand.New(rand.NewPCG(1, uint64(size)))
			var want []string
			for i := range size {
				f.set(fmt.Sprint("later", i), day)
				if i%(size/20) == 0 {
					want = append(want, f.set(fmt.Sprint(i), time.Duration(60+random.IntN(3000))*time.Second))
				}
			}
			f.set("cancelled", time.Minute)
			f.saveCheckpoint()
			f.cancel("cancelled")
			want = append(want, f.set("new", time.Minute))
			if cost := f.expectListed(time.Hour, want...); cost.barriers > 7 || cost.events > 300 {
				f.Errorf("with %d later timers, got %+v; want at most 7 barriers and 300 events", size, cost)
			}
		})
	}
}
