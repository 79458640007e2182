package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

func mirrorDatabaseAt(t *testing.T, url string) *mirrortest.Database {
	pools := new(sink.Pools)
	return mirrortest.NewDatabase(t, connect(t, url).DB, func(settings resource.Table) mirror.Dialect[*sink.Session] {
		d, err := pools.OpenDialect(definition(settings), url)
		if err != nil {
			t.Fatal(err)
		}
		return &dialect{Dialect: d}
	})
}

func mirrorDatabase(t *testing.T) *mirrortest.Database { return mirrorDatabaseAt(t, fresh(t).url) }

func TestMirrorConformance(t *testing.T) {
	db := fresh(t)
	mirrortest.Run(t, func(t *testing.T) *mirrortest.Database {
		db.exec("drop schema if exists public, sales cascade; create schema public") // faster than a new database
		return mirrorDatabaseAt(t, db.url)
	})
}
