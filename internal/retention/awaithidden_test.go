package retention

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/test/testkit"
)

// A deposed leader's job never runs again, so its requests must notice the work of the next leader.
func TestErasureOutlastsItsLeader(t *testing.T) {
	x := newFixture(t)
	x.put("a", "1", "x", 10, nil)
	e, offset, err := x.w.execute(t.Context(), &eraseRequest{Topic: "a", Key: "1", Erase: true})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	close(ended)
	deposed := &Worker{Number: x.w.Number, Shard: x.s, ended: ended}
	beginEraseJob(deposed)
	all := []receipt.Record{{Erasure: e, Shard: x.w.Number}}

	brief, cancel := context.WithTimeout(t.Context(), 2*leaderRetryInterval)
	defer cancel()
	deposed.awaitHidden(brief, offset, all)
	if all[0].Removed {
		t.Fatal("the events are reported as removed while they are readable")
	}

	x.round(0)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	deposed.awaitHidden(ctx, offset, all)
	if !all[0].Removed {
		t.Error("the request did not notice that the next leader has removed the events")
	}
}
