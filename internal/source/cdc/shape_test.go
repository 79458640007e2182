package cdc

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// A TRUNCATE in MySQL's binlog only names its table, which must keep its columns.
func TestTruncateByNameKeepsDefinition(t *testing.T) {
	f, rel := newTestFeed(t), relation("a", "x", "y")
	rel.Columns[0].Key = false
	f.put(source.Batch{Events: f.insert(nil, rel)})
	f.put(source.Batch{Events: f.events.Append(nil, &Change{Op: Truncate, Relation: relation("a")}, zeroPosition{})})
	if all := f.written(); len(all) != 1 {
		t.Errorf("got %d definitions, of which the last is %+v; want 1", len(all), all[len(all)-1])
	}
}

func TestTruncateOfKeylessTableKeepsEntities(t *testing.T) {
	f, rel := newTestFeed(t), relation("a", "x")
	rel.Columns[0].Key = false
	f.spec.Committed = []resource.CommittedRows{{Topic: "a", Tables: []string{"a"}, Key: []string{"x"}}}
	if e := f.events.Append(nil, &Change{Op: Truncate, Relation: rel}, zeroPosition{}); e[0].Metadata[resource.MetadataRowsKept] == "" {
		t.Errorf("the event is not marked: %+v", e[0])
	}
}

// PostgreSQL allows a table without columns.
func TestTableWithoutColumnsIsDefined(t *testing.T) {
	rel := relation("a")
	if rel.ID = 1; newTestFeed(t).events.Shape(rel) == nil {
		t.Error("the table has no shape")
	}
}
