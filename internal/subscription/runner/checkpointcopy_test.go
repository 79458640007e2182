package runner

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// slowLog delays appends, and drops those that are canceled in the meantime.
type slowLog struct{ *subscriptiontest.MemLog }

func (l slowLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	if retry.Sleep(ctx, shutdownTimeout/5) != nil {
		return event.Outcome{}, ctx.Err()
	}
	return l.MemLog.Append(ctx, c)
}

// A paused subscription reports its lag from the cursor copy, so stopping the worker must not cancel that write.
func TestCheckpointCopyInFlightSurvivesStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		log.Add("orders", "a", "Paid", 1)
		pipeline := ordersPipeline(Pipeline{TxSink: &subscriptiontest.MemTable{Counts: map[string]int{}}, CopyCheckpoint: true})
		_, stop := start(t, pipeline, slowLog{log})
		synctest.Wait()
		stop()
		copied := checkpointsOf(log, pipeline.Lane)
		if at, found, err := copied.load(t.Context()); !found || err != nil || at.Reached != 1 {
			t.Errorf("cursor copy: %+v, found %t, error %v", at, found, err)
		}
	})
}
