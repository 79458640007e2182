package cdcoracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// viewScript compares captured views with their tables. Every statement applies to the tables early and late. The former has
// views from the start. The latter gets its view at the end, so the source takes no snapshots for it that it can avoid.
type viewScript struct {
	*run
	random *rand.Rand
	// amount is the current name of the column that a migration renames.
	amount string
	lastID int
}

// compareViews runs the script for a seed.
func (b testbed) compareViews(seed uint64) {
	r := newRun(b)
	defer r.close()
	s := &viewScript{run: r, random: rand.New(rand.NewPCG(seed, 70)), amount: "amount"}
	s.exec("create table TABLE (id int primary key, revision int, amount decimal(30, 2), body text)")
	if b.engine == "postgres" {
		s.exec("alter table TABLE alter body set storage external, replica identity full")
	}
	s.mustDo(step{sql: "create table keyless (n int); insert into keyless values (1)"})
	s.mustDo(step{sql: typedTables[b.engine].create})
	s.write()
	s.script = append(s.script, step{action: onlyMirrors}, step{action: matchTables, argument: "*"})
	s.mustDo(step{action: applySource})
	s.define("early", "early", "indexes: [[amount]]")
	s.define("filtered", "early", `where: data.after.revision > 4, columns: {size: "size(data.after.body)"}`)
	s.define("typed", "typed", "indexes: [[id]]")
	s.write()
	s.compare("early")
	s.checkTypes()
	s.checkKeyless()
	if b.engine == "postgres" {
		s.checkUnchangedValues() // before the migrations, whose snapshots would supply the values
	}

	for _, migration := range []string{
		"alter table TABLE add column role varchar(10) default 'user'",
		"truncate table TABLE",
		`alter table TABLE add column "it's a note" int`,
		"alter table TABLE drop column role",
		"alter table TABLE add column level int default 3",
		"alter table TABLE rename column amount to total",
	} {
		if b.engine != "postgres" {
			migration = strings.ReplaceAll(migration, `"`, "`")
		}
		s.exec("%s", migration)
		if strings.HasSuffix(migration, "total") {
			s.amount = "total"
		}
		s.write()
		s.compare("early")
	}
	s.define("late", "late", `columns: {twice: {value: "data.after.level * 2", type: integer}}`)
	s.awaitEqual("select id, revision_, total, level, twice, _error from late order by id",
		"select id, revision, total, level, level * 2, null from late order by id")
	s.mustDo(step{sql: "drop table late"})
	s.awaitWarning("late", "dropped")
	s.mustDo(step{action: pauseSource})
	s.awaitWarning("early", "paused")
}

func (s *viewScript) awaitWarning(view, cause string) {
	s.t.Helper()
	testkit.Eventually(s.t, "a query of "+view+" has the warning "+cause, func() bool {
		result, err := s.client.Query(s.t.Context(), client.Query{SQL: "select count(*) from " + view})
		return err == nil && strings.Contains(strings.Join(result.Warnings, " "), cause)
	})
}

func (s *viewScript) mustDo(one step) {
	s.t.Helper()
	if !s.do(one) {
		s.t.Fatalf("%.200s %s: %+v", one.sql, one.action, s.outcome)
	}
}

// exec executes a statement for both tables.
func (s *viewScript) exec(format string, args ...any) {
	s.t.Helper()
	for _, table := range []string{"early", "late"} {
		s.mustDo(step{sql: strings.ReplaceAll(fmt.Sprintf(format, args...), "TABLE", table)})
	}
}

func (s *viewScript) tryDefine(name, table, fields string) error {
	text := fmt.Sprintf("{kind: view, name: %s, topic: %s, captured: true, %s}", name, topicPrefix+table, fields)
	return s.applyResource(s.t.Context(), text)
}

func (s *viewScript) define(name, table, fields string) {
	s.t.Helper()
	s.must(s.tryDefine(name, table, fields))
}

// write inserts rows, and changes and deletes some. Each body is large enough for TOAST.
func (s *viewScript) write() {
	for range 3 {
		s.lastID++
		s.exec("insert into TABLE (id, revision, %s, body) values (%d, %d, 12345678901234567890.10, repeat('x', %d))",
			s.amount, s.lastID, s.random.IntN(10), 3000+s.random.IntN(100))
	}
	id := func() int { return s.lastID - s.random.IntN(5) }
	s.exec("update TABLE set revision = %d where id = %d", s.random.IntN(10), id())
	s.exec("update TABLE set %s = null where id = %d", s.amount, id())
	s.exec("update TABLE set id = -id where id = %d", id())
	s.exec("delete from TABLE where id = %d", id())
}

// compare waits until a table's views have its columns and rows.
func (s *viewScript) compare(table string) {
	s.t.Helper()
	rows, err := s.upstream.queries().QueryContext(s.t.Context(), "select * from "+table)
	s.must(err)
	names, err := rows.Columns()
	s.must(err)
	s.must(rows.Close())
	names[slices.Index(names, "revision")] = "revision_"
	s.awaitEqual(`select "`+strings.Join(names, `", "`)+`", _error from `+table+" order by id",
		"select t.*, null from "+table+" t order by id")
	want := slices.Concat([]string{"key", "revision", "recorded"}, names, []string{"_error"})
	testkit.Eventually(s.t, fmt.Sprint("the view has the columns ", want), func() bool {
		result, err := s.client.Query(s.t.Context(), client.Query{SQL: "select * from " + table})
		return err == nil && slices.EqualFunc(result.Columns, want, func(c client.Column, name string) bool { return c.Name == name })
	})
	s.awaitEqual("select id, size, _error from filtered order by id",
		"select id, length(body), null from "+table+" where revision > 4 order by id")
}

// awaitEqual waits until a query of views has the result of a query of the database.
func (s *viewScript) awaitEqual(ofViews, ofDatabase string) {
	s.t.Helper()
	s.awaitValues(ofViews, s.upstreamValues(ofDatabase)...)
}

// upstreamValues returns the values of a query of the database, row by row.
func (s *viewScript) upstreamValues(sql string) (want []string) {
	s.t.Helper()
	rows, err := queryText(s.t.Context(), s.upstream.queries(), sql)
	s.must(err)
	for _, row := range rows {
		for _, value := range row {
			if !value.Valid {
				value.String = "<nil>"
			}
			want = append(want, value.String)
		}
	}
	return want
}

// awaitValues waits until the result of a query has the given values, row by row.
func (s *viewScript) awaitValues(sql string, want ...string) {
	s.t.Helper()
	var got []string
	var err error
	isEqual := testkit.Poll(func() bool {
		got, err = s.valuesOf(client.Query{SQL: sql})
		return err == nil && slices.Equal(got, want)
	})
	if !isEqual {
		s.t.Fatalf("%s:\n got %.40q, %v\nwant %.40q\nsource: %+v", sql, got, err, want, s.status(s.t.Context()))
	}
}

func (s *viewScript) valuesOf(q client.Query) (all []string, err error) {
	result, err := s.client.Query(s.t.Context(), q)
	if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		for _, value := range row {
			switch value.(type) {
			case nil, int64, float64, bool:
				all = append(all, fmt.Sprint(value))
			default:
				all = append(all, fmt.Sprintf("%s", value))
			}
		}
	}
	return all, nil
}

// typedTables has a table with one row for each engine, and the values that its view must have.
var typedTables = map[string]struct {
	create string
	want   []string
}{
	"postgres": {
		`create table typed (id int primary key, a boolean, b float8, c timestamptz, d date, e jsonb, f jsonb, g int[]);
		insert into typed values (1, true, 1.5, '2026-01-31 13:00:00.5+01', '2026-01-31', '{"n": 7}', 'null', '{1,2}')`,
		[]string{"true", "1.5", "2026-01-31 12:00:00.5 +0000 UTC", "2026-01-31", "7", "null", "[1,2]", "<nil>"},
	},
	"mysql":   {typedMySQL, typedMySQLValues},
	"mariadb": {typedMySQL, typedMySQLValues},
}

const typedMySQL = `create table typed (id int primary key, a year, b double, c datetime(1), d date, e json, f json,
	g bigint unsigned);
	insert into typed values (1, 2026, 1.5, '2026-01-31 12:00:00.5', '2026-01-31', '{"n": 7}', 'null', 18446744073709551615)`

var typedMySQLValues = []string{
	"2026", "1.5", "2026-01-31 12:00:00.5 +0000 UTC", "2026-01-31", "7", "null", "18446744073709551615", "<nil>",
}

func (s *viewScript) checkTypes() {
	s.awaitValues("select a, b, c, d, e ->> 'n', json_type(f), g, _error from typed", typedTables[s.engine].want...)
}

func (s *viewScript) checkKeyless() {
	testkit.Eventually(s.t, "a view of a table without a key is refused", func() bool {
		return client.CodeOf(s.tryDefine("keyless", "keyless", "search: [key]")) == client.CodeInvalid
	})
}

// checkUnchangedValues updates rows of which PostgreSQL omits the large values.
func (s *viewScript) checkUnchangedValues() {
	testkit.Eventually(s.t, "the snapshots are complete", func() bool { return s.status(s.t.Context()).Phase == "streaming" })
	s.exec("alter table TABLE replica identity default")
	defer s.exec("alter table TABLE replica identity full")
	s.exec("insert into TABLE (id, revision, body) values (101, 9, repeat('y', 4000)), (102, 0, repeat('z', 4000))")
	s.exec("update TABLE set revision = revision + 1 where id > 100")
	s.compare("early")

	const errors = "select id, length(body), _error like '%%REPLICA IDENTITY FULL%%' from %s where id > 100 order by id"
	s.exec("update TABLE set revision = 9 where id = 102") // the filtered view has never stored its body
	s.awaitValues(fmt.Sprintf(errors, "filtered"), "101", "4000", "<nil>", "102", "<nil>", "1")
	s.exec("update TABLE set id = 103 where id = 101") // the source supplies the body for the new stream
	s.awaitValues(fmt.Sprintf(errors, "early"), "102", "4000", "<nil>", "103", "4000", "<nil>")
	s.exec("update TABLE set body = 'small' where id > 100")
	s.compare("early")
}
