package postgres

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// After a key change, a TOAST value is read by name from the table, which a migration has changed since.
func TestFetchedValueMatchesDefinition(t *testing.T) {
	c := newDatabaseCopy(t, `create table items(id int primary key, a varchar(5000) not null, b int);
		alter table items alter a set storage external; insert into items values (1, repeat('x', 5000), 7)`)
	for _, migration := range []string{
		"alter table items alter a drop not null; update items set a = null",
		"alter table items alter a type varchar(5001); update items set a = repeat('z', 5001)",
		"alter table items rename a to swapped; alter table items rename b to a; alter table items rename swapped to b",
	} {
		c.exec(`update items set a = repeat('y', 5000); alter table items alter a type varchar(5000), alter a set not null;
			alter table items alter a set storage external; update items set a = repeat('x', 5000)`)
		c.sync()
		c.close()
		c.exec("update items set id = id + 1 |" + migration)
		must(t, c.open())
		must(t, c.drainInto(func(b source.Batch) {
			c.take(b)
			for _, e := range b.Events {
				var data struct{ After map[string]any }
				must(t, json.Unmarshal(e.Data, &data))
				value, sent := data.After["a"]
				if !sent {
					continue
				}
				column := e.Table.Columns[e.Table.Index("a")]
				text, _ := value.(string)
				if value == nil && column.NotNull || value != nil && column.Type.Kind == tabledef.Text && len(text) != column.Type.Length {
					t.Errorf("before %q: column %+v has the value %.20q of length %d", migration, column, text, len(text))
				}
			}
		}))
		c.expectEqual("items")
	}
}
