package view

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// indexBuild fills an index in a hidden table, while the view's table serves and advances.
//
// After every commit, each entry belongs to a current row, and each row that has changed since the start has its entry.
// The indexer adds the other rows, from their current values, so neither their order nor a repetition affects the result.
type indexBuild struct {
	t      *table
	index  tableIndex
	hidden *hiddenTable

	// The indexer has yet to add the rows after the rowid done, up to last.
	done, last int64
	complete   atomic.Bool
	failure    atomic.Pointer[error]
}

// start creates the hidden table, and the triggers that list the sort keys of changed rows. They are temporary, so
// neither a later run nor an earlier release sees them.
func (b *indexBuild) start(f *file, d *definition) (err error) {
	h, source, key := b.hidden, b.index.source(d), b.index.sortKey()
	if err := b.index.createHidden(f, h); err != nil {
		return err
	}
	var columns []string
	for i := range len(key) - 1 {
		columns = append(columns, fmt.Sprint("c", i))
	}
	trigger := func(when, operation, row string) string {
		return fmt.Sprintf(`; create temp trigger %s %s %s on main.%[4]s begin
			insert into %[5]s select %[6]s from %[4]s as "@row" where rowid = %[7]s.rowid; end`,
			h.internal(" "+operation), when, operation, source, h.internal(" unindexed"), strings.Join(key, ", "), row)
	}
	err = f.conn.Exec("create table " + h.internal(" unindexed") + " (" + strings.Join(append(columns, "id"), ", ") + ")" +
		trigger("after", "insert", "new") + trigger("before", "update", "old") + trigger("before", "delete", "old"))
	if err != nil {
		return err
	}
	b.last, err = f.integer("select max(rowid) from " + source)
	if err != nil {
		return err
	}
	return h.register(f)
}
