//go:build !linux

package chaos

import "testing"

func TestHostile(t *testing.T) {
	t.Skip("SKIPPED: nodes get namespaces of their own, which only Linux has")
}
