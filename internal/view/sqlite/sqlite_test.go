package sqlite

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func openMemory(t testing.TB, setup string) *Conn {
	t.Helper()
	c, err := Open(":memory:")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := c.Exec(setup); err != nil {
		t.Fatal(err)
	}
	return c
}

// column returns the first column of all rows, separated by spaces.
func column(t testing.TB, c *Conn, sql string, args ...any) string {
	t.Helper()
	var values []string
	err := c.Query(sql, func(s *Stmt) error {
		values = append(values, fmt.Sprint(s.Column(0).Any()))
		return nil
	}, args...)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return strings.Join(values, " ")
}

func TestBoundValuesComeBackUnchanged(t *testing.T) {
	c := openMemory(t, "")
	for _, v := range []any{nil, int64(-1 << 63), 0.1, "", "a\x00b", strings.Repeat("é", scratchBytes), []byte{}, []byte{0, 255}} {
		err := c.Query("select ?", func(s *Stmt) error {
			if got := s.Column(0).Any(); fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", v) {
				t.Errorf("got %#v, want %#v", got, v)
			}
			return nil
		}, v)
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestErrorsHaveAPosition(t *testing.T) {
	c := openMemory(t, "create table t(a)")
	for sql, want := range map[string]int{`select a, "b" from t`: 10, "select 1; select 2": 10, "select 1\x00": 8, " -- nothing": -1} {
		var e *Error
		if _, err := c.Prepare(sql); !errors.As(err, &e) || e.Offset != want || !errors.Is(err, ErrStatement) {
			t.Errorf("%q: got %#v, want offset %d", sql, err, want)
		}
	}
}

func TestInterruptionAfterTheFirstRow(t *testing.T) {
	c := openMemory(t, "")
	done := make(chan struct{})
	c.InterruptOn(done)
	err := c.Query("with recursive n(i) as (select 1 union all select i + 1 from n) select i from n where i = 1", func(*Stmt) error {
		close(done)
		return nil
	})
	if !errors.Is(err, ErrInterrupted) {
		t.Fatalf("got %v", err)
	}
}

// A short query must not be suspended because of the work that earlier ones did on its connection.
func TestProgressCountsFromOnProgress(t *testing.T) {
	c := openMemory(t, "")
	calls := func(rows int) (n int) {
		c.OnProgress(func() { n++ })
		column(t, c, "with recursive n(i) as (select 1 union all select i + 1 from n limit ?) select count(*) from n", int64(rows))
		return n
	}
	for range 2 * yieldInterval {
		if n := calls(20); n != 0 {
			t.Fatalf("%d calls during a short query", n)
		}
	}
	if calls(1000) == 0 {
		t.Error("no call during a long query")
	}
}

// A row may have thousands of slow calls, and SQLite checks for an interruption only between rows.
func TestSlowFunctionsCheckForAnInterruption(t *testing.T) {
	c, err := OpenSandbox(Memory, Limits{ValueBytes: 1 << 20, TextWork: 1 << 20, MemoryReserve: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	done := make(chan struct{})
	close(done)
	for _, sql := range []string{"select instr('ab', 'b')", "select 'ab' like 'a%'", `select has_tag('["a"]', 'b')`} {
		c.InterruptOn(nil)
		s, err := c.Prepare(sql)
		if err != nil {
			t.Fatal(err)
		}
		c.InterruptOn(done)
		if _, err := s.Step(); !errors.Is(err, ErrInterrupted) {
			t.Errorf("%s: got %v", sql, err)
		}
	}
}

func TestHasTag(t *testing.T) {
	c := openMemory(t, "")
	for list, want := range map[string]string{`[1, null, "\u0061"]`: "1", ` ["b", ["a"], {"a": "a"}]`: "0", "[]": "0", "null": "0"} {
		if got := column(t, c, "select has_tag(?, 'a')", list); got != want {
			t.Errorf("%s: got %s", list, got)
		}
	}
	for _, list := range []string{"", `"a"`, `{"a": 1}`, `["a"`} {
		if err := c.Exec("select has_tag(?, 'a')", list); !errors.Is(err, ErrStatement) {
			t.Errorf("%s: got %v", list, err)
		}
	}
}

func TestTimestampsCompareByValue(t *testing.T) {
	c := openMemory(t, "create table t(at "+Declaration("timestamp")+"); create index i on t(at)")
	at := time.Date(2026, 3, 1, 0, 30, 0, 0, time.FixedZone("", 3600))
	if err := c.Exec("insert into t values (?)", at); err != nil {
		t.Fatal(err)
	}
	for _, condition := range []string{
		"at = '2026-02-28T23:30:00.000000000Z' collate binary", "at = '2026-03-01T05:00:00+05:30'", "at = '2026-02-28 23:30'",
		"at < '2026-03-01'", "at < '2026-03'", "at > '2026-03-01T01:00:00+02:00'", "at < '2026-02-28T23:30:00.000000001Z'",
		"strftime('%Y-%m %H', at) = '2026-02 23'", "at = datetime(at)", "now() > '2026'", "now() = now()",
	} {
		if column(t, c, "select count(*) from t where "+condition) != "1" {
			t.Errorf("%s is false", condition)
		}
	}
}

// Each row is compared with more bounds than the connection remembers.
func TestTimestampsCompareWithManyBounds(t *testing.T) {
	c := openMemory(t, "create table t(at "+Declaration("timestamp")+")")
	for day := range 30 {
		column(t, c, "insert into t values (?)", time.Date(2026, 3, day+1, 12, 0, 0, 0, time.UTC))
	}
	const sql = "select sum(at < printf('2026-03-%02d', b.rowid)) from t, (select rowid from t limit ?) b"
	for _, bounds := range []int{3, 30} {
		if got := column(t, c, sql, bounds); got != fmt.Sprint(bounds*(bounds-1)/2) || c.Mismatch() != "" {
			t.Errorf("%d bounds: got %s, and the mismatch %q", bounds, got, c.Mismatch())
		}
	}
	for range 2 {
		if got := column(t, c, "select count(*) from t where at < '2026-03-02 25:00'"); got != "2" || c.Mismatch() == "" {
			t.Errorf("an invalid bound: got %s, and the mismatch %q", got, c.Mismatch())
		}
	}
}

func TestDecimalsMatchExactArithmetic(t *testing.T) {
	c := openMemory(t, "create table t(d "+Declaration("decimal")+")")
	random := rand.New(rand.NewPCG(1, 2))
	previous, sum := "0", new(big.Rat)
	for range 2000 {
		text := fmt.Sprintf("%d.%0*de%d", random.IntN(21)-10, random.IntN(4), random.IntN(12), random.IntN(5)*random.IntN(9)-8)
		stored, ok := Decimal(text)
		want, _ := new(big.Rat).SetString(text)
		got, _ := new(big.Rat).SetString(stored)
		other, _ := new(big.Rat).SetString(previous)
		if order, _ := compareDecimals(text, previous); !ok || got.Cmp(want) != 0 || order != want.Cmp(other) {
			t.Fatalf("%s is stored as %s, and compares as %d with %s", text, stored, order, previous)
		}
		if err := c.Exec("insert into t values (?)", stored); err != nil {
			t.Fatal(err)
		}
		previous = stored
		sum.Add(sum, want)
	}
	if got, _ := new(big.Rat).SetString(column(t, c, "select decimal_sum(d) from t")); got.Cmp(sum) != 0 {
		t.Errorf("the sum is %v, want %v", got, sum)
	}
	for _, text := range []string{"", "-", ".", "1e", "1e1001", "1e-9223372036854775808", "1e9223372036854775807", "0x10", "1 ", "NaN"} {
		if stored, ok := Decimal(text); ok {
			t.Errorf("%q is stored as %q", text, stored)
		}
	}
	const window = "select decimal_sum(column1) over (rows 1 preceding) from (values ('0.10'), (0.2), (-1), (null), (null))"
	if got := column(t, c, window); got != "0.10 0.30 -0.80 -1.00 <nil>" {
		t.Errorf("the moving sum is %s", got)
	}
}

func TestSearchTermsAcceptAnyText(t *testing.T) {
	c := openMemory(t, `create virtual table s using fts5(title, tokenize = gesta);
		insert into s values ('Les Misérables'), ('War AND Peace'), ('O''Brien')`)
	for typed, want := range map[string]string{
		"MISER": "1", `"war" AND (pea`: "2", "o'brien": "3", "": "", `" * - ^ : \x00`: "", "title:war": "", "les NOT war": "", "\u0301": "",
		strings.Repeat("war ", 5000): "2",
	} {
		if got := column(t, c, "select rowid from s where s match search_terms(?)", typed); got != want {
			t.Errorf("%.20q finds %q, want %q", typed, got, want)
		}
	}
}
