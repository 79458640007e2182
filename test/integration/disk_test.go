package integration

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// A node that starts on a full disk reports why it is waiting. It can be stopped, and it continues once space is freed.
func TestStartOnFullDisk(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		first := testcluster.StartNode(t)
		first.Stop()
		var disk fakeDisk
		disk.free.Store(1)
		begin := func(ctx context.Context) <-chan error {
			n := testcluster.NewNode(t, first.Config)
			n.WrapFS = disk.wrap
			result := startInBackground(ctx, n)
			awaitLog(t, n, "level=ERROR")
			_, logged, _ := strings.Cut(n.Log(), "level=ERROR")
			message, _, _ := strings.Cut(logged, "\n")
			expectContains(t, message, "is full", n.Config.Data)
			status, body := get(t, n, "/ready")
			if status != http.StatusServiceUnavailable || !strings.Contains(body, "is full") {
				t.Errorf("/ready: %d %s", status, body)
			}
			return result
		}

		ctx, stop := context.WithCancel(testcluster.Context(t))
		result := begin(ctx)
		stop()
		if err := <-result; err == nil {
			t.Error("the node started on a full disk")
		}

		result = begin(testcluster.Context(t))
		disk.free.Store(1 << 40)
		noError(t, <-result)
	})
}
