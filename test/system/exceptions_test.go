package system

import (
	"strings"
	"testing"
)

// exceptions lists the known faults of the product. All scenarios ignore their checks.
var exceptions = []struct{ fault, check, scenario string }{}

func exceptedChecks() string {
	var checks []string
	for _, e := range exceptions {
		checks = append(checks, e.check)
	}
	return strings.Join(checks, ",")
}

// TestExceptions fails once a known fault has been fixed, so that its check is enabled.
func TestExceptions(t *testing.T) {
	for _, e := range exceptions {
		got := runProcess(t, mustParse(t, e.scenario), "")
		if got.check != e.check {
			t.Errorf("want a violation of %q; remove the exception if this is fixed: %s\n%s", e.check, e.fault, got.output)
		}
	}
}
