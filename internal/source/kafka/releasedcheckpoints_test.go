package kafka

import (
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestCheckpointsOfReleases(t *testing.T) {
	const recorded = "../../../test/compat/testdata/*/checkpoints/kafka.json"
	testkit.CheckGoldenJSON(t, recorded, func(text []byte) (any, error) { return parseCheckpoint(text) })
}
