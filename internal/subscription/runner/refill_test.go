package runner

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestPartialRefillNeedsConfirmation loses a sink's data twice. The second time, retention has deleted an event.
func TestPartialRefillNeedsConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		log.Add("orders", "a", "Paid", 1)
		log.Add("orders", "b", "Paid", 1)
		startEmpty := func() (*worker, func()) {
			table := subscriptiontest.NewMemTable()
			w, stop := start(t, ordersPipeline(Pipeline{TxSink: table, CopyCheckpoint: true, Refill: true, ConfirmPartialRefill: true}), log)
			synctest.Wait()
			return w, stop
		}
		wantKeys := func(w *worker, want int) {
			t.Helper()
			table := w.pipeline.TxSink.(*subscriptiontest.MemTable)
			table.Mu.Lock()
			defer table.Mu.Unlock()
			if len(table.Counts) != want {
				t.Errorf("the sink has %v, want %d keys", table.Counts, want)
			}
		}
		for range 2 {
			w, stop := startEmpty()
			wantKeys(w, 2)
			stop()
		}
		log.Trim(2)
		w, stop := startEmpty()
		defer stop()
		if s := w.status(t.Context(), 2); s.State != subscription.Stopped || !strings.Contains(s.Reason, "refill would be incomplete") {
			t.Errorf("%+v", s)
		}
		wantKeys(w, 0)
		if err := w.execute(t.Context(), func(c *lane.Core) error { return c.Resume(time.Now()) }); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		wantKeys(w, 1)
	})
}
