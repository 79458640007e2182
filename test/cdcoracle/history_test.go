package cdcoracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// pastReports have the same text in Gesta and in the databases.
var pastReports = []string{
	"select id, customer, cents from orders order by id",
	`select name, count(o.id), coalesce(sum(cents), 0) from customers c left join orders o on o.customer = c.id
		group by name order by name`,
	`select id from orders o where cents > (select min(cents) from orders where customer = o.customer) order by id`,
}

// recordedReports holds the database's answers to pastReports at a moment.
type recordedReports struct {
	at      string
	answers [][]string
}

// compareHistory records reports at twenty moments during random changes, and then asks Gesta for each of those moments.
func (b testbed) compareHistory(seed uint64) {
	r := newRun(b)
	defer r.close()
	s := &viewScript{run: r, random: rand.New(rand.NewPCG(seed, 71))}
	s.sql("create table customers (id int primary key, name varchar(20))")
	s.sql("create table orders (id int primary key, customer int, cents int)")
	s.sql("create table large (id int primary key)")
	for id := range 30 {
		s.sql("insert into customers values (%d, 'c%d')", id, id%7)
		s.sql("insert into orders values (%d, %d, 1)", 1000+id, id%6)
	}
	s.sql("insert into large select 900 * a.id + 30 * b.id + c.id from customers a, customers b, customers c where a.id < 10")
	s.changeOrders()
	before := now()
	s.script = append(s.script, step{action: onlyMirrors}, step{action: matchTables, argument: "*"})
	s.mustDo(step{action: applySource})
	s.checkPartialSnapshot("large", 9000)
	s.sql("drop table large")
	s.defineHistory("customers")
	s.defineHistory("orders")

	var recorded []recordedReports
	for moment := range 20 {
		switch moment {
		case 5:
			s.sql("alter table orders add column note varchar(10) default 'none'")
		case 10:
			s.mustDo(step{action: resyncSource})
		case 15:
			s.sql("truncate table orders")
		}
		s.changeOrders()
		s.awaitEqual("select id, name from customers order by id", "select id, name from customers order by id")
		s.awaitEqual(pastReports[0], pastReports[0])
		reports := recordedReports{at: now()}
		for _, sql := range pastReports {
			reports.answers = append(reports.answers, s.upstreamValues(sql))
		}
		recorded = append(recorded, reports)
	}
	s.changeOrders()
	for _, reports := range recorded {
		for i, sql := range pastReports {
			got, err := s.valuesOf(client.Query{SQL: sql, At: reports.at})
			if err != nil || !slices.Equal(got, reports.answers[i]) {
				s.t.Fatalf("%s at %s:\n got %q, %v\nwant %q", sql, reports.at, got, err, reports.answers[i])
			}
		}
	}
	if got, err := s.valuesOf(client.Query{SQL: pastReports[0], At: before}); !isBeforeSnapshot(err) {
		s.t.Errorf("a time before the source started has the result %q, %v", got, err)
	}
}

// defineHistory creates a view with the history of a table, and waits until that history has begun. The view has all
// rows earlier, but its past begins only when the source has recorded the end of the snapshot.
func (s *viewScript) defineHistory(table string) {
	s.t.Helper()
	s.define(table, table, "history: true")
	testkit.Eventually(s.t, "the initial snapshot of "+table+" has ended", func() bool {
		result, err := s.client.Query(s.t.Context(), client.Query{SQL: "select count(*) from " + table})
		return err == nil && len(result.Warnings) == 0
	})
}

func now() string { return "time:" + time.Now().Format(time.RFC3339Nano) }

func isBeforeSnapshot(err error) bool {
	return client.CodeOf(err) == client.CodeInvalid && strings.Contains(err.Error(), "initial snapshot")
}

func (s *viewScript) sql(format string, args ...any) {
	s.t.Helper()
	s.mustDo(step{sql: fmt.Sprintf(format, args...)})
}

func (s *viewScript) changeOrders() {
	for range 3 {
		s.lastID++
		s.sql("insert into orders (id, customer, cents) values (%d, %d, %d)", s.lastID, s.random.IntN(6), s.random.IntN(1000))
	}
	id := func() int { return s.lastID - s.random.IntN(8) }
	s.sql("update orders set cents = cents + %d where customer = %d", s.random.IntN(100), s.random.IntN(6))
	s.sql("update orders set id = -id where id = %d and id > 0", id())
	s.sql("delete from orders where id = %d", id())
	s.sql("update customers set name = 'c%d' where id = %d", s.random.IntN(7), s.random.IntN(6))
}

// checkPartialSnapshot pauses the source as soon as it has read a row of a table. Unless that was too late to interrupt the
// snapshot, that time must be refused, also afterward.
func (s *viewScript) checkPartialSnapshot(table string, rows int) {
	s.t.Helper()
	options := client.ReadOptions{Follow: true, Where: fmt.Sprintf("topic == %q", topicPrefix+table)}
	for _, err := range s.client.Read(s.t.Context(), client.ShardScope(1), options).All() {
		s.must(err)
		break
	}
	s.must(s.client.PauseSource(s.t.Context(), sourceName, false))
	s.define(table, table, "history: true")
	count := client.Query{SQL: "select count(*) from " + table, At: now()}
	check := func() {
		got, err := s.valuesOf(count)
		if !isBeforeSnapshot(err) && !slices.Equal(got, []string{fmt.Sprint(rows)}) {
			s.t.Fatalf("%+v returned %q, %v; want %d rows, or a refusal", count, got, err, rows)
		}
	}
	check()
	s.must(s.client.ResumeSource(s.t.Context(), sourceName, false))
	testkit.Eventually(s.t, "the view no longer warns", func() bool {
		result, err := s.client.Query(s.t.Context(), client.Query{SQL: count.SQL})
		if err == nil && len(result.Warnings) == 0 && result.Rows[0][0] != int64(rows) {
			s.t.Fatalf("%s returned %v without a warning", count.SQL, result.Rows)
		}
		return err == nil && len(result.Warnings) == 0
	})
	check()
}
