package sqllex

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var scans = []struct {
	dialect   Dialect
	sql, want string
}{
	{Postgres, "a /* b /* c */ d */ e -- f\rg", "w:a w:e w:g"},
	{SQLite, "a /* b /* c */ d -- f\rg\nh", "w:a w:d w:h"},
	{MySQL, "1--2 -- x\n# y\n3", "w:1 -:- -:- w:2 w:3"},
	{MySQL, "/*!50001 a */ /*M! b*/ /*+ c */ d*/*e*/f", "w:a w:b w:d -:* w:f"},
	{Postgres, "$1 $a$x $$ 'y$a$ $$$$ a$b$ 1$$z$$ $", "p:$1 s:x $$ 'y s: w:a$b$ w:1 s:z -:$"},
	{Postgres, `'a\' e'b\'' 'c\' # ?`, `s:a\ s:b' s:c\ -:# -:?`},
	{Postgres, "E'a' -- x\n'\\'' b", "s:a s:' w:b"},
	{MySQL, `'a\'''' "b\"" ` + "`c\\``d` ?1 @v", "s:a'' q:b\" q:c\\`d p:? w:1 p:@v"},
	{SQLite, `[a"] "b""c" :x $y @z ?12 'd\'`, `q:a" q:b"c p::x p:$y p:@z p:?12 s:d\`},
	{Postgres, "a[1] /*/", "w:a -:[ w:1 -:] c:/*/…"},
	{Postgres, "$t$a$$", "s:a$$…"},
	{SQLite, "'a''", "s:a'…"},
}

func TestScan(t *testing.T) {
	for _, c := range scans {
		var got []string
		for _, token := range c.dialect.Scan(c.sql) {
			got = append(got, fmt.Sprintf("%c:%s%s", "-wqspc"[token.Kind], token.Text, map[bool]string{true: "…"}[token.Unterminated]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: got %q, want %q", c.sql, got, c.want)
		}
	}
}

func TestWrites(t *testing.T) {
	for _, c := range []struct {
		dialect   Dialect
		sql, want string
	}{
		{Postgres, "update -- note\n ONLY S /* x */ . \"T\" set a = 1, b = $x$ update c $x$", "[{update [s T]}] true"},
		{Postgres, "with d as (delete from a returning *) insert into b select 1 as update on conflict do update set x = 1", "[{delete [a]} {insert [b]}] true"},
		{Postgres, "merge into a using b on true when matched then delete", "[{merge [a]}] true"},
		{Postgres, "select f() from a for no key update", "[] false"},
		{SQLite, "update or ignore [a b] set x = 1", "[{update [a b]}] true"},
		{MySQL, "update low_priority A join b set x = 1", "[{update [A]}] false"},
		{MySQL, "delete from d.a, b using d.a join b", "[{delete [d a]}] false"},
		{MySQL, "delete a from a join b", "[{delete [a]}] false"},
	} {
		if got := fmt.Sprint(c.dialect.Writes(c.sql)); got != c.want {
			t.Errorf("%q: got %s, want %s", c.sql, got, c.want)
		}
	}
}

// FuzzScan checks that tokens are ordered parts of the input, that comments between them change nothing, and that any
// text survives quoting.
func FuzzScan(f *testing.F) {
	for _, c := range scans {
		f.Add(c.sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		for _, d := range []Dialect{Postgres, MySQL, SQLite} {
			tokens, end, commented := d.Scan(sql), 0, ""
			for i, token := range tokens {
				if token.Start < end || token.Raw == "" || sql[token.Start:token.End] != token.Raw || token.Unterminated && i < len(tokens)-1 {
					t.Fatalf("%+v: token %d is %+v", d, i, token)
				}
				commented += " /* ' \" $$ */" + strings.Map(keepLineBreaks, sql[end:token.Start]) + token.Raw
				end = token.End
			}
			if again := d.Scan(commented); !slices.EqualFunc(tokens, again, func(a, b Token) bool { return a.Kind == b.Kind && a.Text == b.Text }) {
				t.Fatalf("%+v: got %v with comments, and %v without", d, again, tokens)
			}
			d.Writes(sql)
			if name, rest := d.Name(d.Scan(d.Quote(sql) + "." + d.Quote("x"))); !slices.Equal(name, []string{sql, "x"}) || len(rest) > 0 {
				t.Fatalf("%+v: the quoted name is %q", d, name)
			}
		}
	})
}

func keepLineBreaks(r rune) rune {
	if r == '\n' || r == '\r' {
		return r
	}
	return -1
}
