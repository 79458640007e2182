//go:build unix

package queries

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCapturedTimesInAnotherZone runs the matrix on a database whose default time zone is not UTC.
func TestCapturedTimesInAnotherZone(t *testing.T) {
	t.Parallel()
	for engine, database := range map[string]struct{ setting, instant, local string }{
		"postgres": {
			"do $$ begin execute format('alter database %I set timezone = %L', current_database(), 'Asia/Shanghai'); end $$",
			"timestamptz", "timestamp",
		},
		"mariadb": {"set global time_zone = '+08:00'", "timestamp null", "datetime"},
	} {
		t.Run(engine, func(t *testing.T) {
			m := &matrix{capture: startCapture(t, engine)}
			m.upstream.SetMaxIdleConns(0) // the setting applies to new sessions
			m.exec(database.setting)
			m.upstream.SetMaxIdleConns(1)
			times := quoted("2026-01-10 02:30:00", "2026-01-10", "2026-01-09 20:00:00")
			m.types = []columnType{
				{database.instant, times, "select"}, {database.local, times, comparisons}, {"date", times[1:2], comparisons},
			}
			m.follow(m.createTables()...)
			testkit.Eventually(t, "the view knows the zone", func() bool { return differs(m.query("select date(a0) from t0")) })
			m.checkTypes(1)
			m.checkZoneAlternatives()
			m.checkParametersInZone()
			m.checkCurrentTimeInZone()
		})
	}
}

// checkZoneAlternatives needs the table t0, with an instant in a0 and a local time in a1.
func (c *capture) checkZoneAlternatives() {
	const from = " from t0 order by id"
	for statement, alternative := range map[string]string{
		"date(a0)":                "date(at_zone(a0, 'Asia/Shanghai'))",
		"cast(a0 as date)":        "date(a0, '+8 hours')",
		"a0 = a1":                 "a0 = from_zone(a1, 'Asia/Shanghai')",
		"a1 = a0":                 "a1 = at_zone(a0, 'Asia/Shanghai')",
		"a0 >= '2026-01-10'":      "a0 >= '2026-01-10T00:00:00+08:00'",
		"a0 < date('2026-01-10')": "a0 < from_zone('2026-01-10', 'Asia/Shanghai')",
	} {
		c.checkAdvice(statement+from, "at_zone", alternative+from)
	}
	q := client.Query{SQL: "select a0 >= ?, a0 < b0, date(a1), a1 > a2" + from, Params: []any{"2026-01-09T16:00:00Z"}}
	c.agree(q, "select a0 >= '2026-01-10', a0 < b0, date(a1), a1 > a2"+from)
}

// checkParametersInZone checks that a parameter warns only if it has no offset.
func (c *capture) checkParametersInZone() {
	for _, statement := range []string{
		"select a0 >= coalesce(?, a0) from t0",
		"select a0 >= $1::timestamptz from t0",
		"select a0 >= datetime($1::timestamptz, '+0 days') from t0",
		"with p as (select cast(? as timestamptz) as since) select a0 >= since from p, t0",
	} {
		q := client.Query{SQL: statement + " order by id", Params: []any{"2026-01-09T16:00:00Z"}}
		c.agree(q, "select a0 >= '2026-01-10' from t0 order by id")
		q.Params = []any{"2026-01-10 00:00:00"}
		if !differs(c.run(q)) {
			c.t.Errorf("%s: got no warning, want one for a local time", statement)
		}
	}
}

// checkCurrentTimeInZone checks only the warnings, because the results differ just for recent rows.
func (c *capture) checkCurrentTimeInZone() {
	for expression, want := range map[string]bool{
		"a0 > now()":                           false,
		"a0 > datetime('now', '-7 days')":      false,
		"unixepoch() - unixepoch(a0) > 60":     false,
		"coalesce(a0, now()) > recorded":       false,
		"date(recorded)":                       false,
		"a2 = date(at_zone(now(), 'UTC'))":     false,
		"a1 > now()":                           true,
		"a2 = current_date":                    true,
		"a0 > datetime('now', 'start of day')": true,
		"julianday('now') - julianday(a1)":     true,
		"coalesce(a1, current_timestamp)":      true,
		"strftime('%H', max(a0))":              true,

		"a0 > datetime(1700000000, 'unixepoch')":                       false,
		"a0 > datetime('now', '+8 hours', 'start of day', '-8 hours')": false,
		"a0 > strftime('%Y-%m-%dT%H:%M:%SZ', 'now', '-1 day')":         false,
		"strftime('%Y-%m-%dT%H:%M:%fZ', a0)":                           false,
		"strftime('%Y-%m-%dT00:00:00Z', a0)":                           true,
		"a0 > datetime('2026-01-10')":                                  true,
	} {
		if result := c.query("select " + expression + " from t0"); differs(result) != want {
			c.t.Errorf("%s: got the warnings %q, want one: %t", expression, result.Warnings, want)
		}
	}
}
