//go:build unix

package queries

import (
	"cmp"
	"database/sql"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/sqldriver"
	"github.com/gesta-db/gesta/test/testkit"
)

const parcelTables = postgresUserTypes + `;
create table parcels (id int primary key, mode char(6), name text, sent date, due date, scanned timestamp, size size,
	email citext, tags text[], days date[], prefs jsonb, fee money, transit interval, hash bytea, opens time, weight real,
	fragile bool, ref uuid);
insert into parcels values
	(1, 'air', 'air', '2026-01-10', '2026-03-11', '2026-01-10 09:00', 'large', 'Ann@x', '{a,b}', '{2026-01-10}',
		'{"news": true, "plan": 5, "zip": "5", "rate": 1.50}', 1200.5, '1 day', 'hi', '09:30', 0.1, true, 'a0000000000000000000000000000001'),
	(2, 'road', 'air ', '2026-01-11', 'infinity', '2026-01-11', 'small', 'bob@x', '{c}', '{}',
		'{"news": false, "plan": 10}', -9, '24 hours', 'x', '10:00', 2, false, null),
	(3, 'air', 'road', '2026-01-09', null, '2026-01-08', 'medium', null, '{}', '{}', '{}', 0, null, null, null, 1, false, null);
create table gauges (id int primary key, f float8, d numeric, n bigint, at timestamp);
insert into gauges values (1, 2.5, 2.7, 1, null);
create table flags (id int primary key, doc jsonb);
insert into flags values
	(1, '{"ones": true, "zeros": 0, "bools": true, "ints": 1, "apart": true, "strings": "a\"b"}'),
	(2, '{"ones": 1, "zeros": false, "bools": false, "ints": 0, "apart": 0, "strings": null}');
create table stays (id int primary key, arrived date, departed date, visits date[]);
insert into stays values
	(1, '2023-12-30', '2024-03-02', '{2024-01-05}'), (2, '2026-01-10', null, '{}'), (3, '1582-10-01', '0001-01-01', '{}');
create table modes (mode char(9) primary key, name text);
insert into modes values ('air', 'Air'), ('sea', 'Sea');
create table settings (id int primary key, key text, revision int, rowid int, valid_to date);
insert into settings values (1, 'theme', 7, 8, '2026-01-01');
create table rates (mode char(6), day date, ref uuid, hash bytea, price int, primary key (mode, day, ref, hash));
insert into rates values ('air', '2026-01-10', 'a0000000000000000000000000000001', 'hi', 5)`

var midnight = time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)

func TestCapturedColumns(t *testing.T) {
	t.Parallel()
	c := startCapture(t, "postgres")
	c.exec(parcelTables)
	c.exec(wordsTable)
	c.exec(wordsRows)
	c.exec(amountsTable)
	c.exec(amountsRows)
	notes := c.follow("parcels", "modes", "settings", "rates", "gauges", "flags", "stays", "words", "amounts")
	if n := strings.Count(strings.Join(notes, "\n"), "SQLite's dialect"); n != 1 {
		t.Errorf("%d notes mention the dialect, want 1: %q", n, notes)
	}
	c.put("trips", "air", `{"day": "2026-01-10 00:00:00"}`)
	c.apply("{kind: view, name: trips, topic: trips, columns: {day: data.day}}")
	c.checkConditions()
	c.checkAlternatives()
	c.checkDateDifferences()
	c.checkDialect()
	c.checkScales()
	c.checkUntypedArithmetic()
	c.checkBooleanMembers()
	c.checkKeyIndexes()
	c.checkDriver()
	c.checkUnfitValues()

	// An unusual date reaches cached statements, and affects only its own column.
	for column, statement := range map[string]string{
		"sent = '12026-01-01'":     "select max(sent) from parcels",
		"days = '{0044-03-15 BC}'": "select max(days ->> 0) from parcels",
	} {
		if result := c.query(statement); differs(result) {
			t.Errorf("%s: got the warnings %q, want none", statement, result.Warnings)
		}
		c.exec("update parcels set " + column + " where id = 3")
		testkit.Eventually(t, statement+" warns", func() bool { return differs(c.query(statement)) })
	}

	// A change of type that does not rebuild the view still reaches cached statements.
	const byName = "select count(*) from modes where name = 'Air '"
	c.want("0", byName)
	c.exec("alter table modes alter name type bpchar; update modes set name = name")
	testkit.Eventually(t, "the statement uses the new type", func() bool { return format(c.query(byName).Rows) == "1" })
}

func TestCapturedColumnsOfMariaDB(t *testing.T) {
	t.Parallel()
	c := startCapture(t, "mariadb")
	c.exec("create table m (id int unsigned primary key, z int(4) zerofill, e enum('M', 'F'), q enum('why?', 'air'))")
	c.exec("insert into m values (7, 7, 'M', 'air')")
	c.exec(wordsTable + " character set utf8mb4")
	c.exec(wordsRows)
	c.exec(amountsTable)
	c.exec(amountsRows)
	c.follow("m", "words", "amounts")
	c.checkDialect()
	c.checkScales()
	c.checkAdvice("z like '000%' from m", "printf('%04d'", "printf('%04d', cast(z as integer)) like '000%' from m")
	c.checkAdvice("e = 'm' from m", "x collate nocase", "e collate nocase = 'm' from m")
	c.checkAdvice("q = 'AIR' from m", "x collate nocase", "q collate nocase = 'AIR' from m")
	c.checkAdvice("id = '7abc' from m", "cast(y as real)", "id = cast('7abc' as real) from m")
	c.agree(client.Query{SQL: "select concat('#', id), z + 1, z = '0007' from m"}, "select '#7', 8, 1")
	c.checkAdvice("count(*) / 2 from m", "as decimal", "cast(count(*) as decimal) / 2 from m")
}

// checkConditions runs conditions that must be right in the present, in the past and in the history table.
func (c *capture) checkConditions() {
	noon := midnight.Add(12 * time.Hour)
	past := "pos:" + c.query("select 1 from parcels, modes").Position
	for _, test := range []struct {
		ours, theirs string
		params       []any
	}{
		{"sent = ?", "id = 1", []any{midnight}},
		{"sent >= ?", "id = 2", []any{noon}},
		{"sent in (?, ?)", "id = 1", []any{midnight, noon.AddDate(0, 0, 1)}},
		{"? between sent and due", "id = 1", []any{noon}},
		{"due > ?", "id < 3", []any{noon}},
		{"coalesce(due, ?1) = ?1", "id = 3", []any{noon}},
		{"nullif(?, sent) is null", "id = 1", []any{midnight}},
		{"sent in (select value from json_each(?))", "id = 1", []any{[]time.Time{midnight}}},
		{"exists (select 1 from json_each(?) where value = sent)", "id = 1", []any{[]time.Time{midnight}}},
		{"? in (select value from json_each(days))", "id = 1", []any{midnight}},
		{"sent = datetime('2026-01-11', '-1 day')", "id = 1", nil},
		{"mode in (select value from json_each(?))", "mode = 'air'", []any{[]string{"air", "sea"}}},
		{"hash = ?", "id = 1", []any{[]byte("hi")}},
		{ours: "sent between '2026-01-10' and '2026-01-10 23:59:59'"},
		{ours: "scanned between sent and '2026-01-10 10:00'"},
		{ours: "scanned < due"},
		{ours: "scanned = sent"},
		{ours: "mode = name"},
		{ours: "id in (with recursive r as (select * from parcels where id = 2 " +
			"union all select p.* from parcels p, r where p.id = r.id + 1) select id from r)"},
		{ours: "cast(mode as text) = 'air'"},
		{ours: "substr(mode, 1, 2) = 'ai'"},
		{ours: "(mode, 1) in (select mode, 1 from modes)"},
		{ours: "id in (select id from parcels full join modes using (mode) where mode = 'air')"},
		{ours: "case when mode = 'air' then name end = 'air '"},

		{"id in (select id from (select id, id * ? * 1.1 as x from parcels where x * 2 = ?))", "id = 1", []any{90, 198}},

		// The workarounds for release 0.5.
		{"round(id * 1250 / 100.0) * 100 = 1300 and id * 1.0 / 4 = 0.25 and cast(id as real) / 4 = 0.25", "id = 1", nil},
		{"round(cast(id * 90 as decimal) * 0.35) = 32 and round(id * 90 * 1.1, 6) = 99", "id = 1", nil},
		{ours: "mode = 'air   '"},
		{ours: "mode in ('air   ', 'sea   ')"},
		{ours: "rtrim(mode) = 'air' and trim(mode) = 'air' and length(rtrim(mode, ' ')) = 3"},
		{ours: "rtrim(upper(mode)) = 'AIR'"},
		{ours: "mode like 'air%'"},
		{"mode = printf('%-6s', ?)", "mode = 'air'", []any{"air"}},
		{"mode = 'air' collate rtrim", "mode = 'air'", nil},
		{"exists (select 1 from (select 'AIR   ' collate nocase x) where x = mode)", "mode = 'air'", nil},
		{"exists (select 1 from (select 'ANN@x' collate nocase x) where x = email)", "id = 1", nil},
		{"sent = date(?) and date(sent) = '2026-01-10'", "id = 1", []any{noon}},
		{"datetime(sent) >= '2026-01-10 00:00:00'", "id < 3", nil},
		{"julianday('2026-03-11') - julianday(sent) = 60", "id = 1", nil},
		{"sent like '2026-01-1%' and sent > '2026-01' and substr(sent, 1, 4) = '2026'", "id < 3", nil},
		{"sent || 'T00:00:00Z' = '2026-01-10T00:00:00Z'", "id = 1", nil},
		{`hash = '\x6869'`, "id = 1", nil},
	} {
		from := func(table, condition string) string {
			return "select id from " + table + " where " + condition + " order by 1"
		}
		for _, q := range []client.Query{
			{SQL: from("parcels", test.ours)},
			{SQL: from("parcels", test.ours), Typed: true, At: past},
			{SQL: from("parcels_history", test.ours), Typed: true},
		} {
			q.Params = test.params
			c.agree(q, from("parcels", cmp.Or(test.theirs, test.ours)))
		}
	}
	// Values and their types are those of release 0.5, including SQLite's idiom for an age.
	result := c.run(client.Query{SQL: "select mode, max(sent), due - '2000-01-01' from parcels where id = 1", Typed: true})
	if want := []any{"air   ", "2026-01-10", int64(26)}; !slices.Equal(result.Rows[0], want) || result.Columns[0].Type != "text" {
		c.t.Errorf("got %v with the columns %v, want %v", result.Rows, result.Columns, want)
	}
	const numbers = "select id * 2.0, round(id, 2), cast(id as numeric) * 2, sum(id * 0.5) from parcels where id = 1"
	result = c.run(client.Query{SQL: numbers, Typed: true})
	if want := []any{2.0, 1.0, int64(2), 0.5}; !slices.Equal(result.Rows[0], want) {
		c.t.Errorf("got %#v, want %#v", result.Rows[0], want)
	}
}

// checkAdvice checks that a statement warns, and that the advice in its warning gives the database's result.
func (c *capture) checkAdvice(statement, advice, alternative string) {
	c.t.Helper()
	result := c.run(client.Query{SQL: "select " + statement, Typed: true})
	at := slices.Index(result.WarningCodes, "source_type")
	if at < 0 || !strings.Contains(result.Warnings[at], advice) {
		c.t.Errorf("%s: got the warnings %q, want source_type with %q", statement, result.Warnings, advice)
	}
	c.agree(client.Query{SQL: "select " + alternative, Typed: true}, "select "+statement)
}

func (c *capture) checkDateDifferences() {
	for _, statement := range []string{
		"select departed - arrived, (departed - arrived) / 7, coalesce(departed, arrived) - arrived from stays order by id",
		"select max(arrived) - min(arrived), avg(departed - arrived), sum(departed - arrived) * 0.35 from stays",
		"select arrived - lag(arrived) over (order by id) from stays order by id",
		"select id from stays where departed - arrived > 30 and departed - arrived < '64'",
		"select sent - a from (select id, arrived as a from stays) s join parcels using (id) order by id",
	} {
		c.agree(client.Query{SQL: statement, Typed: true}, statement)
	}
	c.agree(client.Query{SQL: "select (visits ->> 0) - arrived from stays order by id", Typed: true},
		"select visits[1] - arrived from stays order by id")
	for _, test := range []struct {
		query client.Query
		want  string
	}{
		{client.Query{SQL: "select departed - arrived from stays where id = 1"}, "1"},
		{client.Query{SQL: "select departed + arrived from stays where id = 1", Typed: true}, "4047"},
		{client.Query{SQL: "select due - sent from parcels where id < 3 order by id", Typed: true}, "60;<nil>"}, // infinity
	} {
		result := c.run(test.query)
		if got := format(result.Rows); got != test.want || !slices.Contains(result.WarningCodes, "source_type") {
			c.t.Errorf("%s: got %s with %q, want %s with source_type", test.query.SQL, got, result.WarningCodes, test.want)
		}
	}
}

func (c *capture) checkAlternatives() {
	const first = " from parcels where id = 1"
	for _, test := range []struct{ statement, advice, alternative string }{
		{"sent - '2026-01-01'" + first, "julianday(a)", "julianday(sent) - julianday('2026-01-01')" + first},
		{"date(due)" + first, "infinity", "date(cast(due as text))" + first},
		{"sent + 30" + first, "date(x, '+30 days')", "date(sent, '+30 days')" + first},
		{"sent = '2026-01-10 12:00'" + first, "a date such as", "sent = '2026-01-10'" + first},
		{
			"count(*) from (select sent from parcels union select scanned from parcels) s", "",
			"count(*) from (select datetime(sent) from parcels union select datetime(scanned) from parcels)",
		},
		{
			"count(*) from (select sent from parcels intersect select '2026-01-10 00:00') s", "a date such as",
			"count(*) from (select sent from parcels intersect select '2026-01-10')",
		},
		{
			"count(*) from parcels where coalesce(opens, '9:30') < '10:00:00'", "'09:30:00'",
			"count(*) from parcels where coalesce(opens, '09:30:00') < '10:00:00'",
		},
		{"(sent, id) > ('2026-01-10 12:00', 0)" + first, "a date such as", "(sent, id) > ('2026-01-10', 0)" + first},
		{"length(mode)" + first, "rtrim(x)", "length(rtrim(mode))" + first},
		{"upper(mode)" + first, "rtrim(x)", "upper(rtrim(mode))" + first},
		{"email = 'ann@x'" + first, "x collate nocase", "email collate nocase = 'ann@x'" + first},
		{"tags[1]" + first, "x ->> 0", "tags ->> 0" + first},
		{"tags = '{a,b}'" + first, "json_each(x)", "'a' in (select value from json_each(tags))" + first},
		{"prefs ->> 'news' = 'true'" + first, "= true", "prefs ->> 'news' = true" + first},
		{"prefs ->> 'plan' = '5'" + first, "as text)", "cast(prefs ->> 'plan' as text) = '5'" + first},
		{
			"prefs ->> 'rate' = '1.50'" + first, "iif(json_type(",
			"iif(json_type(prefs, '$.rate') in ('real', 'true', 'false'), cast(prefs -> 'rate' as text), " +
				"cast(prefs ->> 'rate' as text)) = '1.50'" + first,
		},
		{"round(f) from gauges", "2 * round(x / 2)", "iif(abs(mod(f, 1)) = 0.5, 2 * round(f / 2), round(f)) from gauges"},
		{"cast(d as integer) from gauges", "cast(round(x)", "cast(round(d) as integer) from gauges"},
		{"sum(coalesce(id, n)) / 2 from gauges", "as decimal", "cast(sum(coalesce(id, n)) as decimal) / 2 from gauges"},
		{"mode = name || ' '" + first, "rtrim(x)", "rtrim(mode) = name || ' '" + first},
		{"transit = '1 day'" + first, "cast(x as text)", "cast(transit as text) = '1 day'" + first},
		{"length(hash)" + first, "unhex(substr(", "length(unhex(substr(cast(hash as text), 3)))" + first},
		{"opens = '9:30'" + first, "unixepoch(a)", "unixepoch(opens) - unixepoch('09:30:00') = 0" + first},
		{"fragile || ''" + first, "iif(x", "iif(fragile, 'true', 'false')" + first},
		{"scanned || ''" + first, "%Y-%m-%d %H:%M:%S", "strftime('%Y-%m-%d %H:%M:%S', scanned)" + first},
		{"weight < 0.2" + first, "cast(x as real)", "cast(weight as real) < 0.2" + first},
		{"ref = 'A0000000000000000000000000000001'" + first, "lower case", "ref = 'a0000000-0000-0000-0000-000000000001'" + first},
		{
			"sum(cast(fee as decimal)) from parcels", "replace(replace(",
			"sum(cast(replace(replace(cast(fee as text), '$', ''), ',', '') as decimal)) from parcels",
		},
		{
			"id from parcels order by size", "case cast(x as text)",
			"id from parcels order by case cast(size as text) when 'small' then 1 when 'medium' then 2 else 3 end",
		},
		{"id from settings where key = 'theme'", "key_", "id from settings where key_ = 'theme'"},
		{"s.revision from (select * from settings) s", "revision_", "s.revision_ from (select * from settings) s"},
		{"rowid from settings", "rowid_", "rowid_ from settings"},
		{"1 from settings a join settings b using (key)", "key_", "1 from settings a join settings b using (key_)"},
		{"price from rates natural join modes", "USING", "price from rates join modes using (mode)"},
	} {
		c.checkAdvice(test.statement, test.advice, test.alternative)
	}
	for statement, want := range map[string]bool{
		"select * from settings, parcels": false, "select key from parcels": false, "select valid_to from settings_history": true,
		"select prefs ->> 'plan' > 7 from parcels":             false,
		"select 1 from parcels join trips on day = sent":       true,
		"select 1 from parcels join trips on date(day) = sent": false,
		"select distinct coalesce(sent, 'never') from parcels": false,
		"select prefs ->> 'zip' > 7 from parcels":              true,

		"select round(f, 2), round(f * 2), printf('%.1f', sum(f)) from gauges":      false,
		"select iif(name = 'AIR' collate nocase, mode, null) = 'air' from parcels":  true,
		"select 1 from parcels join (select day || '' as d from trips) on d = sent": true,
	} {
		if result := c.query(statement); differs(result) != want {
			c.t.Errorf("%s: got the warnings %q, want one: %t", statement, result.Warnings, want)
		}
	}
	for _, plan := range []string{"gold", "5", "gold"} { // the statement is cached
		result := c.query("select id from parcels where prefs ->> 'plan' = ?", plan)
		if differs(result) != (plan == "5") {
			c.t.Errorf("the plan %s has the warnings %q, want one only for a number", plan, result.Warnings)
		}
	}
}

// checkBooleanMembers checks that members warn if SQLite would equate a boolean with a number, and are right otherwise.
func (c *capture) checkBooleanMembers() {
	for _, template := range []string{
		"select count(*) from flags group by doc ->> 'NAME'",
		"select count(distinct doc ->> 'NAME') from flags",
		"select count(*) from (select distinct doc ->> 'NAME' from flags) s",
		"select count(*) from (select doc ->> 'NAME' from flags group by 1) s",
		"select count(*) from flags a join flags b on a.doc ->> 'NAME' = b.doc ->> 'NAME'",
		"select count(*) from flags where doc ->> 'NAME' in (select doc ->> 'NAME' from flags where id = 1)",
		"select count(*) from (select * from (select doc ->> 'NAME' as m from flags limit 9) s) t group by m",
		"with s as materialized (select doc ->> 'NAME' as m, doc ->> 'ones' from flags) select count(distinct m) from s",
		"select count(distinct coalesce(doc ->> 'absent', doc ->> 'NAME')) from flags",
		"select count(distinct m) from (select doc ->> 'NAME' as m from flags where id = 1 " +
			"union all select doc ->> 'NAME' from flags where id = 2) s",
	} {
		for _, name := range []string{"ones", "zeros"} {
			statement := strings.ReplaceAll(template, "NAME", name)
			if !differs(c.query(statement)) {
				c.t.Errorf("%s: got no warning, want source_type", statement)
			}
		}
		for _, name := range []string{"bools", "ints", "apart", "strings"} {
			statement := strings.ReplaceAll(template, "NAME", name)
			c.agree(client.Query{SQL: statement}, statement)
		}
	}
	for statement, want := range map[string]bool{
		"select 1 from flags a join flags b on a.doc ->> 'bools' = b.doc ->> 'ints'":            true,
		"select doc ->> 'bools' from flags union select doc ->> 'ints' from flags":              true,
		"select distinct doc ->> 'bools' from flags union all select doc ->> 'ints' from flags": false,
		"select distinct doc ->> 'bools', doc ->> 'ints' from flags":                            false,
		"select distinct doc ->> 'ones' from flags where id = 1":                                false,
		"select distinct json_extract(doc, '$.ones') from flags":                                true,
		"select distinct json_extract(doc, '$.bools') from flags":                               false,
	} {
		if result := c.query(statement); differs(result) != want {
			c.t.Errorf("%s: got the warnings %q, want one: %t", statement, result.Warnings, want)
		}
	}
	c.agree(client.Query{SQL: "select distinct doc ->> ? from flags where id = ?", Params: []any{"strings", 1}}, `select 'a"b'`)
}

// checkUnfitValues checks the warning about values that a view stores as NULL, and its advice.
func (c *capture) checkUnfitValues() {
	warnings := func() string { return strings.Join(c.query("select id from gauges where f < 0").Warnings, " ") }
	c.exec("update gauges set f = '-Infinity', d = 'NaN', at = 'infinity'")
	testkit.Eventually(c.t, "the warning names the columns", func() bool {
		return strings.Contains(warnings(), `NULL in f, d, at; to read them, add a column with the expression data.after["f"]`)
	})
	c.apply(`{kind: view, name: raw, topic: shop.gauges, captured: true, columns: {raw_f: 'data.after["f"]'}}`)
	testkit.Eventually(c.t, "the added column has the value", func() bool {
		result, err := c.Query(c.t.Context(), client.Query{SQL: "select raw_f from raw"})
		return err == nil && format(result.Rows) == "-Infinity"
	})
	c.exec("update gauges set f = 1, d = 1")
	testkit.Eventually(c.t, "one column remains", func() bool { return strings.Contains(warnings(), "NULL in at;") })
}

func (c *capture) checkKeyIndexes() {
	const wholeKey = " where mode = ? and day = ? and ref = ? and hash = ?"
	key := []any{"air", midnight, "a0000000-0000-0000-0000-000000000001", []byte("hi")}
	c.want("5", "select price from rates"+wholeKey, key...)
	c.want("5", "select price from rates where (mode, day) in ((?1, ?2), ('air ', ?2), ('sea', ?2))", key[:2]...)
	c.want("1", "select count(*) from modes a cross join modes b on b.key = a.mode where a.mode = 'air'")
	c.want("2", "select count(*) from events where topic = 'shop.modes' and key in (select mode from modes)")
	c.want("air", "select key from trips where key in (select mode from modes)")
	c.want("air", "select e.key from modes m join events e on topic = 'trips' and m.mode = e.key")
	for statement, want := range map[string]string{
		"parcels where id = 1":     "(id=?)",
		"rates" + wholeKey:         "(mode=? AND day=? AND ref=? AND hash=?)",
		"rates_history" + wholeKey: "(mode=? AND day=? AND ref=? AND hash=?)",
		"rates where mode = ? and day between ? and current_date":          "(mode=? AND day>? AND day<?)",
		"rates where (mode, day) in (values (?, ?))":                       "SEARCH rates",
		"modes where mode in (?, 'sea')":                                   "rtrim) (mode=?)",
		"(select * from modes) where ? = mode":                             "rtrim) (mode=?)",
		"parcels left join modes using (mode)":                             "rtrim) (mode=?)",
		"parcels p left join modes m on m.mode = p.name":                   "rtrim) (mode=?)",
		"modes a cross join modes b on b.key = a.mode":                     "key (key=?)",
		"parcels p cross join modes m on m.mode = p.key":                   "rtrim) (mode=?)",
		"modes m left join parcels p on coalesce(m.mode, '') = p.key":      "key (key=?)",
		"parcels where key in (select mode from modes)":                    "key (key=?)",
		"parcels where key = (select mode from modes)":                     "key (key=?)",
		"modes m join events e on topic = 'trips' and e.key = m.mode":      "key=?",
		"events where topic = 'trips' and key in (select mode from modes)": "key=?",
	} {
		plan := format(c.query("explain query plan select * from "+statement, key[:strings.Count(statement, "?")]...).Rows)
		if !strings.Contains(plan, want) || strings.Contains(plan, "AUTOMATIC") {
			c.t.Errorf("%s has the plan %s, want a search by %s", statement, plan, want)
		}
	}
	tables := must(c.Tables(c.t.Context()))(c.t)
	modes := tables[slices.IndexFunc(tables, func(t client.Table) bool { return t.Name == "modes" })]
	if !slices.Equal(modes.PrimaryKey, []string{"key"}) || !slices.Equal(modes.Indexes[0], []string{"mode"}) {
		c.t.Errorf("got %+v, want the primary key key and an index on mode", modes)
	}
}

func (c *capture) checkDriver() {
	var log strings.Builder
	db := sql.OpenDB(sqldriver.Connector{Client: c.Client, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	defer db.Close()
	var id int
	const statement = "select id from parcels where mode = ? and sent = ? and due > ? and length(hash) > 0 and -weight < 0"
	err := db.QueryRow(statement, "air", midnight, midnight).Scan(&id)
	if err != nil || id != 1 || !strings.Contains(log.String(), "parcels.weight") {
		c.t.Errorf("the driver returns %d and %v, and logs %q; want 1 and a warning", id, err, log.String())
	}
}

// BenchmarkPrimaryKeyLookup compares lookups by each type of primary key with one by the stream's key.
func BenchmarkPrimaryKeyLookup(b *testing.B) {
	c := startCapture(b, "postgres")
	keys := map[string]string{"by_int": "n", "by_char": "code", "by_uuid": "ref", "by_date": "day", "by_pair": "grade, day"}
	var tables []string
	for table, key := range keys {
		tables = append(tables, table)
		c.exec("create table " + table + ` as select n, n::char(9) as code, lpad(n::text, 32, '0')::uuid as ref,
			date '2026-01-03' + n as day, 'a'::char(3) as grade from generate_series(1, 10000) n`)
		c.exec("alter table " + table + " add primary key (" + key + ")")
	}
	c.follow(tables...)
	for _, lookup := range []struct {
		name, from string
		params     []any
	}{
		{"key", "by_int where key = ?", []any{"7"}},
		{"integer", "by_int where n = ?", []any{7}},
		{"char", "by_char where code = ?", []any{"7"}},
		{"uuid", "by_uuid where ref = ?", []any{"00000000-0000-0000-0000-000000000007"}},
		{"date", "by_date where day = ?", []any{midnight}},
		{"composite", "by_pair where grade = ? and day = ?", []any{"a", midnight}},
	} {
		b.Run(lookup.name, func(b *testing.B) {
			for b.Loop() {
				c.want("7", "select n from "+lookup.from, lookup.params...)
			}
		})
	}
}
