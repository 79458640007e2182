package postgres

import (
	"math"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

func TestNewKeyAfterRefusedChange(t *testing.T) {
	c := newDatabaseCopy(t, "create table notes(n int); alter table notes replica identity full; insert into notes values (1), (2)")
	c.close()
	c.log.take([]source.Event{{Topic: "notes", Type: tabledef.ChangeRefused}})
	c.exec("alter table notes add primary key (n)")
	c.expectEqual("notes")
}

// A snapshot deletes the streams of a key that the table had only between two checks of the catalog.
func TestShortLivedKey(t *testing.T) {
	const rekey = "alter table items drop constraint items_pkey, add primary key "
	for _, last := range []string{"id", "n"} {
		t.Run(last, func(t *testing.T) {
			c := newDatabaseCopy(t, "create table items(id int primary key, n int not null); insert into items values (1, 1)")
			c.close()
			c.exec(rekey + "(id, n) | insert into items values (2, 2) | " + rekey + "(" + last + ")")
			c.expectEqual("items")
			for found, err := range c.log.Streams(t.Context(), "items", "2/2", math.MaxUint64) {
				if err != nil || found.Type != tabledef.RowDeleted {
					t.Errorf("got the stream %+v and the error %v, want a deletion", found, err)
				}
			}
		})
	}
}
