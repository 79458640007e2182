package retention

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestErasureJobRereadsRequestsAfterPanic(t *testing.T) {
	x := newFixture(t)
	x.put("a", "1", "x", 10, nil)
	x.mustErase(eraseRequest{Topic: "a", Key: "1"})
	e := x.w.eraseJob
	j := x.jobs[slices.IndexFunc(x.jobs, func(j *job) bool { return j.name == "erasure" })]
	j.supervise(t.Context())
	j.run = func(ctx context.Context) error {
		if err := e.readRequests(ctx); err != nil {
			t.Fatal(err)
		}
		clear(e.pending)
		panic("bug")
	}
	j.round(t.Context(), x.w)
	x.round(time.Minute)
	if got := x.revisions("a", "1"); !slices.Equal(got, []uint64{2}) {
		t.Errorf("revisions %v are left, want only the tombstone", got)
	}
	if e.hiddenUpTo == 0 {
		t.Error("a request from before the panic was not notified")
	}
}
