package testkit

import (
	"os"
	"testing"
)

// IsPacked reports whether the fixtures compress every sealed segment, as in make test-packed, which sets TEST_PACKED.
func IsPacked() bool { return os.Getenv("TEST_PACKED") != "" }

// PlainSegments skips the test if the fixtures compress segments.
func PlainSegments(t testing.TB, reason string) {
	t.Helper()
	if IsPacked() {
		t.Skip("needs uncompressed segments: " + reason)
	}
}
