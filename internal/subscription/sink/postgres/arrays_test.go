package postgres

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// TestCapturedArrays checks that a column receives the value from which its captured JSON was derived.
func TestCapturedArrays(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create domain doc as jsonb", "create domain subdoc as doc", "create domain docs as jsonb[]",
		"create domain ints as int[]")
	for i, c := range []struct{ typ, captured, want string }{
		{"jsonb[]", `[[1, 2], [3, 4]]`, `{"[1, 2]","[3, 4]"}`},
		{"jsonb[]", `[[1], [], {"a": [null]}]`, `{[1],[],"{\"a\": [null]}"}`},
		{"jsonb[]", `["round", "1", 1, true, null]`, `{"\"round\"","\"1\"",1,true,NULL}`},
		{"jsonb[]", `[]`, `{}`},
		{"jsonb[][]", `[[1, [2]], [3, 4]]`, `{{1,[2]},{3,4}}`},
		{"jsonb[]", `"[2:2]={1}"`, `[2:2]={1}`},
		{"json[]", `["a\"\\", {"b":  1.0}]`, `{"\"a\\\"\\\\\"","{\"b\":  1.0}"}`},
		{"doc[]", `["a", [1]]`, `{"\"a\"",[1]}`},
		{"docs", `["a", [1]]`, `{"\"a\"",[1]}`},
		{"subdoc", `"1"`, `"1"`},
		{"ints[]", `[[1, 2], [3], null]`, `{"{1,2}","{3}",NULL}`},
		{"int[]", `[[1, 2], [3, null]]`, `{{1,2},{3,NULL}}`},
		{"text[]", `["NULL", null, "b,c"]`, `{"NULL",NULL,"b,c"}`},
		{"box[]", `["(3,4),(1,2)", "(5,6),(1,2)"]`, `{(3,4),(1,2);(5,6),(1,2)}`},
	} {
		table := fmt.Sprint("t", i)
		db.Exec("create table " + table + " (id int primary key, v " + c.typ + ")")
		db.Worker(sqlsinktest.CopyTo(table), table).Write(sqlsinktest.Captured("RowRead", "1", `"v": `+c.captured))
		db.Expect("select v::text from "+table, c.want)
	}
	db.Worker(`{"statements": {"": {"sql": "insert into t0 values (2, $1)", "args": ["data.v"]}}}`, "custom").
		Write(event{"", "k", `{"v": ["a", [1]]}`})
	db.Expect("select v::text from t0 where id = 2", `{"\"a\"",[1]}`)
}
