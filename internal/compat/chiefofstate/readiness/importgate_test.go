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
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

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
func start(t *testing.T, dir string, j *fakeJournal) (*testcluster.Node, *ImportGate, fakeServer) {
	t.Helper()
	p := NewImportGate(GateOptions{MarkerTopic: markerTopic, EndMarker: ended, Journal: j.check, Logger: slog.New(slog.DiscardHandler)})
	d := fakeServer{make(chan struct{}), make(chan struct{})}
	held := p.Delay(d, func() {})
	n := testcluster.NewNode(t, testcluster.DefaultConfig(t), node.WithCheck(p.Check))
	n.Config.Data = dir
	n.AddServer("held", func(*node.Components) node.Server { return held })
	n.Start()
	return n, p, d
}

// awaitReason waits until the node is not ready for a reason that contains text.
func awaitReason(t *testing.T, n *testcluster.Node, text string) {
	t.Helper()
	n.Await("the node is not ready because of "+text, func() bool {
		ready, checks := n.Gateway().Ready()
		return !ready && strings.Contains(checks[len(checks)-1].Reason, text)
	})
}

func awaitOpen(t *testing.T, n *testcluster.Node, d fakeServer) {
	t.Helper()
	select {
	case <-d.opened:
	case <-time.After(testkit.Timeout):
		_, checks := n.Gateway().Ready()
		t.Fatalf("server did not open: %v", checks)
	}
}

func write(t *testing.T, n *testcluster.Node, topic, kind string) {
	t.Helper()
	conn := n.Connect()
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	_, err := gestav1.NewLogClient(conn).Append(ctx, &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: "k", Events: []*gestav1.Event{{Type: kind}}}}})
	if err != nil {
		t.Fatal(err)
	}
}

// TestServersWaitForImport takes a journal from unreachable to populated to imported. It must not be queried after the
// import.
func TestServersWaitForImport(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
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
		n.Crash()

		never := &fakeJournal{err: errors.New("it is gone")}
		n, _, d = start(t, dir, never)
		awaitOpen(t, n, d)
		if never.calls > 0 {
			t.Error("journal was queried although the node has events")
		}
	})
}

func TestEmptyJournalDoesNotBlock(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, p, d := start(t, filepath.Join(t.TempDir(), "data"), &fakeJournal{})
		awaitOpen(t, n, d)
		n.Await("the check passes", func() bool { return p.Check().OK })
	})
}

// TestShutdownWhileWaiting stops a node whose servers have not opened.
func TestShutdownWhileWaiting(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, _, d := start(t, filepath.Join(t.TempDir(), "data"), &fakeJournal{found: true})
		awaitReason(t, n, "gesta import-journal")
		n.Stop()
		select {
		case <-d.opened:
			t.Error("server opened during shutdown")
		default:
		}
	})
}

// skippingShard starts each read with an empty batch, as a replica does after it has skipped many offsets.
type skippingShard struct{ *gatewaytest.Shard }

func (s skippingShard) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	r, err := s.Shard.Read(ctx, spec)
	return &skippingReader{Reader: r}, err
}

type skippingReader struct {
	event.Reader
	started bool
}

func (r *skippingReader) Next(ctx context.Context) (event.Batch, error) {
	if r.started {
		return r.Reader.Next(ctx)
	}
	r.started = true
	return event.Batch{}, nil
}

func TestIncompleteImportIsFoundAfterEmptyBatch(t *testing.T) {
	topics := gatewaytest.NewTopics(markerTopic)
	log := gatewaytest.Log(topics, skippingShard{gatewaytest.NewShard()})
	g := gateway.New(gateway.Options{Log: log, Topics: topics})
	marker := gatewaytest.Commit(event.Expect{}, [2]string{markerTopic, "journal"})
	if _, _, err := g.Append(t.Context(), gateway.Caller{}, marker); err != nil {
		t.Fatal(err)
	}
	gate := &ImportGate{opts: GateOptions{MarkerTopic: markerTopic, EndMarker: ended}}
	if reason := gate.waitReason(t.Context(), g); !strings.Contains(reason, "incomplete") {
		t.Errorf("got the reason %q, want an incomplete import", reason)
	}
}
