package cdcoracle

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// The ledger consists of two tables whose columns n add up to 0 after every transaction. A reader of a mirror that gets
// another sum has seen a part of a transaction.
const (
	debitTable, creditTable = "transfer_from", "transfer_to"

	createLedger = "create table " + debitTable + " (id int primary key, n int); create table " + creditTable + " (id int primary key, n int)"
	sumLedger    = "select (select coalesce(sum(n), 0) from " + debitTable + ") + (select coalesce(sum(n), 0) from " + creditTable + ")"

	ledgerInterval = 5 * time.Millisecond
)

// transfer returns a transaction that replaces the rows of the ledger. Some exceed a small commit, and a few exceed a
// sink's batch.
func transfer(g *generator) string {
	rows, first, amount := oneOf(g, 2, 2, 15, 15, 15, 40, 40, 40, 40, 600), g.IntN(20), 1+g.IntN(1000)
	sql := "begin; "
	for i, table := range []string{debitTable, creditTable} {
		sql += fmt.Sprintf("delete from %[1]s; insert into %[1]s (id, n) select i + %d, %d from %s; ", table, first, amount*(2*i-1), fmt.Sprintf(g.series, rows))
	}
	return sql + "commit"
}

// ledgerWatch reads the ledger in each mirror while a transfer is on its way.
type ledgerWatch struct {
	ctx     context.Context
	cancel  context.CancelFunc
	readers sync.WaitGroup
	// armed is set once the source has taken its initial snapshot of the empty ledger. A snapshot of rows is not
	// atomic across tables.
	armed     bool
	active    atomic.Bool
	reads     atomic.Int64
	violation atomic.Pointer[string]
}

func newLedgerWatch(ctx context.Context) *ledgerWatch {
	w := &ledgerWatch{}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w
}

// checked records that all targets equal the given upstream tables.
func (w *ledgerWatch) checked(want map[string]*contents) {
	if debits, credits := want[debitTable], want[creditTable]; debits != nil && credits != nil && len(debits.rows)+len(credits.rows) == 0 {
		w.armed = true
	}
	w.active.Store(false)
}

func (w *ledgerWatch) watch(m *mirror) {
	w.readers.Go(func() {
		for retry.Sleep(w.ctx, ledgerInterval) == nil {
			var sum int
			// A read fails while the target is down, and until the mirror has created the tables.
			if !w.active.Load() || m.db.queries().QueryRowContext(w.ctx, sumLedger).Scan(&sum) != nil {
				continue
			}
			if w.reads.Add(1); sum != 0 {
				text := fmt.Sprintf("a reader of %s saw a ledger that adds up to %d", m, sum)
				w.violation.CompareAndSwap(nil, &text)
			}
		}
	})
}

func (w *ledgerWatch) stop() {
	w.cancel()
	w.readers.Wait()
}
