package sqlsink

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

func TestStatementTables(t *testing.T) {
	for sql, want := range map[string]string{
		"insert into Visits values ($1, 1) on conflict (page) do update set n = visits.n + 1": "visits",
		`insert into shop."Visits"(n) values (1) on duplicate key update n = 2`:               "shop.Visits",
		"with gone as (delete from a returning *) insert into a select * from gone":           "a",
		"merge into a using b on true when matched then update set n = 1":                     "a",
		"insert into a select 'delete from b' /* update c */ from d for update":               "a",
		"insert or replace into a values (1); update or ignore a set n = 1":                   "a",
		"insert into a values (1); update b set n = 1":                                        "",
		"insert into a values (1); update a join b on true set b.n = 1":                       "",
		"insert into a values (1); delete b from a, b":                                        "",
		"insert into a values (1); delete from a, b using a, b":                               "",
		"insert into a values (1); insert into public.a values (1)":                           "",
		"call fill($1)": "",
	} {
		p := &Plan{}
		for s := range strings.SplitSeq(sql, ";") {
			p.Statements = append(p.Statements, &Statement{SQL: s})
		}
		if got, err := p.statementTables(&Syntax{Dialect: sqllex.Postgres}); strings.Join(got, " ") != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", sql, got, err, want)
		}
	}
}
