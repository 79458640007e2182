package testkit

import (
	"os"
	"testing"
)

// IsLong reports whether the long tier (make test-long) is running, which sets TEST_LONG.
func IsLong() bool { return os.Getenv("TEST_LONG") != "" && !testing.Short() }

// Long skips the test outside the long tier. Use it for more faults, seeds or data on paths that other tests cover in CI.
func Long(t testing.TB, reason string) {
	t.Helper()
	if !IsLong() {
		t.Skip("in the long tier (set TEST_LONG=1): " + reason)
	}
}
