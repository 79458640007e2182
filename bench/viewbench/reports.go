package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/bench/pagila"
	"github.com/gesta-db/gesta/client"
)

// pagilaLookups only measure the effect of additional indexes.
var pagilaLookups = []pagila.Report{
	{Name: "lookup by key", SQL: "select amount from payment where key = '16051' and staff_id = 1"},
	{Name: "lookup by index", SQL: "select payment_id from payment where customer_id = 148 and staff_id = 1 order by 1"},
}

// queryFunc returns the rows of a statement.
type queryFunc func(ctx context.Context, sql string) ([][]any, error)

// reportBench has Pagila in three databases.
type reportBench struct {
	*bench
	plain, indexed queryFunc
	baseline       queryFunc // PostgreSQL, or nil
}

// runReports loads Pagila into two empty servers and PostgreSQL, and measures the reports.
func (b *bench) runReports(ctx context.Context, dump, plain, indexed, url string, rounds int) error {
	tables, err := pagila.Read(dump)
	if err != nil {
		return err
	}
	r := &reportBench{bench: b}
	if r.plain, err = pagilaInGesta(ctx, plain, tables, pagila.IsJoined); err != nil {
		return err
	}
	if r.indexed, err = pagilaInGesta(ctx, indexed, tables, func(string) bool { return true }); err != nil {
		return err
	}
	if url != "" {
		if r.baseline, err = pagilaInPostgres(ctx, url, tables); err != nil {
			return err
		}
	}
	time.Sleep(time.Second) // the servers update their statistics in the background
	for b.round = 1; b.round <= rounds; b.round++ {
		if err := r.runRound(ctx); err != nil {
			return fmt.Errorf("round %d: %w", b.round, err)
		}
	}
	return nil
}

func pagilaInGesta(ctx context.Context, addr string, tables map[string]*pagila.Table, isIndexed func(string) bool) (queryFunc, error) {
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: time.Minute})
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if err := t.LoadView(ctx, c, isIndexed); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, sql string) ([][]any, error) {
		result, err := c.Query(ctx, client.Query{SQL: sql})
		if err != nil {
			return nil, err
		}
		return result.Rows, nil
	}, nil
}

func pagilaInPostgres(ctx context.Context, url string, tables map[string]*pagila.Table) (queryFunc, error) {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if err := t.LoadPostgres(ctx, conn); err != nil {
			return nil, err
		}
	}
	p := &postgres{conn}
	return func(ctx context.Context, sql string) ([][]any, error) { return p.rows(ctx, 0, pagila.ToPostgres(sql)) }, nil
}

func (r *reportBench) runRound(ctx context.Context) error {
	var ratios, slowdowns []float64
	for i, q := range slices.Concat(pagila.Reports, pagilaLookups) {
		want, err := r.plain(ctx, q.SQL)
		if err != nil {
			return fmt.Errorf("%s: %w", q.Name, err)
		}
		var plain, indexed, baseline float64
		steps := []step{r.rate(q.Name+" indexed", r.indexed, q.SQL, want, &indexed), r.rate(q.Name, r.plain, q.SQL, want, &plain)}
		if r.baseline != nil && i < len(pagila.Reports) {
			steps = append(steps, r.rate(q.Name+" postgres", r.baseline, q.SQL, want, &baseline))
		}
		if err := r.alternate(ctx, steps...); err != nil {
			return err
		}
		slowdowns = append(slowdowns, plain/indexed)
		if baseline > 0 {
			ratios = append(ratios, plain/baseline)
		}
	}
	err := r.record("slowdown", slices.Max(slowdowns))
	if n := len(ratios); n > 0 {
		slices.Sort(ratios)
		err = errors.Join(err, r.record("median", (ratios[(n-1)/2]+ratios[n/2])/2))
	}
	return err
}

// rate returns a step that records the inverse of one caller's median latency, and verifies the last result.
func (r *reportBench) rate(label string, query queryFunc, sql string, want [][]any, rate *float64) step {
	return func(ctx context.Context) error {
		var got [][]any
		took, _, err := r.repeat(ctx, 1, 8, func(ctx context.Context, _ int) (err error) {
			got, err = query(ctx, sql)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		if len(got) == 0 || pagila.FormatRows(got) != pagila.FormatRows(want) {
			return fmt.Errorf("%s returned %.300s, want %.300s", label, pagila.FormatRows(got), pagila.FormatRows(want))
		}
		*rate = 1 / took[len(took)/2].Seconds()
		return r.record(label, *rate)
	}
}
