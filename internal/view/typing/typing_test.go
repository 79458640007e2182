package typing

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Every table has these columns.
var testColumns = []TableColumn{
	{Name: "key", Type: Text, Key: NumericKey, Indexed: true},
	{Name: "d", Type: Decimal}, {Name: "t", Type: Timestamp}, {Name: "i", Type: Integer}, {Name: "b", Type: Boolean},
	{Name: "u"}, {Name: "x", Indexed: true},
}

// The tables of FuzzRewrite also have these.
var capturedColumns = []TableColumn{
	{Name: "p", Type: Text, Captured: Captured{Type: fixedText}}, {Name: "s", Type: Text, Captured: Captured{Type: postgresText}},
	{Name: "e", Type: Text, Captured: Captured{Type: postgresDate}}, {Name: "j", Type: JSON, Captured: Captured{Type: document}},
}

var testOptions = Options{
	Table:      func(string) ([]TableColumn, error) { return testColumns, nil },
	Parameters: []Type{Text, Timestamp, Decimal, Integer},
}

func TestLookupsAreNotEdited(t *testing.T) {
	for _, sql := range []string{
		"select * from v where key = ?",
		"select d, t from v where u = ? and t < ? and d >= ? and i = ? order by t desc limit 10",
		"select date(t), sum(i) / 2.5 from v join w using (key) where b and date(t) > '2026-01-01' group by 1; -- end",
	} {
		if got, err := Rewrite(sql, testOptions); err != nil || got.SQL != sql {
			t.Errorf("%s: got %+v, %v", sql, got, err)
		}
	}
}

// A key is compared with both spellings of a number, unless that would call a random function twice.
func TestOnlyRandomCallsAreNotRepeated(t *testing.T) {
	for operand, want := range map[string]bool{
		"random.i":              true,
		"length('random()')":    true,
		"random()":              false,
		`"RANDOM" /* */ ()`:     false,
		"length(randomblob(4))": false,
	} {
		got, err := Rewrite("select 1 from v, w as random where v.key = 1.0 * "+operand, testOptions)
		if err != nil {
			t.Fatal(err)
		}
		if repeated := strings.Count(got.SQL, operand) > 1; repeated != want {
			t.Errorf("%s is repeated: got %v, want %v, in %s", operand, repeated, want, got.SQL)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	sql := "select d from v"
	for range 40 { // each level infers the one inside it twice
		sql = "with r(n) as (select 1 union select (" + sql + ") from r) select n from r"
	}
	if _, err := Rewrite(sql, testOptions); !errors.Is(err, ErrTooComplex) {
		t.Errorf("got %v", err)
	}
}

// SQLite does not check the calls in an unused window, so they may have any number of arguments.
func TestWrongArgumentCountsDoNotPanic(t *testing.T) {
	for _, inMySQL := range []bool{false, true} {
		options := Options{Table: func(string) ([]TableColumn, error) {
			n := TableColumn{Name: "n", Type: Integer, Captured: Captured{Type: postgresInteger, InMySQL: inMySQL}}
			return slices.Concat(testColumns, capturedColumns, []TableColumn{n}), nil
		}}
		for function := range functionOperations {
			for _, column := range []string{"n", "d", "t", "p", "e", "j"} {
				for count := range 5 {
					term := function + "(" + strings.Join(slices.Repeat([]string{column}, count), ", ") + ")"
					if _, err := Rewrite("select 1 from v window unused as (order by "+term+")", options); err != nil {
						t.Errorf("%s: %v", term, err)
					}
				}
			}
		}
	}
}

func TestPanicIsReturnedAsError(t *testing.T) {
	const sql = "select d from v"
	_, err := Rewrite(sql, Options{Table: func(string) ([]TableColumn, error) { panic("a bug") }})
	if errs.AsPanic(err) == nil {
		t.Errorf("Rewrite returned %v", err)
	}
	_, err = Substitute(sql, Substitution{Table: func(string) string { panic("a bug") }})
	if errs.AsPanic(err) == nil {
		t.Errorf("Substitute returned %v", err)
	}
}

// FuzzRewrite checks that no input panics, and that a valid statement stays valid and keeps its parameters and its width.
func FuzzRewrite(f *testing.F) {
	for _, sql := range []string{
		"select-d*1.5 x, ?, ?, ?/2, count(distinct d%2), cast(u as decimal(5,2)) from v where x>i group by+d having sum(d)>0 order by x",
		"select * from v a left join w c on c.u = a.key and a.key = c.i where (a.d, a.t) in (select i, u from v) limit abs(?3)",
		"select * from (select u key, i d from v) natural full join w left join (select 1 d) using (d)",
		"with r(n) as (values (1), (2.5) union select n + d from r, v) select i in r, nullif(i, n), b = 'true' from r, w",
		"select d + 1, now() from v union select * from (select i, date(t, '+1 day') from w) order by v.d + 1 collate nocase",
		"select lag(d, 1, 0) over x, avg(d) filter (where d - 1) over (x rows 1 preceding) from v window x as (order by -d)",
		"select case d when 1 then t else '' end between :a and :b, iif(b, d, u) || 'x', (select max(d, 1)) is not i from (v) j",
		"select ? from v where x in (select key from w) or x is (select key from w where x < d + ?) and x in (?, 1)",
		"select key = ? * 1.5, d <> key, key not in (?, d + 1, u), key in (select d from w), ? from v where key = (select -d)",
		"select trim(upper(p)), nullif(t, e), j[1], ? between e and ? from v, json_each(j) where (p, e) in ((?, value), (s, t))",
		"select a.p from v a left join w c on c.u = a.p and a.key = c.p full join (select ? e) using (e) group by 1 order by a.p",
		"select count(*) over (x range between ? preceding and 2*.5 following), ? from v window y as (order by -d), x as (y)",
		"select 1 from v window unused as (order by nullif(length(s)))",
		"select v.i n from v join w on v.p = w.key and v.p = ? or w.key = v.p where n = w.u and w.p = ? or n = w.u",
		"explain query plan select exists (select 1 where key in (u, 1, d)), cast(t as date) from main.v;",
	} {
		f.Add(sql)
	}
	limits := sqlite.Limits{ValueBytes: 1 << 20, Memory: 64 << 20, CreateTemp: func() (*os.File, error) { return nil, os.ErrInvalid }}
	db, err := sqlite.OpenSandbox(sqlite.Memory, limits)
	if err != nil {
		f.Fatal(err)
	}
	defer db.Close()
	if err := db.Exec("create table v (key, d, t, i, b, u, x, p, s, e, j); create table w as select * from v"); err != nil {
		f.Fatal(err)
	}
	db.Authorize(func(a sqlite.Access) error {
		if strings.Contains(a.Table, "_") { // built-in tables have other columns
			return sqlite.ErrNotQuery
		}
		return nil
	})
	options := testOptions
	options.ParameterText = func(int) string { return "0.25" }
	options.Table = func(string) ([]TableColumn, error) { return slices.Concat(testColumns, capturedColumns), nil }
	f.Fuzz(func(t *testing.T, sql string) {
		result, err := Rewrite(sql, options)
		if p := errs.AsPanic(err); p != nil {
			t.Fatalf("%s\n%v\n%s", sql, p, p.Stack)
		}
		if err != nil || len(sql) > 500 { // the edit of a longer statement may exceed SQLite's depth
			return
		}
		original, err := db.Prepare(sql)
		if err != nil {
			return
		}
		defer original.Close()
		edited, err := db.Prepare(result.SQL)
		if err != nil {
			t.Fatalf("%s\n%s\n%v", sql, result.SQL, err)
		}
		defer edited.Close()
		width := len(original.Columns())
		sameWidth := len(edited.Columns()) == width && (result.Columns == nil || len(result.Columns) == width)
		sameName := func(a, b string) bool { return a == b || (b == "" && a[0] == '?') }
		if !sameWidth || !slices.EqualFunc(edited.Parameters(), original.Parameters(), sameName) {
			t.Errorf("%s\n%s\nhas other columns or parameters", sql, result.SQL)
		}
	})
}
