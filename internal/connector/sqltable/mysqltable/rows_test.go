package mysqltable

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

func TestInsertSplitsAtTheLimit(t *testing.T) {
	const head, tail = "insert into t (a) values (", ") on duplicate key update a = values(a)"
	values := []string{"1", "22", "33333333333333333333", "4", "555", "6"}
	columns := []*sqltable.Column{{Quoted: "a"}}
	r := &Rows{Table: &sqltable.Table{Quoted: "t"}, Columns: columns, Len: len(values)}
	r.Literal = func(dst []byte, row, _ int) ([]byte, error) { return append(dst, values[row]...), nil }
	statement := func(start, end int) string { return head + strings.Join(values[start:end], "),(") + tail }
	for limit := range 2 * len(statement(0, r.Len)) {
		next := 0
		err := r.Insert(Overwrite(columns, nil), limit, func(i Insertion) error {
			tooLong := i.End-i.Start > 1 && len(i.SQL) > limit
			tooShort := i.End < r.Len && len(statement(i.Start, i.End+1)) < limit
			if i.Start != next || i.SQL != statement(i.Start, i.End) || tooLong || tooShort {
				t.Errorf("limit %d, row %d: got %+v", limit, next, i)
			}
			next = i.End
			return nil
		})
		if err != nil || next != r.Len {
			t.Errorf("limit %d: inserted %d rows, %v", limit, next, err)
		}
	}
}
