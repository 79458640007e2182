package cdcoracle

import (
	"slices"
	"strings"
	"testing"
)

// knownFaults lists the open faults. The generator leaves out their features unless -known-faults is set. Remove an
// entry when its fault is fixed.
var knownFaults = []struct {
	engines, features string // separated by spaces
	symptom           string
}{}

// excludedFeatures returns the features that the generator must leave out for an engine, and logs the known faults.
func excludedFeatures(t *testing.T, engine string) (features []string) {
	for _, f := range knownFaults {
		if !*withFaults && slices.Contains(strings.Fields(f.engines), engine) {
			t.Logf("known fault, not tested without -known-faults (%s): %s", f.features, f.symptom)
			features = append(features, strings.Fields(f.features)...)
		}
	}
	all := slices.Concat(postgresDialect.features(), mysqlDialect.features())
	for _, name := range append(strings.FieldsFunc(*without, func(r rune) bool { return r == ',' }), features...) {
		if !slices.Contains(all, name) {
			t.Fatalf("unknown feature %q; the features are %s", name, slices.Compact(slices.Sorted(slices.Values(all))))
		}
	}
	return append(features, strings.Split(*without, ",")...)
}
