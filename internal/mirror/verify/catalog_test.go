package verify

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// partialModel also selects two tables that it does not capture. The mirror reads the topic of only one.
type partialModel struct{ modelReader }

func (partialModel) Uncaptured() map[*tabledef.Table]string {
	return map[*tabledef.Table]string{
		{Source: "shop", Schema: "public", Name: "skipped", Topic: "shop.skipped"}: "not published",
		{Source: "shop", Schema: "public", Name: "unread", Topic: "unread"}:        "not published",
	}
}

func TestUncapturedTableIsUnverified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.nodes[1].opts.OpenSource = func(context.Context, *resource.Resource, *resource.Source) (tabledef.SourceReader, error) {
			return partialModel{modelReader{c.model, sourceSide}}, nil
		}
		r := c.finish(c.call(&request{Name: "copy"}))
		tables := r.GetTables()
		if r.GetState() != Unverified || len(tables) != 2 || tables[0].GetState() != Equal ||
			!strings.Contains(tables[1].GetReason(), "not published") {
			t.Errorf("got %v", r)
		}
		for name, want := range map[string]string{"items": Equal, "skipped": Unverified} {
			if r := c.finish(c.call(&request{Name: "copy", Tables: []string{name}})); r.GetState() != want {
				t.Errorf("%s: got %v, want %s", name, r, want)
			}
		}
	})
}

func TestRunWithoutTablesIsUnverified(t *testing.T) {
	if got := verdict(nil); got != Unverified {
		t.Errorf("got %s", got)
	}
}
