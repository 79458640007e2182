package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

func TestNewKeyAfterRefusedChange(t *testing.T) {
	c := newDatabaseCopy(t, "create table notes(n int); alter table notes replica identity full; insert into notes values (1), (2)")
	c.close()
	c.log.take([]source.Event{{Topic: "notes", Type: cdc.TypeRefused}})
	c.exec("alter table notes add primary key (n)")
	c.expectEqual("notes")
}
