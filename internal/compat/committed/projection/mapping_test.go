package projection

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// The statements run against databases in test/committed.
const sample = `syncable = {type = "projection"}
[projection]
db = "db"
table = "parents"
primaryKey = "id"
columns = [{name = "id", type = "INT"}, {name = "label", type = "TEXT"}, {name = "kids", type = "TEXT"}]
source = [
  {topic = "a", rules = [{when = [{path = "$.TEXT", equals = "TEXT"}], set = [{column = "label", value = "TEXT"}]}]},
  {topic = "b", onDelete = "ignore", aggregate = {column = "kids", elementKey = "$.TEXT", element = [{field = "TEXT", from = "$.TEXT"}]}},
  {topic = "c", lookup = {name = "names", field = [{field = "TEXT", from = "$.TEXT"}]}},
]`

func TestErasureAndUserText(t *testing.T) {
	d, err := document.Parse(document.KindSyncable, []byte(sample), false)
	if err != nil {
		t.Fatal(err)
	}
	for _, dialect := range []document.Dialect{document.Postgres, document.MySQL} {
		statements := Mapping(dialect, d.Table, nil).Statements
		for _, table := range d.Table.Names() {
			deletes := func(s resource.Statement) bool { return strings.HasPrefix(s.SQL, "delete from "+dialect.Quote(table)) }
			if !slices.ContainsFunc(statements[event.Tombstone], deletes) {
				t.Errorf("%s: an erasure does not reach %s", dialect, table)
			}
			if slices.ContainsFunc(statements[resource.TypeDelete], deletes) == (table == "parents__kids") {
				t.Errorf("%s: onDelete is not applied to %s", dialect, table)
			}
		}
		for _, s := range statements[resource.TypeUpsert] {
			if strings.Contains(s.SQL, "TEXT") {
				t.Errorf("%s: a literal, path or field name is part of %s", dialect, s.SQL)
			}
		}
	}
}
