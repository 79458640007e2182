package mysql

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

func TestMirrorRejectsTextThatWouldChange(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec("create table codes (code int)")
		r := x.existing("codes", "code")
		r.Engine, r.Columns[0].Source = tabledef.Postgres, &tabledef.Type{Kind: tabledef.Text, Native: "text"}
		var invalid *mirror.ValueError
		if err := x.insert(r, `"7"`, `"007"`); !errors.As(err, &invalid) || invalid.Row != 1 {
			t.Errorf("got %v, want an error for the second row", err)
		}
	})
}
