package mysql

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/mirror"
	"github.com/gesta-db/gesta/internal/subscription/sink/mirror/mirrortest"
)

func (d *database) mirrorSuite(t *testing.T) *mirrortest.Database {
	return mirrortest.NewDatabase(t, d.DB, func(resource.Table) mirror.Dialect[*session] { return d.mirrorDialect(d.url) })
}

func TestMirrorConformance(t *testing.T) {
	for _, p := range products {
		t.Run(p.kind, func(t *testing.T) {
			mirrortest.Run(t, func(t *testing.T) *mirrortest.Database { return p.fresh(t).mirrorSuite(t) })
		})
	}
}
