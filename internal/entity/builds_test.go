package entity

import (
	"slices"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// While several builds are attached, Serving.ReadableVersions lists only the state versions that all of them read.
func TestCommonStateVersions(t *testing.T) {
	reads := func(name string, version uint32, older ...uint32) *gestav1.EntityKind {
		return &gestav1.EntityKind{State: &gestav1.StateType{Name: name, Version: version, Reads: older}}
	}
	s := newHarness(t, reads("order", 3))
	for _, c := range []struct {
		kind *gestav1.EntityKind
		want []uint32
	}{{reads("order", 4, 3), []uint32{3}}, {reads("other", 1), []uint32{}}} {
		a := s.attach(c.kind)
		if got := s.core.Stats().Serving[0].ReadableVersions; got == nil || !slices.Equal(got, c.want) {
			t.Errorf("with version 3 and %v attached: all read %v, want %v", c.kind, got, c.want)
		}
		s.core.Detach(a, "")
	}
}
