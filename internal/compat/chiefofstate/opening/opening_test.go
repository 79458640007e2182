package opening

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

// patience is for what succeeds, on however busy a machine.
const patience = time.Minute

const marks, began, ended = "import", "Began", "Ended"

// door notes whether it is open.
type door struct{ opened, closed chan struct{} }

func (d door) Serve(l net.Listener) error { <-d.closed; return l.Close() }

func (d door) Open(*gateway.Gateway) { close(d.opened) }

func (d door) Close(context.Context) error { close(d.closed); return nil }

// journal answers as it is set to.
type journal struct {
	mu    sync.Mutex
	asked int
	found bool
	err   error
}

func (j *journal) look(context.Context) (bool, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.asked++
	return j.found, j.err
}

func (j *journal) set(found bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.found, j.err = found, err
}

// start runs a node in a folder with a door that is held, which it returns.
func start(t *testing.T, folder string, j *journal) (*node.Node, *Opening, door) {
	t.Helper()
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP, c.DrainTimeout = folder, "127.0.0.1:0", "127.0.0.1:0", patience
	p := New(Options{Marks: marks, Ended: ended, Journal: j.look, Logger: slog.New(slog.DiscardHandler)})
	d := door{make(chan struct{}), make(chan struct{})}
	holds := p.Hold(d)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	n, err := node.Start(ctx, c, node.WithCheck(p.Check), node.WithServer(node.ExtraServer{Name: "held", Addr: "127.0.0.1:0", New: func(*node.Parts) node.Server { return holds }}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, n) })
	return n, p, d
}

func stop(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
}

// waits waits until the node is not ready for a reason with a text.
func waits(t *testing.T, n *node.Node, text string) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for patient := time.After(patience); ; {
		ready, checks := n.Gate().Ready()
		last := checks[len(checks)-1]
		if !ready && strings.Contains(last.Reason, text) {
			return
		}
		select {
		case <-tick.C:
		case <-patient:
			t.Fatalf("the node does not say %q, but %v", text, last)
		}
	}
}

func opens(t *testing.T, n *node.Node, d door) {
	t.Helper()
	select {
	case <-d.opened:
	case <-time.After(patience):
		_, checks := n.Gate().Ready()
		t.Fatalf("the door does not open: %v", checks)
	}
}

func write(t *testing.T, n *node.Node, topic, kind string) {
	t.Helper()
	conn := n.Connect()
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	_, err := gestav1.NewLogClient(conn).Append(ctx, &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: "k", Events: []*gestav1.Event{{Type: kind}}}}})
	if err != nil {
		t.Fatal(err)
	}
}

// TestDoorsWaitForTheJournal has a journal that is not there, then has events, and is imported. Afterwards nobody asks it.
func TestDoorsWaitForTheJournal(t *testing.T) {
	folder, j := filepath.Join(t.TempDir(), "data"), &journal{err: errors.New("nobody answers")}
	n, _, d := start(t, folder, j)
	waits(t, n, "nobody answers")
	j.set(true, nil)
	waits(t, n, "gesta import-journal")
	write(t, n, marks, began)
	waits(t, n, "import is incomplete")
	write(t, n, chiefofstate.Topic, "bank.Opened")
	write(t, n, marks, ended)
	opens(t, n, d)
	stop(t, n)

	never := &journal{err: errors.New("it is gone")}
	n, _, d = start(t, folder, never)
	opens(t, n, d)
	if never.asked > 0 {
		t.Error("a folder with events asked for the journal")
	}
}

func TestAnEmptyJournalKeepsNoDoorClosed(t *testing.T) {
	n, p, d := start(t, filepath.Join(t.TempDir(), "data"), &journal{})
	opens(t, n, d)
	for until := time.After(patience); !p.Check().OK; {
		select {
		case <-until:
			t.Fatal("the door is open, and the node not ready")
		default:
		}
	}
}

// TestClosedDoorsDoNotHoldUpAStop stops a node that waits.
func TestClosedDoorsDoNotHoldUpAStop(t *testing.T) {
	n, _, d := start(t, filepath.Join(t.TempDir(), "data"), &journal{found: true})
	waits(t, n, "gesta import-journal")
	stop(t, n)
	select {
	case <-d.opened:
		t.Error("the door opened as the node stopped")
	default:
	}
}
