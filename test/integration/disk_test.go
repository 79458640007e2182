package integration

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// firstError is a slog.Handler that sends the first error message to a channel.
type firstError struct {
	slog.Handler
	message chan string
}

func (firstError) Enabled(context.Context, slog.Level) bool { return true }

func (f firstError) Handle(_ context.Context, r slog.Record) error {
	if r.Level >= slog.LevelError {
		select {
		case f.message <- r.Message:
		default:
		}
	}
	return nil
}

// A node that starts on a full disk reports why it is waiting. It can be stopped, and it continues once space is freed.
func TestStartOnFullDisk(t *testing.T) {
	c := testConfig(t, t.TempDir())
	closeNode(t, start(t, c))
	c.HTTP = testkit.FreeAddr(t)
	disk := &fakeDisk{FS: vfs.OS()}
	disk.free.Store(1)
	begin := func(ctx context.Context) (started chan *node.Node, failed chan error, logged chan string) {
		started, failed, logged = make(chan *node.Node, 1), make(chan error, 1), make(chan string, 1)
		go func() {
			n, err := node.Start(ctx, c, node.WithFS(disk), node.WithLogger(slog.New(firstError{slog.DiscardHandler, logged})))
			if err != nil {
				failed <- err
				return
			}
			started <- n
		}()
		return started, failed, logged
	}

	ctx, stop := context.WithCancel(testContext(t))
	_, failed, logged := begin(ctx)
	if message := <-logged; !strings.Contains(message, "full") || !strings.Contains(message, c.Data) {
		t.Fatalf("logged %q", message)
	}
	resp, err := http.Get("http://" + c.HTTP + "/ready")
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), "is full") {
		t.Fatalf("/ready answers %d, %s", resp.StatusCode, body)
	}
	stop()
	if err := <-failed; err == nil {
		t.Fatal("it started")
	}

	started, failed, logged := begin(testContext(t))
	<-logged
	disk.free.Store(1 << 40)
	select {
	case n := <-started:
		closeNode(t, n)
	case err := <-failed:
		t.Fatal(err)
	}
}
