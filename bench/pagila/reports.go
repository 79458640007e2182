package pagila

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Report is a query in the dialect of Gesta.
type Report struct{ Name, SQL string }

// Reports has ten ordinary reports.
var Reports = []Report{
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

var monthOf = regexp.MustCompile(`strftime\('%Y-%m', (\w+)\)`)

// ToPostgres translates a report to the dialect of PostgreSQL.
func ToPostgres(sql string) string { return monthOf.ReplaceAllString(sql, "to_char($1, 'YYYY-MM')") }

// FormatRows formats the results of both databases alike, with two decimal places.
func FormatRows(rows [][]any) string {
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
