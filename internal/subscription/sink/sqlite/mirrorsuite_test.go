package sqlite

import (
	"testing"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

func TestMirrorConformance(t *testing.T) {
	mirrortest.Run(t, func(t *testing.T) *mirrortest.Database {
		x := newTarget(t, "drop table gesta_tables")
		return mirrortest.NewDatabase(t, x.file.DB, func(resource.Table) mirror.Dialect[*session] {
			f, err := x.files.acquire(fileName)
			x.must(err)
			return mirrorDialect{&dialect{files: x.files, file: f, plan: &sqlsink.Plan{}}}
		})
	})
}
