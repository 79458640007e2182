package verify

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

type omittingModel struct{ modelReader }

func (omittingModel) Omissions(*tabledef.Table) string { return "column total is not captured" }

func TestEqualTableReportsOmittedColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.nodes[1].opts.OpenSource = func(context.Context, *resource.Resource, *resource.Source) (tabledef.SourceReader, error) {
			return omittingModel{modelReader{c.model, sourceSide}}, nil
		}
		if r := c.finish(c.call(&request{Name: "copy"})); r.GetState() != Equal || r.GetTables()[0].GetReason() == "" {
			t.Errorf("got %v", r)
		}
	})
}
