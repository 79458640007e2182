package sqlite

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// BenchmarkUpsert compares the sink with a plain driver loop that writes the same rows. The ratio metric is the sink's
// throughput relative to the loop.
func BenchmarkUpsert(b *testing.B) {
	const batch, keys, rounds = 1000, 50_000, 20
	files := &Files{Dir: b.TempDir()}
	s := open(b, files, orders, "o")
	bare, err := sql.Open("sqlite", dataSourceName(filepath.Join(b.TempDir(), "bare.db"), url.Values{"_txlock": {"immediate"}, "_pragma": {"journal_mode(wal)", "synchronous(full)"}}))
	if err != nil {
		b.Fatal(err)
	}
	defer bare.Close()
	if _, err := bare.Exec("create table orders (id text primary key, total any, paid_at text) strict"); err != nil {
		b.Fatal(err)
	}
	var ledger, loop time.Duration
	random := rand.New(rand.NewPCG(1, 2))
	count := 0
	for b.Loop() {
		for round := range rounds {
			var events []event
			var totals []float64
			for range batch {
				total := random.IntN(100_000)
				totals = append(totals, float64(total)+0.5)
				events = append(events, event{"Placed", fmt.Sprint("order-", random.IntN(keys)), fmt.Sprintf(`{"customer": "c-1", "total": %d.50, "items": [{"sku": "a", "n": 1}]}`, total)})
			}
			ready := s.Events(events...)
			count += batch
			for turn := range 2 { // alternate, since the first pays for the setup's garbage
				begin := time.Now()
				if turn == round%2 {
					if err := s.Commit(b.Context(), s.Lane, s.Row, nil, ready); err != nil {
						b.Fatal(err)
					}
					s.Row.Counter++
					s.Row.Cursor = nil
					ledger += time.Since(begin)
					continue
				}
				if err := upsertEach(bare, ready, totals); err != nil {
					b.Fatal(err)
				}
				loop += time.Since(begin)
			}
		}
	}
	b.ReportMetric(float64(count)/ledger.Seconds(), "ledger/s")
	b.ReportMetric(float64(count)/loop.Seconds(), "loop/s")
	b.ReportMetric(loop.Seconds()/ledger.Seconds(), "ratio")
}

func upsertEach(db *sql.DB, events []subscription.Event, totals []float64) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	put, err := tx.Prepare("insert into orders values (?, ?, ?) on conflict (id) do update set total = excluded.total, paid_at = excluded.paid_at")
	if err != nil {
		return err
	}
	for i, e := range events {
		if _, err := put.Exec(string(e.View.Key), totals[i], time.Unix(0, e.View.Recorded).UTC().Format(time.RFC3339Nano)); err != nil {
			return err
		}
	}
	return tx.Commit()
}
