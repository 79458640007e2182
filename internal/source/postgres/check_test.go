package postgres

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func settingsExcluding(url, column string) settings {
	p := &resource.PostgresSource{Tables: []string{"items"}, ExcludeColumns: []string{column}}
	return settings{url: url, tables: []tableName{{"public", "items"}}, rows: databaseOf(p)}
}

// Problems that would stop a source are reported when it is applied, without creating anything upstream.
func TestCheck(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table items(id int primary key); create table notes(text text);
		create table days(id int primary key) partition by range (id); alter table days replica identity full;
		create table monday partition of days for values from (1) to (2);
		create table outbox(id uuid primary key, aggregatetype text, aggregateid text, type text, payload jsonb);
		create publication inserts for table items, outbox with (publish = 'insert, truncate'); create publication leaves for table days;
		drop role if exists checker; create role checker login replication; grant select on items to checker`)
	as := strings.Replace(url, "postgres@", "checker@", 1)
	for name, c := range map[string]struct {
		settings
		note, err string
	}{
		"fine":         {settings: settings{url: url, tables: []tableName{{"public", "items"}}}},
		"outbox":       {settings: settings{url: url, tables: []tableName{{"public", "outbox"}}, outbox: true}},
		"no key":       {settings: settings{url: url, tables: []tableName{{"public", "notes"}}}, note: "public.notes has no primary key"},
		"partitions":   {settings: settings{url: url, tables: []tableName{{"public", "days"}}}, note: "its partitions monday do not"},
		"misspelled":   {settings: settingsExcluding(url, "items.idd"), err: "column items.idd in exclude_columns does not exist (did you mean id?)"},
		"key left out": {settings: settingsExcluding(url, "items.id"), note: "part of the row key"},
		"no outbox":    {settings: settings{url: url, tables: []tableName{{"public", "items"}}, outbox: true}, err: "missing columns aggregatetype, aggregateid, type, payload"},
		"no owner":     {settings: settings{url: as, tables: []tableName{{"public", "items"}}}, err: "Ask the table owner to run: create publication"},
		"not theirs":   {settings: settings{url: as, publication: "absent", tables: []tableName{{"public", "items"}}}, err: "publication absent not found"},
		"inserts":      {settings: settings{url: url, publication: "inserts", tables: []tableName{{"public", "items"}}}, note: "does not publish update or delete"},
		"their outbox": {settings: settings{url: url, publication: "inserts", tables: []tableName{{"public", "outbox"}}, outbox: true}},
		"leaves":       {settings: settings{url: url, publication: "leaves", tables: []tableName{{"public", "days"}}}, err: "set (publish_via_partition_root = true)"},
		"unreachable":  {settings: settings{url: "postgres://u:pass@127.0.0.1:1/x", tables: []tableName{{"public", "items"}}}, err: "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			c.name = "gesta_check"
			o, err := newConnector(c.settings, nil)
			must(t, err)
			notes, err := o.Check(t.Context())
			switch {
			case c.err == "" && err != nil, c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err)):
				t.Fatalf("got %v, wanted %q", err, c.err)
			case !strings.Contains(strings.Join(notes, "\n"), c.note) || c.note == "" && len(notes) > 0:
				t.Fatalf("got the notes %q, wanted %q", notes, c.note)
			case err != nil && name != "unreachable" && name != "misspelled" && errs.CodeOf(err) != errs.Invalid:
				t.Fatalf("the code is %v", errs.CodeOf(err))
			}
		})
	}
	absent := publications{name: "absent", userManaged: true} // dropped after it was looked up
	if err := absent.covers(t.Context(), sql, []*table{{schema: "public", name: "days", kind: "p"}}); err == nil || !strings.Contains(err.Error(), "does not include table") {
		t.Errorf("a dropped publication covers a partitioned table: %v", err)
	}
	if made := run(t, sql, "select count(*) from pg_publication")[0][0]; made != "2" {
		t.Errorf("there are %s publications, and two were there before", made)
	}
}
