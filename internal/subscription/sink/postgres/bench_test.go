package postgres

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// BenchmarkUpsert compares the sink with two plain driver loops that write the same rows to the same server: one
// pipelined statement per row, and one statement with arrays. The ratio metrics are the sink's throughput relative to
// each loop.
func BenchmarkUpsert(b *testing.B) {
	server, err := servers.StartPostgres("fsync=on", "max_wal_size=4GB")
	servers.Require(b, err)
	defer server.Stop()
	db := connect(b, server.URL)
	const batch, keys, rounds = 1000, 50_000, 21
	for _, table := range []string{"each", "arrays"} {
		db.exec("create table " + table + " (id text primary key, total numeric, paid_at timestamptz)")
	}
	s := open(b, server.URL, orders)
	took := map[string]time.Duration{}
	random := rand.New(rand.NewPCG(1, 2))
	count := 0
	for b.Loop() {
		for round := range rounds {
			var events []event
			var totals []string
			for range batch {
				totals = append(totals, fmt.Sprint(random.IntN(100_000), ".50"))
				events = append(events, event{"Placed", fmt.Sprint("order-", random.IntN(keys)), fmt.Sprintf(`{"customer": "c-1", "total": %s, "items": [{"sku": "a", "n": 1}]}`, totals[len(totals)-1])})
			}
			ready := s.Events(events...)
			count += batch
			measure := func(name string, f func() error) {
				begin := time.Now()
				if err := f(); err != nil {
					b.Fatal(name, err)
				}
				took[name] += time.Since(begin)
			}
			turns := []func(){
				func() {
					measure("ledger", func() error {
						err := s.Commit(b.Context(), s.Lane, s.Row, nil, ready)
						s.Row.Counter++
						s.Row.Cursor = nil
						return err
					})
				},
				func() { measure("each", func() error { return db.each(ready, totals) }) },
				func() { measure("arrays", func() error { return db.arrays(ready, totals) }) },
			}
			for i := range turns { // rotate, since the first pays for the setup's garbage
				turns[(i+round)%len(turns)]()
			}
		}
	}
	for _, name := range []string{"ledger", "each", "arrays"} {
		b.ReportMetric(float64(count)/took[name].Seconds(), name+"/s")
	}
	b.ReportMetric(took["each"].Seconds()/took["ledger"].Seconds(), "ratio-each")
	b.ReportMetric(took["arrays"].Seconds()/took["ledger"].Seconds(), "ratio-arrays")
}

// each writes one statement per row.
func (d *database) each(events []subscription.Event, given []string) error {
	return pgx.BeginFunc(d.t.Context(), d.Conn, func(tx pgx.Tx) error {
		var all pgx.Batch
		for i, e := range events {
			all.Queue("insert into each values ($1, $2, $3) on conflict (id) do update set total = excluded.total, paid_at = excluded.paid_at",
				string(e.View.Key), given[i], time.Unix(0, e.View.Recorded))
		}
		return tx.SendBatch(d.t.Context(), &all).Close()
	})
}

// arrays writes a single statement, with each key once.
func (d *database) arrays(events []subscription.Event, given []string) error {
	return pgx.BeginFunc(d.t.Context(), d.Conn, func(tx pgx.Tx) error {
		at := map[string]int{}
		var keys, totals []string
		var times []time.Time
		for n, e := range events {
			key := string(e.View.Key)
			if i, twice := at[key]; twice {
				totals[i], times[i] = given[n], time.Unix(0, e.View.Recorded)
				continue
			}
			at[key] = len(keys)
			keys, totals, times = append(keys, key), append(totals, given[n]), append(times, time.Unix(0, e.View.Recorded))
		}
		_, err := tx.Exec(d.t.Context(), `insert into arrays select * from unnest($1::text[], $2::numeric[], $3::timestamptz[])
			on conflict (id) do update set total = excluded.total, paid_at = excluded.paid_at`, keys, totals, times)
		return err
	})
}
