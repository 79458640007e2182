package resource

import "testing"

func TestTableNamesCanBeQuoted(t *testing.T) {
	for text, want := range map[string]TableName{
		`User`:               {"", "User"},
		`"User"`:             {"", "User"},
		`a.b.c`:              {"a", "b.c"},
		`"My.Shop"."Orders"`: {"My.Shop", "Orders"},
		`shop."a.""b"""`:     {"shop", `a."b"`},
		"`my.db`.*":          {"my.db", "*"},
		`"open.x`:            {`"open`, "x"},
		`"a"b.c`:             {`"a"b`, "c"},
	} {
		if got := ParseTableName(text); got != want {
			t.Errorf("ParseTableName(%s) = %q, want %q", text, got, want)
		}
		if text == `"open.x` {
			continue // the column's quote would close it
		}
		if table, column := SplitColumn(text + `."A.b"`); table != text || column != "A.b" {
			t.Errorf("SplitColumn of a column of %s = %q, %q", text, table, column)
		}
	}
}

func TestMirroredTablesAreValidated(t *testing.T) {
	for want, tables := range map[string]map[string]MirroredTable{
		"":                {"a": {Name: "x.b", Cast: map[string]string{"n": "numeric(12, 2)", "t": "timestamp(3) with time zone"}}},
		"tables.a":        {"a": {}},
		"tables.s.*":      {"s.*": {Name: "b"}},
		"tables.b":        {`"b"`: {Name: "x"}, "b": {Name: "y"}},
		"tables.b.name":   {"a": {Name: "x"}, "b": {Name: "x"}},
		"tables.a.cast.n": {"a": {Cast: map[string]string{"n": "int; select 1"}}},
	} {
		got := ""
		(&Table{Mirror: true, Tables: tables}).check("", func(field, _ string, _ ...any) { got += field })
		if got != want {
			t.Errorf("%v: the invalid field is %q, want %q", tables, got, want)
		}
	}
}
