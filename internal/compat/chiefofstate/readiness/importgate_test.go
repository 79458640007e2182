package readiness

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
)

// testTimeout bounds operations that are expected to succeed, even on a loaded machine.
const testTimeout = time.Minute

const markerTopic, began, ended = "import", "Began", "Ended"

// fakeServer records when it is opened and closed.
type fakeServer struct{ opened, closed chan struct{} }

func (d fakeServer) Serve(l net.Listener) error { <-d.closed; return l.Close() }

func (d fakeServer) Open(*gateway.Gateway) { close(d.opened) }

func (d fakeServer) Close(context.Context) error { close(d.closed); return nil }

// fakeJournal is a fake journal check with a configurable result.
type fakeJournal struct {
	mu    sync.Mutex
	calls int
	found bool
	err   error
}

func (j *fakeJournal) check(context.Context) (bool, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.calls++
	return j.found, j.err
}

func (j *fakeJournal) set(found bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.found, j.err = found, err
}

// start runs a node in dir with one held server, and returns both.
func start(t *testing.T, dir string, j *fakeJournal) (*node.Node, *ImportGate, fakeServer) {
	t.Helper()
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP, c.DrainTimeout = dir, "127.0.0.1:0", "127.0.0.1:0", testTimeout
	p := NewImportGate(GateOptions{MarkerTopic: markerTopic, EndMarker: ended, Journal: j.check, Logger: slog.New(slog.DiscardHandler)})
	d := fakeServer{make(chan struct{}), make(chan struct{})}
	holds := p.Delay(d)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	n, err := node.Start(ctx, c, node.WithCheck(p.Check), node.WithServer(node.ExtraServer{Name: "held", Addr: "127.0.0.1:0", New: func(*node.Components) node.Server { return holds }}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, n) })
	return n, p, d
}

func stop(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
}

// awaitReason waits until the node is not ready for a reason that contains text.
func awaitReason(t *testing.T, n *node.Node, text string) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.After(testTimeout); ; {
		ready, checks := n.Gateway().Ready()
		last := checks[len(checks)-1]
		if !ready && strings.Contains(last.Reason, text) {
			return
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("want readiness reason %q, got %v", text, last)
		}
	}
}

func awaitOpen(t *testing.T, n *node.Node, d fakeServer) {
	t.Helper()
	select {
	case <-d.opened:
	case <-time.After(testTimeout):
		_, checks := n.Gateway().Ready()
		t.Fatalf("server did not open: %v", checks)
	}
}

func write(t *testing.T, n *node.Node, topic, kind string) {
	t.Helper()
	conn := n.Connect()
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	_, err := gestav1.NewLogClient(conn).Append(ctx, &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: "k", Events: []*gestav1.Event{{Type: kind}}}}})
	if err != nil {
		t.Fatal(err)
	}
}

// TestServersWaitForImport takes a journal from unreachable to populated to imported. It must not be queried after the
// import.
func TestServersWaitForImport(t *testing.T) {
	dir, j := filepath.Join(t.TempDir(), "data"), &fakeJournal{err: errors.New("connection refused")}
	n, _, d := start(t, dir, j)
	awaitReason(t, n, "connection refused")
	j.set(true, nil)
	awaitReason(t, n, "gesta import-journal")
	write(t, n, markerTopic, began)
	awaitReason(t, n, "import is incomplete")
	write(t, n, chiefofstate.Topic, "bank.Opened")
	write(t, n, markerTopic, ended)
	awaitOpen(t, n, d)
	stop(t, n)

	never := &fakeJournal{err: errors.New("it is gone")}
	n, _, d = start(t, dir, never)
	awaitOpen(t, n, d)
	if never.calls > 0 {
		t.Error("journal was queried although the node has events")
	}
}

func TestEmptyJournalDoesNotBlock(t *testing.T) {
	n, p, d := start(t, filepath.Join(t.TempDir(), "data"), &fakeJournal{})
	awaitOpen(t, n, d)
	for until := time.After(testTimeout); !p.Check().OK; {
		select {
		case <-until:
			t.Fatal("server is open, but the node is not ready")
		default:
		}
	}
}

// TestShutdownWhileWaiting stops a node whose servers have not opened.
func TestShutdownWhileWaiting(t *testing.T) {
	n, _, d := start(t, filepath.Join(t.TempDir(), "data"), &fakeJournal{found: true})
	awaitReason(t, n, "gesta import-journal")
	stop(t, n)
	select {
	case <-d.opened:
		t.Error("server opened during shutdown")
	default:
	}
}
