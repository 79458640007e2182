//go:build !linux

package chaos

import "testing"

func TestProcessAndNetworkFaults(t *testing.T) {
	t.Skip("SKIPPED: requires Linux namespaces")
}
