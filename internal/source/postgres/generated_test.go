package postgres

import (
	"strings"
	"testing"
)

func TestGeneratedColumnsAndUnloggedTablesAreReported(t *testing.T) {
	c := newDatabaseCopy(t, oneItem+`create table sums(id int primary key, twice int generated always as (id * 2) stored);
		create unlogged table scratch(id int primary key)`)
	notes, err := c.connector.Check(t.Context())
	must(t, err)
	for _, name := range []string{"public.sums", "twice", "public.scratch"} {
		if !strings.Contains(strings.Join(notes, "\n"), name) {
			t.Errorf("the check does not report %s: %q", name, notes)
		}
	}
	reader := c.reader().(*tableReader)
	tables, err := reader.Tables(t.Context())
	must(t, err)
	if len(tables) != 2 || len(reader.Uncaptured()) != 1 {
		t.Errorf("got the tables %v and the uncaptured tables %v", tables, reader.Uncaptured())
	}
	for _, def := range tables {
		if note := reader.Omissions(def); strings.Contains(note, "twice") != (def.Name == "sums") {
			t.Errorf("%s has the note %q", def.Name, note)
		}
	}
}
