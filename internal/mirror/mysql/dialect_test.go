package mysql

import (
	"testing"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

func (d *database) mirrorSuite(t *testing.T) *mirrortest.Database {
	return mirrortest.NewDatabase(t, d.DB, func(resource.Table) mirror.Dialect[*sink.Session] { return d.mirrorDialect(d.url) })
}

func TestMirrorConformance(t *testing.T) {
	for _, p := range products {
		t.Run(p.kind, func(t *testing.T) {
			mirrortest.Run(t, func(t *testing.T) *mirrortest.Database { return p.fresh(t).mirrorSuite(t) })
		})
	}
}
