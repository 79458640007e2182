//go:build unix

package queries

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

const postgresShop = `
create table customers (key int, name text);
create table orders (key text, customer int, ref int, buyer int generated always as (ref) stored, quantity int,
	total numeric, discount numeric, placed timestamptz, shipped timestamptz, paid boolean);
create function at_zone(timestamptz, text) returns timestamp return $1 at time zone $2;
create function from_zone(timestamp, text) returns timestamptz return $1 at time zone $2`

var (
	shopParameters = map[string]any{
		"decimal": client.Decimal("10.00"), "integer": 9, "real": 0.1, "time": time.Date(2026, 3, 8, 7, 0, 0, 0, time.UTC),
	}
	toPostgres = strings.NewReplacer(":decimal", "(10.00::numeric)", ":integer", "9", ":real", "0.1",
		":time", "timestamptz '2026-03-08 07:00Z'", "/*wide*/", "::numeric(200, 60)", "/*numeric*/", "::numeric")
)

var reports = []string{
	`select name, coalesce(sum(total), 0) as spent from customers c left join orders o on o.buyer = c.key
		group by name having coalesce(sum(total), 0) < 1000 order by spent desc, name`,
	`select name from customers c order by (select sum(total) from orders where customer = c.key) nulls first, name`,
	`select name, max(case when paid then total end) from orders o join customers c on c.key = o.ref group by 1 order by 1`,
	`select name from customers where key not in (select ref from orders where total > 50 and ref is not null) order by 1`,
	`select cast(date(at_zone(placed, 'America/New_York')) as text), sum(total) from orders
		where placed >= from_zone('2026-03-08', 'America/New_York') group by 1 order by 1`,
	`select key, round((total * quantity - coalesce(discount, 0)) * 1.19, 2) from orders order by 2 nulls first, 1`,
	`select key, round(100 * total/*wide*/ / nullif(sum(total) over (partition by customer), 0), 2) from orders order by 1`,
	`select key, sum(total) over w, total - lag(total) over w from orders window w as (order by placed nulls first, key) order by 1`,
	`select floor(total / 10) * 10 as bucket, count(*) from orders where total < 1000 group by bucket order by bucket`,
	`select key from orders where total > (select avg(total) from orders where total < 1000) order by 1`,
	`select sum(amount) = 0 from (select total * 0.1 as amount from orders union all select -sum(total) * 0.1 from orders) s`,
	`with spent as (select customer, sum(total) as total from orders group by 1)
		select case when total > 100 then 'gold' else 'basic' end, count(*), max(total) from spent group by 1 order by 1`,
	`select count(*) filter (where coalesce(shipped, placed) > '2026-03-08 06:00:00'), min(coalesce(shipped, placed)) from orders`,
}

func TestAgreesWithPostgres(t *testing.T) { compareWithPostgres(t, 1, 600) }

func TestAgreesWithPostgresOnFreshSeeds(t *testing.T) {
	testkit.Long(t, "runs many more statements")
	for range 3 {
		seed := rand.Uint64()
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareWithPostgres(t, seed, 3000) })
	}
}

// twins has the same rows in Gesta and in PostgreSQL.
type twins struct {
	*fixture
	postgres *sql.DB
	failures int
}

func compareWithPostgres(t *testing.T, seed uint64, statements int) {
	server, err := servers.StartPostgres("timezone=UTC", "jit=off")
	servers.Require(t, err)
	defer server.Stop()
	w := &twins{fixture: start(t), postgres: must(sql.Open("pgx", server.URL))(t)}
	defer w.postgres.Close()
	random := rand.New(rand.NewPCG(seed, 0))
	w.load(random)
	for _, report := range reports {
		w.compare(report)
	}
	for i := 0; i < statements && w.failures < 5; i++ {
		w.compare(generate(random, "<Q>", 1+3*i/statements)) // the first failures are the shortest
	}
}

func (w *twins) load(random *rand.Rand) {
	w.apply(shopViews)
	must(w.postgres.Exec(postgresShop))(w.t)
	for i, name := range []string{"ann", "bob", "cid", "dee", "eve"} {
		w.put("customer", strconv.Itoa(i), `{"name": "`+name+`"}`)
		must(w.postgres.Exec("insert into customers values ($1, $2)", i, name))(w.t)
	}
	const columns = "key, customer, ref, quantity, total, discount, placed, shipped, paid"
	for i := range 20 {
		data := randomOrder(w.t, random, strconv.Itoa(i))
		w.put("order", strconv.Itoa(i), data)
		insert := "insert into orders (" + columns + ") select " + columns + " from json_populate_record(null::orders, $1)"
		must(w.postgres.Exec(insert, data))(w.t)
	}
	w.query("select 1 from orders, customers")
}

// randomOrder returns the data of an event of the view orders.
func randomOrder(t testing.TB, random *rand.Rand, key string) string {
	amount := func() any {
		return pick[any](random, nil, nil, "9.5", "9.50", "10", "100", "100.00", "0", "-0.05", "-2.5", "20.99",
			"1234567890123456789.01", "1234567890123456789.02", fmt.Sprintf("%.3f", 200*random.Float64()))
	}
	instant := func() any { // around changes of daylight saving time
		day := must(time.Parse(time.DateOnly, pick(random, "2026-03-08", "2026-03-08", "2026-03-29", "2026-11-01")))(t)
		at := day.Add(time.Duration(random.IntN(16)) * 30 * time.Minute)
		return pick[any](random, nil, at, at, at.Add(time.Microsecond))
	}
	return string(must(json.Marshal(map[string]any{
		"key": key, "customer": random.IntN(4), "ref": pick[any](random, nil, 1, "1", 2, 3),
		"quantity": pick[any](random, nil, 0, 2, 9, 10, 100), "total": amount(), "discount": amount(),
		"placed": instant(), "shipped": instant(), "paid": pick[any](random, nil, true, false),
	}))(t))
}

// namedParameters returns those of shopParameters that a statement uses.
func namedParameters(statement string) map[string]any {
	named := maps.Clone(shopParameters)
	maps.DeleteFunc(named, func(name string, _ any) bool { return !strings.Contains(statement, ":"+name) })
	return named
}

// compare checks that a statement has the same values, of the same types, in both databases.
func (w *twins) compare(statement string) {
	result := w.run(client.Query{SQL: statement, Named: namedParameters(statement), Typed: true})
	got, want := canonical(result.Rows), canonical(w.postgresRows(toPostgres.Replace(statement)))
	if got != want || len(result.Warnings) > 0 {
		w.failures++
		w.t.Errorf("%s\n got %s %q\nwant %s", statement, got, result.Warnings, want)
	}
}

func (w *twins) postgresRows(statement string) (all [][]any) {
	rows, err := w.postgres.Query(statement)
	if err != nil {
		w.t.Fatalf("PostgreSQL: %s: %v", statement, err)
	}
	defer rows.Close()
	types := must(rows.ColumnTypes())(w.t)
	for rows.Next() {
		row := make([]any, len(types))
		targets := make([]any, len(types))
		for i := range row {
			targets[i] = &row[i]
		}
		if err := rows.Scan(targets...); err != nil {
			w.t.Fatal(err)
		}
		for i, cell := range row {
			if text, ok := cell.(string); ok && types[i].DatabaseTypeName() == "NUMERIC" {
				row[i] = client.Decimal(text)
			}
		}
		all = append(all, row)
	}
	return must(all, rows.Err())(w.t)
}

// canonical ignores trailing zeros, because either of 9.5 and 9.50 may represent a group.
func canonical(rows [][]any) string {
	for _, row := range rows {
		for i, cell := range row {
			switch v := cell.(type) {
			case client.Decimal:
				n, _ := new(big.Rat).SetString(string(v))
				places, _ := n.FloatPrec()
				row[i] = n.FloatString(places) + "d"
			case time.Time:
				row[i] = v.UTC().Format(time.RFC3339Nano)
			case string:
				row[i] = strconv.Quote(v)
			}
		}
	}
	return format(rows)
}
