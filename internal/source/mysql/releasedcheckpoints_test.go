package mysql

import (
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestCheckpointsOfReleases(t *testing.T) {
	const recorded = "../../../test/compat/testdata/*/checkpoints/m*.json" // mysql and mariadb
	testkit.CheckGoldenJSON(t, recorded, func(text []byte) (any, error) { return parseCheckpoint(text) })
}
