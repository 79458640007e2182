package query

import "testing"

// test/queries checks the results. These tests check which statements take the fast path.
func TestCountable(t *testing.T) {
	for sql, want := range map[string]int{
		"SELECT count(*) FROM events;": 0,
		"select strftime('%Y-%m', recorded) as month, count(*) from events where topic = 'loan' group by 1":     0,
		"select date(recorded), count(*) as n from events where recorded between ? and ? group by 1 order by n": 2,
		`select substr("recorded", 1, 13), count(*) from events where type = 'recorded or' group by 1`:          0,
		"select count(*) from events where (topic = ? and recorded >= ?) and recorded collate timestamp < ?":    2,
		"select count(*) from events where recorded in (?, ?)":                                                  1,
	} {
		if q, ok := countable(sql); !ok || q.bounds != want {
			t.Errorf("%s: got %d bounds and %t, want %d and true", sql, q.bounds, ok, want)
		}
	}
}

func TestNotCountable(t *testing.T) {
	for _, sql := range []string{
		"select strftime('%H:%M', recorded), count(*) from events group by 1",
		"select substr(recorded, 1, 15), count(*) from events group by 1",
		"select substr(recorded, 4, 13), count(*) from events group by 1",
		"select date(recorded, '+30 minutes'), count(*) from events group by 1",
		"select events.'recorded', count(*) from events group by 1",
		"select recorded as r, count(*) from events where r > ? group by r",
		"select type from events",
		"select count(*), count(type) from events",
		"select count(*) over () from events",
		"select count(*) filter (where type = 'a') from events",
		"select count(*) from events, events",
		"select count(*) from events as e",
		"select count(*) from (select 1 from events)",
		"select count(*), (select count(*) from events) from events",
		"select count(*) from events where type = 'a' or topic = 'b'",
		"select count(*) from events where not (type = 'a' and recorded > ?)",
		"select count(*) from events where recorded > recorded",
		"select count(*) from events union all select 1",
		"with events as (select 1) select count(*) from events",
	} {
		if _, ok := countable(sql); ok {
			t.Errorf("%s: got a count by hour, want one of single events", sql)
		}
	}
}

func TestCountEdits(t *testing.T) {
	const (
		query = `select COUNT( * ), 'count(*)' from Events having count(*) > 1`
		sql   = "explain query plan " + query
		sum   = `coalesce(sum("@count"), 0)`
		want  = `select ` + sum + `, 'count(*)' from "@counts" as events having ` + sum + ` > 1`
	)
	q, _ := countable(sql)
	if got := applyEdits(sql, q.edits)[q.start:]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
