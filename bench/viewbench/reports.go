package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/gesta-db/gesta/client"
)

type namedQuery struct{ name, sql string }

var pagilaReports = []namedQuery{
	{"revenue by month", `select strftime('%Y-%m', payment_date), count(*), sum(amount) from payment group by 1 order by 1`},
	{"running revenue", `select day, sum(revenue) over (order by day) from (
		select date(payment_date) as day, sum(amount) as revenue from payment
		where payment_date >= '2022-03-01' and payment_date < '2022-04-01' group by 1) days order by day`},
	{"top customers", `select c.customer_id, c.last_name, round(sum(p.amount), 2) from customer c
		join payment p on p.customer_id = c.customer_id group by 1, 2 order by 3 desc, 1 limit 10`},
	{"revenue by category", `select c.name, sum(p.amount) from payment p
		join rental r on r.rental_id = p.rental_id join inventory i on i.inventory_id = r.inventory_id
		join film_category fc on fc.film_id = i.film_id join category c on c.category_id = fc.category_id
		group by 1 order by 2 desc, 1`},
	{"revenue by country", `select co.country, sum(p.amount) from payment p
		join customer c on c.customer_id = p.customer_id join address a on a.address_id = c.address_id
		join city ci on ci.city_id = a.city_id join country co on co.country_id = ci.country_id
		group by 1 order by 2 desc, 1 limit 10`},
	{"most rented films", `select f.film_id, f.title, count(*) from rental r
		join inventory i on i.inventory_id = r.inventory_id join film f on f.film_id = i.film_id
		where i.store_id = 1 group by 1, 2 order by 3 desc, 1 limit 10`},
	{"unreturned rentals", `select r.rental_id, c.last_name, f.title from rental r
		join customer c on c.customer_id = r.customer_id join inventory i on i.inventory_id = r.inventory_id
		join film f on f.film_id = i.film_id where r.return_date is null order by r.rental_date, r.rental_id`},
	{"prices by rating", `select rating, count(*), round(avg(rental_rate), 2), sum(replacement_cost) from film
		where length > 60 group by 1 order by 1`},
	{"busiest actors", `select a.actor_id, a.last_name, count(*) from actor a
		join film_actor fa on fa.actor_id = a.actor_id group by 1, 2 order by 3 desc, 1 limit 10`},
	{"customer statement", `select p.payment_id, f.title, p.amount from payment p
		join rental r on r.rental_id = p.rental_id join inventory i on i.inventory_id = r.inventory_id
		join film f on f.film_id = i.film_id where p.customer_id = 148 order by p.payment_date, p.payment_id`},
}

// pagilaLookups only measure the effect of additional indexes.
var pagilaLookups = []namedQuery{
	{"lookup by key", "select amount from payment where key = '16051' and staff_id = 1"},
	{"lookup by index", "select payment_id from payment where customer_id = 148 and staff_id = 1 order by 1"},
}

var toPostgres = strings.NewReplacer("strftime('%Y-%m', payment_date)", "to_char(payment_date, 'YYYY-MM')")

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
	tables, err := readPagila(dump)
	if err != nil {
		return err
	}
	r := &reportBench{bench: b}
	if r.plain, err = pagilaInGesta(ctx, plain, tables, isJoined); err != nil {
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

func pagilaInGesta(ctx context.Context, addr string, tables map[string]*pagilaTable, isIndexed func(string) bool) (queryFunc, error) {
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: time.Minute})
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if err := t.loadView(ctx, &dataset{Client: c}, isIndexed); err != nil {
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

func pagilaInPostgres(ctx context.Context, url string, tables map[string]*pagilaTable) (queryFunc, error) {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if err := t.loadPostgres(ctx, conn); err != nil {
			return nil, err
		}
	}
	p := &postgres{conn}
	return func(ctx context.Context, sql string) ([][]any, error) { return p.rows(ctx, 0, toPostgres.Replace(sql)) }, nil
}

func (r *reportBench) runRound(ctx context.Context) error {
	var ratios, slowdowns []float64
	for i, q := range slices.Concat(pagilaReports, pagilaLookups) {
		want, err := r.plain(ctx, q.sql)
		if err != nil {
			return fmt.Errorf("%s: %w", q.name, err)
		}
		var plain, indexed, baseline float64
		steps := []step{r.rate(q.name+" indexed", r.indexed, q.sql, want, &indexed), r.rate(q.name, r.plain, q.sql, want, &plain)}
		if r.baseline != nil && i < len(pagilaReports) {
			steps = append(steps, r.rate(q.name+" postgres", r.baseline, q.sql, want, &baseline))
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
		if len(got) == 0 || formatRows(got) != formatRows(want) {
			return fmt.Errorf("%s returned %.300s, want %.300s", label, formatRows(got), formatRows(want))
		}
		*rate = 1 / took[len(took)/2].Seconds()
		return r.record(label, *rate)
	}
}

// formatRows formats the results of both databases alike, with two decimal places.
func formatRows(rows [][]any) string {
	var text []byte
	for _, cell := range slices.Concat(rows...) {
		switch v := cell.(type) {
		case pgtype.Numeric:
			f, _ := v.Float64Value() // a failure shows as a difference
			text = fmt.Appendf(text, "%.2f|", f.Float64)
		case float64:
			text = fmt.Appendf(text, "%.2f|", v)
		case time.Time:
			text = v.AppendFormat(text, time.DateOnly+"|")
		default:
			text = fmt.Appendf(text, "%v|", v)
		}
	}
	return string(text)
}
