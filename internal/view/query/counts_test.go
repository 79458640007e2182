package query

import (
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// test/queries checks the results. This test checks that the usual counts take the fast path.
func TestCountable(t *testing.T) {
	for sql, want := range map[string]int{
		"SELECT count(*) FROM events;": 0,
		"select strftime('%Y-%m', recorded) as month, count(*) from events where topic = 'loan' and type = 'Opened' group by 1": 0,
		"select date(recorded), count(*) as n from events where recorded between ? and ? group by 1 order by n desc":            2,
		"select strftime('%H:%M', recorded), count(*) from events group by 1":                                                   -1,
		"select count(*), count(type) from events":                                                                              -1,
		"select events.'recorded', count(*) from events group by 1":                                                             -1,
		"select count(*) from events, events":                                                                                   -1,
		"select recorded as r, count(*) from events where r > ? group by r":                                                     -1,
	} {
		if bounds, ok := countable(sqllex.SQLite.Scan(sql)); ok != (want >= 0) || ok && bounds != want {
			t.Errorf("%s: got %d, %t", sql, bounds, ok)
		}
	}
}
