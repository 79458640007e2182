package source

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// The mirrors of earlier releases follow a rename without a snapshot, but not a default.
func TestOnlyDefaultsNeedFeatureLevel(t *testing.T) {
	for _, reached := range []bool{false, true} {
		m := &Sources{opts: Options{
			Resources:     func(string) ([]resource.Resource, uint64, <-chan struct{}) { return nil, 0, nil },
			InitialValues: func() bool { return reached },
		}}
		if renamed, filled := m.definitionsSuffice("t", false), m.definitionsSuffice("t", true); !renamed || filled != reached {
			t.Errorf("level reached: %t; got %t for a rename and %t for a default", reached, renamed, filled)
		}
	}
}
