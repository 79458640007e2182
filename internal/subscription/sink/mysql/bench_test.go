package mysql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// BenchmarkUpsert compares the sink with two plain driver loops that write the same rows to the same server: one
// statement per row, and one for all rows. The ratio metrics are the sink's throughput relative to each loop.
func BenchmarkUpsert(b *testing.B) {
	for _, kind := range []string{"mysql", "mariadb"} {
		b.Run(kind, func(b *testing.B) { benchUpsert(b, kind) })
	}
}

func benchUpsert(b *testing.B, kind string) {
	server, err := servers.StartMySQL(kind, servers.DurableMySQL...)
	servers.Require(b, err)
	defer server.Stop()
	db := connect(b, server.URL)
	const batch, keys, rounds = 1000, 50_000, 21
	collation := mysqltable.BinaryCollation[kind == "mariadb"]
	for _, table := range []string{"each_row", "together"} {
		db.exec("create table " + table + " (id varchar(768) character set utf8mb4 collate " + collation + " primary key, paid_at datetime(6), total decimal(65,2))")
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
				func() { measure("each", func() error { return db.upsertEach(ready, totals) }) },
				func() { measure("together", func() error { return db.upsertBatch(ready, totals) }) },
			}
			for i := range turns { // rotate, since the first pays for the setup's garbage
				turns[(i+round)%len(turns)]()
			}
		}
	}
	for _, name := range []string{"ledger", "each", "together"} {
		b.ReportMetric(float64(count)/took[name].Seconds(), name+"/s")
	}
	b.ReportMetric(took["each"].Seconds()/took["ledger"].Seconds(), "ratio-each")
	b.ReportMetric(took["together"].Seconds()/took["ledger"].Seconds(), "ratio-together")
}

const change = " on duplicate key update paid_at = values(paid_at), total = values(total)"

// upsertEach writes one statement per row.
func (d *database) upsertEach(events []subscription.Event, given []string) error {
	tx, err := d.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	row, err := tx.Prepare("insert into each_row values (?, ?, ?)" + change)
	if err != nil {
		return err
	}
	defer row.Close()
	for i, e := range events {
		if _, err := row.Exec(string(e.View.Key), time.Unix(0, e.View.Recorded), given[i]); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// upsertBatch writes a single statement, with each key once.
func (d *database) upsertBatch(events []subscription.Event, given []string) error {
	tx, err := d.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	at, values := map[string]int{}, []any(nil)
	for n, e := range events {
		key := string(e.View.Key)
		i, twice := at[key]
		if !twice {
			i, values = len(values), append(values, key, nil, nil)
			at[key] = i
		}
		values[i+1], values[i+2] = time.Unix(0, e.View.Recorded), given[n]
	}
	if _, err := tx.Exec("insert into together values (?, ?, ?)"+strings.Repeat(", (?, ?, ?)", len(values)/3-1)+change, values...); err != nil {
		return err
	}
	return tx.Commit()
}
