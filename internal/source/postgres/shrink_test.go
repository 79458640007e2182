package postgres

import "testing"

func TestOversizedChangeOmitsOldValues(t *testing.T) {
	for _, c := range []struct {
		change Change
		want   string
	}{
		{Change{Op: opUpdate, Old: cells("7", "a", "1"), New: cells("7", `<"after">`, "2.50")},
			`{"key":{"id":7},"before":{"id":7},"after":{"id":7,"notes":"<\"after\">","total":2.50}}`},
		{Change{Op: opUpdate, Old: cells("7", "~", "1"), New: cells("7", "~", "2")},
			`{"key":{"id":7},"before":{"id":7},"after":{"id":7,"total":2},"unchanged":["notes"]}`},
		{Change{Op: opDelete, Old: cells("7", "a", "1")}, `{"key":{"id":7},"before":{"id":7}}`},
		{Change{Op: opInsert, New: cells("7", "a", "1")}, ""},
	} {
		c.change.Relation = orders()
		e := newRowEvents(sourceOf("shop", "public.Orders")).Append(nil, &c.change, testPosition)[0]
		if got := string(e.Shrink(e.Data)); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
