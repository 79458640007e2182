package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// TestEntitySinkEnablesReceipts checks that a subscription to entities raises the feature level if all members support
// receipts, and is accepted without them otherwise.
func TestEntitySinkEnablesReceipts(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	const toEntity = `{"topic":"orders","to":{"entity":{"kind":"invoice","key":"key","command":"Open"}}}`
	for _, c := range []struct {
		name, spec      string
		supported, want uint32
	}{
		{"old-member", toEntity, FeatureRemovals, FeatureResources},
		{"old-member", toEntity, MaxFeatureLevel, FeatureResources}, // unchanged
		{"group", `{"topic":"orders"}`, MaxFeatureLevel, FeatureResources},
		{"upgraded", toEntity, MaxFeatureLevel, FeatureReceipts},
	} {
		if err := m.PutMember(t.Context(), Member{Node: "n1", Replica: 1, Feature: c.supported}); err != nil {
			t.Fatal(err)
		}
		if applyResources(t, m, subscription(c.name, c.spec)); m.FeatureLevel() != c.want {
			t.Errorf("%s: the level is %d, want %d", c.name, m.FeatureLevel(), c.want)
		}
	}
}
