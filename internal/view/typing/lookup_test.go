package typing

import (
	"fmt"
	"testing"
)

func TestFindLookup(t *testing.T) {
	for sql, want := range map[string]string{
		"select * from V where key = 'a''b'":                                "{v 0 a'b}",
		"select ? from main.v x where n > 1 and ((? == X.[Key]) and n < 5)": "{v 2 }",
		"select count(*), date(recorded) from v where key = 007":            "{v 0 7}",
		"select value from v, json_each(v.list) where v.key = $1::text":     "{v 1 }",

		"select * from v":                                               "",
		"select 1 where key = 'a'":                                      "",
		"select * from v where key = 'a' or n = 1":                      "",
		"select * from v where not key = 'a'":                           "",
		"select * from v where key = 'a' = 0":                           "",
		"select * from v where key = 'a' collate nocase":                "",
		"select * from v where key = $1::numeric":                       "",
		"select * from v where key = 0x10":                              "",
		`select * from v where key = "n"`:                               "",
		"select * from v, json_each(v.list) j where j.key = 'a'":        "",
		"select * from v a, v b where a.key = 'a'":                      "",
		"select (select count(*) from v) from v where key = 'a'":        "",
		"select * from v where key = 'a' and n in v":                    "",
		"select * from v where key = 'a' limit (select max(n) from v)":  "",
		"select n from v where key = 'a' union select 1":                "",
		"select * from (select n as key from v) where key = 'a'":        "",
		"with v as (select 1 as key) select * from v where key = 'a'":   "",
		"select sum(n) over (order by random()) from v where key = 'a'": "",
		"select due < now() from v where key = 'a'":                     "",
		"select current_date from v where key = 'a'":                    "",
		"select strftime('%s') from v where key = 'a'":                  "",
		"select date(?) from v where key = 'a'":                         "",
		"select timediff(due, 'NOW') from v where key = 'a'":            "",
		"explain select * from v where key = 'a'":                       "",
	} {
		got := ""
		if found, ok := FindLookup(sql, []string{"json_each"}); ok {
			got = fmt.Sprint(found)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
}
