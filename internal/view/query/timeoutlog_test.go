package query

import "testing"

func TestWithoutLiterals(t *testing.T) {
	for sql, want := range map[string]string{
		"select * from t2 where a = 'Ann' and b>17":      "select * from t2 where a = ? and b>?",
		"select 'it''s -- Ann', x'416e6e', '\\', 'Ann'":  "select ?, x?, ?, ?",
		"select 1.5, .5, 1., 1.e5, 1e-5, 0xAB, 1_000, a": "select ?, .?, ?, ?, ?-?, ?, ?, a",
		"-- Ann's\nselect/* Ann */a,\n\t b /* Ann":       "select a, b ",
		`select t."a b", [c] from t where d in (?1, :e)`: `select t."a b", [c] from t where d in (?1, :e)`,
		"select 'Ann": "select ?",
	} {
		if got := withoutLiterals(sql, true); got != want {
			t.Errorf("%q becomes %q, want %q", sql, got, want)
		}
	}
	if got, want := withoutLiterals(`select 1 where name = "Ann"`, false), "select ? where name = ?"; got != want {
		t.Errorf("an invalid statement becomes %q, want %q", got, want)
	}
}
