package runner

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// gatedTable is a TxSink whose batches wait until a gate opens.
type gatedTable struct {
	*batchTable
	gate    chan struct{}
	arrived *atomic.Int64
}

func (g gatedTable) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	if len(events) > 0 {
		g.arrived.Add(1)
		select {
		case <-g.gate:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return g.batchTable.Commit(ctx, lane, known, next, events)
}

func TestFewLanesExceedTheMemoryBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lanes, parts, partRows = 6, 20, 20
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		for i := range parts {
			changes := rows(i*partRows, partRows)
			for j := range changes {
				changes[j].Data = `"` + strings.Repeat("x", 1000) + `"`
			}
			log.Part(i+1, i == parts-1, changes...)
		}
		var all []resource.Resource
		for i := range lanes {
			all = append(all, subscriptionResource(fmt.Sprint("copy-", i), 1, false, upsertSpec))
		}
		d.set(all...)
		gw, arrived, tables := make(chan struct{}), new(atomic.Int64), make(chan *batchTable, lanes)
		m := NewSubscriptions(Options{
			Resources: d.list, Logger: slog.New(slog.DiscardHandler), Memory: 64 << 10,
			Factories: map[string]subscription.Factory{"postgres": func(*resource.Subscription) (subscription.OpenedSink, error) {
				table := &batchTable{MemTable: subscriptiontest.NewMemTable()}
				tables <- table
				return subscription.OpenedSink{TxSink: gatedTable{table, gw, arrived}}, nil
			}},
			ShardState: func(uint32) (uint64, bool) { return 0, false },
		})
		m.memory.used.Add(m.memory.total) // other lanes have used up the budget, so each lane has only its share
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go m.Lead(ctx, 1, log)
		<-time.After(overdraftTimeout / 2)
		before := arrived.Load()
		<-time.After(overdraftTimeout)
		if after := arrived.Load(); before != maxOverdrafts || after != before+1 {
			t.Fatalf("%d lanes assembled the transaction before the timeout, and %d after it", before, after)
		}
		close(gw)
		for range lanes {
			(<-tables).wantSizes(t, parts*partRows)
		}
		if held := len(m.memory.overdrafts); held != 0 {
			t.Errorf("idle lanes hold %d overdrafts", held)
		}
		cancel()
		synctest.Wait()
	})
}
