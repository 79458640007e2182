package mysql

import (
	"errors"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Lookup finds each row by the key that Scan yields, and ignores keys that no row can have.
func TestLookup(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(s varchar(9) character set latin1, b varbinary(4), at timestamp(3), e enum('a\\\\b', 'c'), y year, " +
			"f float, secret text, primary key (e, s, b, at, y, f));" +
			"insert into items with recursive n(i) as (select 1 union all select i + 1 from n where i < 300) " +
			"select concat('é\"', i), x'00ff', '2026-01-31 12:00:00.5', 1, 0, 0.7, 'secret' from n")
		reader, err := d.replicate(resource.MySQLSource{ExcludeColumns: []string{"items.secret"}}).connector.ReadTables(t.Context())
		must(t, err)
		defer reader.Close()
		tables, err := reader.Tables(t.Context())
		must(t, err)
		def := tables[0]
		var keys [][]tabledef.Value
		must(t, reader.Scan(t.Context(), def, func(row tabledef.Row) error {
			var key []tabledef.Value
			for _, name := range def.Key {
				key = append(key, slices.Clone(row[def.Index(name)]))
			}
			keys = append(keys, key)
			return nil
		}))
		if len(keys) != 300 || def.Index("secret") >= 0 {
			t.Fatalf("got %d rows of %s", len(keys), describeTable(def))
		}
		wanted := slices.Clone(keys[:100])
		for i := range def.Key {
			key := slices.Clone(keys[200])
			key[i] = tabledef.Value(`"😀') or 1 or ('"`)
			wanted = append(wanted, key)
		}
		failure, found := errors.New("stop"), 0
		if err = reader.Lookup(t.Context(), def, wanted, func(tabledef.Row) error { return failure }); !errors.Is(err, failure) {
			t.Errorf("got %v, want the error of yield", err)
		}
		must(t, reader.Lookup(t.Context(), def, wanted, func(tabledef.Row) error {
			found++
			return nil
		}))
		if found != 100 {
			t.Errorf("found %d of 100 rows", found)
		}
	})
}

func TestSnapshotProgress(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script("create table a(id int primary key); create table b(n int); insert into a values (1), (2); insert into b values (1)")
	r := d.replicate(resource.MySQLSource{})
	r.converge()
	got := r.feed.Status().Tables
	for i := range got {
		got[i].Total = 0 // an estimate
	}
	want := []source.TableProgress{{Table: d.name + ".a", Started: true, Done: true, Read: 2}, {Table: d.name + ".b", Started: true, Done: true, Read: 1}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
