package typing

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// joinTables has the tables v and w, with few distinct values in several spellings, and an index on each column.
type joinTables struct {
	t       *testing.T
	db      *sqlite.Conn
	options Options
}

var joinValues = map[string][]string{
	"key": {"'1'", "'01'", "'a'", "'A'", "'a '", "'1.0'"},
	"d":   {"'1'", "'1.0'", "'2.50'", "null"},
	"t":   {"'2026-01-01T00:00:00.000000000Z'", "'2026-01-02T12:00:00.000000000Z'", "null"},
	"i":   {"1", "2", "null"},
	"u":   {"1", "'1'", "2.5", "'a'", "'2026-01-01'", "null"},
	"p":   {"'a  '", "'A  '", "'1  '", "null"},
	"s":   {"'a'", "'a '", "'A'", "'1'", "null"},
	"e":   {"'2026-01-01'", "'2026-01-02'", "null"},
}

func newJoinTables(t *testing.T, random *rand.Rand) *joinTables {
	db, err := sqlite.Open(sqlite.Memory)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	var columns []TableColumn
	var declarations []string
	for _, c := range slices.Concat(testColumns, capturedColumns) {
		if joinValues[c.Name] != nil {
			c.Indexed = true
			columns = append(columns, c)
			declarations = append(declarations, c.Name+" "+sqlite.Declaration(c.Type.Name()))
		}
	}
	j := &joinTables{t, db, Options{Table: func(string) ([]TableColumn, error) { return columns, nil }}}
	for _, table := range []string{"v", "w"} {
		j.rows("create table " + table + " (" + strings.Join(declarations, ", ") + ")")
		for _, c := range columns {
			indexed := c.Name
			if c.Captured.Type.IsPadded() {
				indexed += " collate " + PaddedCollation
			}
			j.rows(fmt.Sprintf("create index %[1]s_%[2]s on %[1]s (%[3]s)", table, c.Name, indexed))
		}
		for range 16 {
			var row []string
			for _, c := range columns {
				row = append(row, oneOf(random, joinValues[c.Name]...))
			}
			j.rows("insert into " + table + " values (" + strings.Join(row, ", ") + ")")
		}
	}
	return j
}

func oneOf(random *rand.Rand, choices ...string) string { return choices[random.IntN(len(choices))] }

func (j *joinTables) rewrite(sql string) Statement {
	j.t.Helper()
	s, err := Rewrite(sql, j.options)
	if err != nil {
		j.t.Fatalf("%s: %v", sql, err)
	}
	return *s
}

// rows returns the last column of a result, which is the description of each step for a plan.
func (j *joinTables) rows(sql string) string {
	j.t.Helper()
	var cells []string
	err := j.db.Query(sql, func(s *sqlite.Stmt) error {
		cells = append(cells, s.Column(len(s.Columns())-1).Text())
		return nil
	})
	if err != nil {
		j.t.Fatalf("%s: %v", sql, err)
	}
	return strings.Join(cells, "; ")
}

func TestJoinInEachBranchUsesAnIndex(t *testing.T) {
	j := newJoinTables(t, rand.New(rand.NewPCG(1, 2)))
	// Each of these has a COLLATE after the edit.
	filters := []string{
		"v.p = 'a'", "v.p in ('a', 'b')", "v.p < w.s", "v.d * 2 > 1", "1 < v.d", "'2026-01-01' < v.t", "v.e < w.t",
		"v.s = 'a' collate nocase",
	}
	for _, form := range []string{
		"from v, w where (v.i = w.i and %s) or (v.i = w.i and w.s like 'a')",
		"from v, w where w.s like 'a' and (w.i = v.i and %s or ((v.i) = w.i) or v.i = w.i and v.s like 'a')",
		"from v, w where ((v.p = w.p and %s) or v.p = w.p) and v.s like 'a' or v.p = w.p and w.s like 'a'",
		"from v left join w on v.key = w.u and %s or v.key = w.u and w.s like 'a'",
		"from v join w on v.d = w.d and %s or v.d = w.d and w.s like 'a'",
		"from v where exists (select 1 from w where v.t = w.t and %s or v.t = w.t and w.s like 'a')",
	} {
		for _, filter := range filters {
			sql := j.rewrite("explain query plan select * " + fmt.Sprintf(form, filter)).SQL
			if plan := j.rows(sql); !strings.Contains(plan, "SEARCH") {
				t.Errorf("%s has the plan %s, want a search", sql, plan)
			}
		}
	}
}

func TestOnlyHiddenSharedJoinsAreRepeated(t *testing.T) {
	j := newJoinTables(t, rand.New(rand.NewPCG(1, 2)))
	for _, condition := range []string{
		"v.i = w.i and v.s = 'a' or v.i = w.i and v.s = 'b'", // SQLite plans this itself
		"v.i = w.i and v.p = 'a' or v.p = 'b'",
		"v.i = w.i and v.p = 'a' or not v.i = w.i",
		"v.i = random() and v.p = 'a' or v.i = random()",
	} {
		sql := j.rewrite("select 1 from v, w where " + condition).SQL
		if got, want := strings.Count(sql, "v.i"), strings.Count(condition, "v.i"); got != want {
			t.Errorf("%s compares v.i %d times, want %d", sql, got, want)
		}
	}
}

// A repeated join is evaluated before the other terms of its branches, so it must not depend on them.
func TestGuardedJoinsAreNotRepeated(t *testing.T) {
	j := newJoinTables(t, rand.New(rand.NewPCG(1, 2)))
	for from, branch := range map[string]string{
		"w": "w.s like '2026%' and v.t = w.s",
		"(select s, json_extract(s, '$') as id from w) w": "json_valid(w.s) and w.id = v.i",
	} {
		sql := j.rewrite(fmt.Sprintf("select 1 from %s cross join v where %s and v.p = 'a' or %[2]s and v.p = 'b'", from, branch)).SQL
		j.rows(sql)
		if mismatch := j.db.Mismatch(); mismatch != "" {
			t.Errorf("%s has compared the guarded value %s", sql, mismatch)
		}
	}
}

// IS TRUE keeps a condition's joins from being repeated, so that form is the model.
func TestRepeatedJoinsKeepResultsAndWarnings(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	j := newJoinTables(t, random)
	name := func() string { return oneOf(random, "key", "d", "t", "i", "u", "p", "s", "e") }
	const statements = 1500
	repeated := 0
	for range statements {
		x := name()
		y := oneOf(random, x, name())
		join := fmt.Sprintf("v.%s = w.%s", x, y)
		mirrored := fmt.Sprintf("w.%s = v.%s", y, x)
		branch := func() string {
			filter := oneOf(random, "v.p = 'a'", "w.p <> 'a'", "v.d + 1 > 2", "w.i = 1", "w.i is null", "1")
			other := oneOf(random, "v."+name()+" = w."+name(), "not "+join, join+" collate nocase")
			term := oneOf(random, join, join, join, mirrored, mirrored, other)
			return oneOf(random, term+" and "+filter, filter+" and "+term)
		}
		condition := branch() + " or " + oneOf(random, branch(), branch(), "("+branch()+" or "+branch()+") and v.i > 0")
		w := oneOf(random, "w", "w", "(select rowid, key collate nocase as key, d, t, i, u, p, s collate nocase as s, e from w) w")
		form := "select v.rowid || ' ' || ifnull(w.rowid, '') from v " +
			oneOf(random, "join "+w+" on", "left join "+w+" on", "full join "+w+" on", ", "+w+" where") + " %s order by 1"

		got := j.rewrite(fmt.Sprintf(form, condition))
		want := j.rewrite(fmt.Sprintf(form, "("+condition+") is true"))
		if gotRows, wantRows := j.rows(got.SQL), j.rows(want.SQL); gotRows != wantRows {
			t.Fatalf("%s\n got %s\nwant %s", got.SQL, gotRows, wantRows)
		}
		if len(got.SQL) > len(want.SQL) {
			repeated++
		}
		got.SQL, want.SQL = "", ""
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s\n got %+v\nwant %+v", condition, got, want)
		}
	}
	if repeated < statements/4 {
		t.Errorf("%d of %d statements repeat a join, want at least a quarter", repeated, statements)
	}
}
