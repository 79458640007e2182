package mirrortest

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// LengthenAfter mirrors the table t with the varchar(20) columns a to e, and runs an operator's statement in the
// target. The source then lengthens the columns to varchar(40).
func (d *Database) LengthenAfter(statement string) {
	varchar := func(n int) tabledef.Type {
		return tabledef.Type{Kind: tabledef.Text, Native: fmt.Sprintf("character varying(%d)", n), Length: n}
	}
	w, t := d.Mirror(defaults), Define("t", 1, Column("id", Integer), Column("a", varchar(20)), Column("b", varchar(20)),
		Column("c", varchar(20)), Column("d", varchar(20)), Column("e", varchar(20)))
	w.Write(Defined(t))
	d.Exec(statement)
	d.Exec("insert into t (id, b) values (1, repeat('x', 100))") // b cannot be converted to the source's type
	w.Write(Defined(Next(t, func(t *tabledef.Table) {
		for i := range t.Columns[1:] {
			t.Columns[i+1].Type = varchar(40)
		}
	})))
}
