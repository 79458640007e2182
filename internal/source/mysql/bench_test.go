package mysql

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

const benchColumns = "id bigint auto_increment primary key, customer varchar(100), total decimal(20, 2), at timestamp default now(), note text"

// orders creates a source for a table of orders.
func (d *database) orders(from string) *fakeLog {
	lim := limits.Default()
	sourceID := &resource.Source{Topic: "orders", From: from, MySQL: &resource.MySQLSource{Tables: []string{d.name + ".orders"}}}
	o, err := New(source.Environment{ID: "gesta_bench", Limits: &lim}, sourceID, d.url)
	must(d.t, err)
	return &fakeLog{t: d.t, connector: o, checkpoint: map[string]any{}}
}

// fill inserts rows in transactions of the given size.
func (d *database) fill(rows, each int) {
	limit := map[string]string{kindMySQL: "cte_max_recursion_depth", kindMariaDB: "max_recursive_iterations"}[d.kind]
	d.run("set " + limit + " = 1000000")
	insert := fmt.Sprintf("insert into orders(customer, total, note) with recursive n(i) as (select 1 union all select i + 1 from n where i < %d) "+
		"select concat('customer ', i), i * 1.25, repeat('x', 120) from n", each)
	for range max(1, rows/each) {
		d.run(insert)
	}
}

// BenchmarkStream converts a binlog backlog into batches of events, for transactions of one row and of a hundred. It
// does not include writing to the log.
func BenchmarkStream(b *testing.B) {
	for _, kind := range kinds {
		for _, rows := range []int{1, 100} {
			b.Run(fmt.Sprint(kind, "/rows=", rows), func(b *testing.B) {
				d := databaseOn(b, kind)
				d.run("create table orders(" + benchColumns + ")")
				j := d.orders(resource.FromEnd)
				must(b, j.open())
				j.read("orders")
				j.close()
				d.fill(b.N, rows)
				must(b, j.open())
				b.ResetTimer()
				for got := 0; got < b.N/rows*rows; {
					batch, err := j.next()
					must(b, err)
					got += len(batch.Events)
					j.feed.Confirm(batch.Number)
				}
				b.StopTimer()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
				j.close()
			})
		}
	}
}

// BenchmarkSnapshot measures the snapshot of an existing table while the binlog is idle.
func BenchmarkSnapshot(b *testing.B) {
	for _, kind := range kinds {
		b.Run(kind, func(b *testing.B) {
			d := databaseOn(b, kind)
			d.run("create table orders(" + benchColumns + ")")
			d.fill(b.N, min(b.N, 10000))
			j := d.orders(resource.FromStart)
			must(b, j.open())
			b.ResetTimer()
			for got := 0; got < b.N/10000*10000; {
				batch, err := j.next()
				must(b, err)
				got += len(batch.Events)
				j.write(source.Batch{Number: batch.Number, Patch: batch.Patch})
			}
			b.StopTimer()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
			j.close()
		})
	}
}

// BenchmarkLarge measures the additional memory used to capture one very large transaction.
func BenchmarkLarge(b *testing.B) {
	for _, kind := range kinds {
		for _, compressed := range []bool{false, true} {
			b.Run(fmt.Sprint(kind, "/compressed=", compressed), func(b *testing.B) { benchmarkLarge(b, kind, compressed) })
		}
	}
}

func benchmarkLarge(b *testing.B, kind string, compressed bool) {
	d := databaseOn(b, kind)
	d.run("create table orders(" + benchColumns + ")")
	if compressed && kind == kindMySQL {
		d.run("set binlog_transaction_compression = ON")
	}
	j := d.orders(resource.FromEnd)
	must(b, j.open())
	j.read("orders")
	d.fill(b.N, b.N)
	runtime.GC()
	var idle, now runtime.MemStats
	runtime.ReadMemStats(&idle)
	most := uint64(0)
	b.ResetTimer()
	for got, batches := 0, 0; got < b.N; batches++ {
		batch, err := j.next()
		must(b, err)
		got += len(batch.Events)
		j.feed.Confirm(batch.Number)
		if batches%10 == 0 {
			runtime.ReadMemStats(&now)
			most = max(most, now.HeapInuse)
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
	b.ReportMetric(float64(most-min(most, idle.HeapInuse))/(1<<20), "MiB")
	j.close()
}
