package shard

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// A replica checks its files when an erasure completes, even if no removal record and no request for a receipt follows.
func TestCompletedErasureIsCheckedAtOnce(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	check := &r.s.maint.erasureCheck
	for _, key := range []string{"1", "2", "3"} { // a round that the startup triggers may cover the first
		began := time.Now()
		r.mustAppend(event.NewErasure(key, &event.Erasure{Topic: "a", Key: key, First: 1, End: 2, Due: began, Removal: 1}))
		last, _, _ := r.s.tail.end()
		until(t, "the erasure is checked", func() bool {
			check.mu.Lock()
			defer check.mu.Unlock()
			return check.upTo >= last
		})
		if waited := time.Since(began); waited > mergeRetryInterval/2 {
			t.Fatalf("the check began only after %s", waited)
		}
	}
}
