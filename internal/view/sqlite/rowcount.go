package sqlite

import (
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// rowCount is the state of CountRows.
type rowCount struct {
	table string
	added int64
}

// CountRows calls write, and returns the number of rows that it has inserted into a table minus those that it has
// deleted. write must not use DELETE without WHERE.
func (c *Conn) CountRows(table string, write func() error) (added int64, err error) {
	c.counting = rowCount{table: table}
	lib.Xsqlite3_preupdate_hook(c.tls, c.db, callback(onRowChange), 0)
	defer lib.Xsqlite3_preupdate_hook(c.tls, c.db, 0, 0)
	err = write()
	return c.counting.added, err
}

func onRowChange(tls *libc.TLS, _, _ uintptr, operation int32, _, table uintptr, _, _ int64) {
	count := &connOf(tls).counting
	if borrow(slice[byte](table, int32(libc.Xstrlen(tls, table)))) != count.table {
		return
	}
	switch operation {
	case lib.SQLITE_INSERT:
		count.added++
	case lib.SQLITE_DELETE:
		count.added--
	}
}
