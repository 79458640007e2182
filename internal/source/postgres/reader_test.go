package postgres

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func TestReader(t *testing.T) {
	requirePublicationOptions(t)
	c := newDatabaseCopy(t, `create type pair as (a int, b text);
		create table items(at timestamptz, p pair, list text[], n int, doc jsonb, hidden text, primary key (n, at, p, list));
		insert into items select '2026-01-31 12:00:00.5+00', (1, 'a "b"')::pair, '{{"a\\ \"",NULL}}', n, case when n = 1 then 'null'::jsonb end, 'secret'
		from generate_series(1, 3) n;
		create publication p for table items(at, p, list, n, doc) where (n < 3)`)
	reader := c.reader()
	tables, err := reader.Tables(t.Context())
	must(t, err)
	var rows []string
	var keys [][]tabledef.Value
	collect := func(row tabledef.Row) error {
		rows = append(rows, fmt.Sprintf("%s", row[3:]))
		keys = append(keys, []tabledef.Value{slices.Clone(row[3]), slices.Clone(row[0]), slices.Clone(row[1]), slices.Clone(row[2])})
		return nil
	}
	stop := errors.New("stop")
	if err = reader.Scan(t.Context(), tables[0], func(tabledef.Row) error { return stop }); !errors.Is(err, stop) {
		t.Fatalf("got %v, want the error of yield", err)
	}
	must(t, reader.Scan(t.Context(), tables[0], collect))
	for _, n := range []string{"3", `"no number"`} { // a filtered row, and a key of a copy that does not fit the type
		keys = append(keys, append([]tabledef.Value{tabledef.Value(n)}, keys[0][1:]...))
	}
	must(t, reader.Lookup(t.Context(), tables[0], keys[1:], collect))
	if want := []string{"[1 null]", "[2 ]", "[2 ]"}; !slices.Equal(rows, want) {
		t.Fatalf("got %q, want %q", rows, want)
	}
}
