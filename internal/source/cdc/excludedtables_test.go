package cdc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestCheckExcludedTables(t *testing.T) {
	var existing []resource.TableName
	for _, name := range []string{"public.secrets", "public.logs_2025", "public.Users", "public.a", "sales.orders"} {
		schema, table, _ := strings.Cut(name, ".")
		existing = append(existing, resource.TableName{Schema: schema, Table: table})
	}
	const unmatched = " in exclude_tables matches no table"
	meant := func(name string) string { return unmatched + " (did you mean " + name + ", which would be captured?)" }
	for entry, want := range map[string]struct{ note, err string }{
		"secrets":        {},
		"*.ord*":         {},
		"tmp_*":          {note: unmatched},
		"b":              {note: unmatched},
		"logs_2026":      {note: meant("public.logs_2025")},
		"orders":         {note: meant("sales.orders")},
		"public.secerts": {err: meant("public.secrets")},
		"secret":         {err: meant("public.secrets")},
		"users":          {err: meant("public.Users")},
	} {
		tables, excluded := []string{"*.*"}, []string{entry}
		for _, s := range []*resource.Source{
			{Postgres: &resource.PostgresSource{Tables: tables, ExcludeTables: excluded}},
			{MySQL: &resource.MySQLSource{Tables: tables, ExcludeTables: excluded}},
		} {
			notes, err := CheckExcludedTables(s, "public", false, existing)
			if strings.TrimPrefix(strings.Join(notes, ""), entry) != want.note || (err != nil) != (want.err != "") ||
				err != nil && fmt.Sprint(err) != entry+want.err {
				t.Errorf("%s: got the notes %q and the error %v", entry, notes, err)
			}
		}
	}
	s := &resource.Source{MySQL: &resource.MySQLSource{Tables: []string{"*"}, ExcludeTables: []string{"USERS"}}}
	if notes, err := CheckExcludedTables(s, "public", true, existing); notes != nil || err != nil {
		t.Errorf("a server that ignores case: got the notes %q and the error %v", notes, err)
	}
}
