package arch

import (
	"regexp"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// handlerLimits are the limits that a handler sets when it registers. They are not node settings.
var handlerLimits = []string{"queue", "entity_queue", "request_bytes"}

var namedLimit = regexp.MustCompile(`(?s)errs\.New\([^\n]*(?:\n[^\n]*)?\.?With\("limit", "(\w+)"\)|over\("(\w+)"`)

// TestNamedLimitsAreSettings checks that every limit named in an error is a setting, because the user will look for a
// setting of that name to raise. Otherwise the error must say that the limit is fixed.
func TestNamedLimitsAreSettings(t *testing.T) {
	known := slices.Clone(handlerLimits)
	for _, row := range limits.Table() {
		known = append(known, row.Name)
	}
	all, err := sources()
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, s := range all {
		if s.test() {
			continue
		}
		for _, m := range namedLimit.FindAllStringSubmatch(s.text, -1) {
			found++
			if name := m[1] + m[2]; !slices.Contains(known, name) && !regexp.MustCompile(`\bfixed\b`).MatchString(m[0]) {
				t.Errorf("%s names the limit %s, which is not a setting, and does not say that it is fixed", s.name, name)
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d errors that name a limit were found", found)
	}
}
