package arch

import (
	"regexp"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/limits"
)

// elsewhere are limits that are set where a handler says what it serves.
var elsewhere = []string{"queue", "entity_queue", "request_bytes"}

var namedLimit = regexp.MustCompile(`(?s)errs\.New\([^\n]*(?:\n[^\n]*)?\.?With\("limit", "(\w+)"\)|over\("(\w+)"`)

// TestNamedLimitsAreSettings: who is refused for a limit is told to raise it, and looks for a setting of that name. One
// that has none is said to be fixed.
func TestNamedLimitsAreSettings(t *testing.T) {
	known := slices.Clone(elsewhere)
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
				t.Errorf("%s names the limit %s, which is no setting, and does not say that it is fixed", s.name, name)
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d errors that name a limit were found", found)
	}
}
