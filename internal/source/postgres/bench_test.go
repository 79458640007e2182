package postgres

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// BenchmarkStream converts a WAL backlog into batches of events, for transactions of one row and of a hundred. It does
// not include writing to the log.
func BenchmarkStream(b *testing.B) {
	for _, rows := range []int{1, 100} {
		b.Run(fmt.Sprint("rows=", rows), func(b *testing.B) { drain(b, rows) })
	}
}

func drain(b *testing.B, rows int) {
	url, sql := database(b)
	run(b, sql, "create table orders(id bigserial primary key, customer text, total numeric, at timestamptz default now(), note text)")
	lim := limits.Default()
	o, err := New(source.Environment{ID: "gesta_bench", Limits: &lim},
		&resource.Source{Topic: "orders", From: resource.FromEnd, Postgres: &resource.PostgresSource{Tables: []string{"public.orders"}}}, url)
	must(b, err)
	j := &fakeLog{t: b, connector: o, checkpoint: map[string]any{}}
	defer func() { must(b, o.Remove(b.Context(), j.at())) }()
	must(b, j.open())
	j.awaitSlot()
	j.close()
	run(b, sql, fmt.Sprintf(`do $$ begin for i in 1..%d loop insert into orders(customer, total, note)
		select 'customer ' || n, n * 1.25, repeat('x', 120) from generate_series(1, %d) n; commit; end loop; end $$`, max(1, b.N/rows), rows))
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
}

// BenchmarkSnapshot measures the snapshot of an existing table while the stream is idle.
func BenchmarkSnapshot(b *testing.B) {
	url, sql := database(b)
	run(b, sql, fmt.Sprintf(`create table orders(id bigserial primary key, customer text, total numeric, at timestamptz default now(), note text);
		insert into orders(customer, total, note) select 'customer ' || n, n * 1.25, repeat('x', 120) from generate_series(1, %d) n; analyze orders`, b.N))
	lim := limits.Default()
	o, err := New(source.Environment{ID: "gesta_reading", Limits: &lim},
		&resource.Source{Topic: "orders", Postgres: &resource.PostgresSource{Tables: []string{"public.orders"}}}, url)
	must(b, err)
	j := &fakeLog{t: b, connector: o, checkpoint: map[string]any{}}
	defer func() { must(b, o.Remove(b.Context(), j.at())) }()
	must(b, j.open())
	b.ResetTimer()
	for got := 0; got < b.N; {
		batch, err := j.next()
		must(b, err)
		got += len(batch.Events)
		j.write(source.Batch{Number: batch.Number, Patch: batch.Patch})
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
	j.close()
}
