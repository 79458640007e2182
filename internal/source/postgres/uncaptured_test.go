package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func TestReaderListsUncapturedTables(t *testing.T) {
	c := newDatabaseCopy(t, `create table items(id int primary key); create table unpublished(id int primary key);
		create publication p for table items`)
	reader := c.reader()
	tables, err := reader.Tables(t.Context())
	must(t, err)
	uncaptured := reader.(interface {
		Uncaptured() map[*tabledef.Table]string
	}).Uncaptured()
	if len(tables) != 1 || len(uncaptured) != 1 {
		t.Fatalf("got the tables %v and the uncaptured tables %v, want one of each", tables, uncaptured)
	}
	for table, reason := range uncaptured {
		if table.Source != "shop" || table.Name != "unpublished" || table.Topic != "unpublished" || reason == "" {
			t.Errorf("got %+v with the reason %q", table, reason)
		}
	}
}
