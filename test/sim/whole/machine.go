package whole

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	indexfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/sim/simnet"
)

const (
	dataDir      = "/data"
	peerPort     = ":7090"
	drainTimeout = 5 * time.Second
	segmentBytes = 32 * limits.KiB
)

// machine hosts a node. Its disk and clock outlive the node's process.
type machine struct {
	w     *simulation
	name  string
	disk  *crashfs.FS
	index *indexfs.MemFS // the index's files
	clock skewedClock
	joins bool // it joins the cluster rather than bootstrapping it

	mu   sync.Mutex
	proc *process // nil while no process runs

	removed atomic.Bool // permanently removed from the cluster
}

// skewedClock is a clock with an adjustable offset.
type skewedClock struct{ offset atomic.Int64 }

// Now returns the machine's time.
func (o *skewedClock) Now() time.Time { return time.Now().Add(time.Duration(o.offset.Load())) }

// process is one run of a node on a machine, from start to exit.
type process struct {
	m       *machine
	net     *simnet.Socket
	since   time.Time
	node    atomic.Pointer[node.Node] // set once the node has started
	started chan struct{}             // closed when startup has succeeded or failed
	dead    atomic.Bool               // killed; its errors are no longer meaningful
	closing atomic.Bool
	closed  chan struct{} // closed when the process has exited
	context context.Context
	cancel  context.CancelFunc // cancels startup and speeds up shutdown
}

func (w *simulation) newMachine(name string, joins bool) *machine {
	m := &machine{w: w, name: name, disk: crashfs.New(w.rng.Uint64()), index: indexfs.NewCrashableMem(), joins: joins}
	m.clock.offset.Store(int64(w.skew()))
	w.machinesMu.Lock()
	defer w.machinesMu.Unlock()
	w.machines = append(w.machines, m)
	return m
}

func (w *simulation) skew() time.Duration {
	return time.Duration(w.rng.IntN(400)-200) * time.Millisecond
}

// config returns the configuration of the machine's node.
func (m *machine) config() node.Config {
	c := node.DefaultConfig()
	c.Data, c.Insecure, c.DrainTimeout, c.MinFreeDisk = dataDir, true, drainTimeout, 64*limits.MiB
	c.GRPC, c.HTTP, c.Cluster.PeerListen = m.name+":7070", m.name+":7080", m.name+peerPort
	c.Cluster.NodeID, c.Cluster.Replication = m.name, 3
	if m.joins {
		c.Cluster.Join = m.w.members()
	} else {
		list := make([]string, len(m.w.founders))
		for i, name := range m.w.founders {
			list[i] = name + "=" + name + peerPort
		}
		c.Cluster.Initial = strings.Join(list, ",")
	}
	c.Limits.HeadsCacheBytes, c.Limits.BlockCacheBytes = 1*limits.MiB, 1*limits.MiB
	return c
}

// all returns all machines.
func (w *simulation) all() []*machine {
	w.machinesMu.Lock()
	defer w.machinesMu.Unlock()
	return w.machines // the slice is append-only
}

// randomMachine returns a random machine.
func (w *simulation) randomMachine(rng *rand.Rand) *machine {
	all := w.all()
	return all[rng.IntN(len(all))]
}

// members returns the peer addresses of the machines that have not been removed.
func (w *simulation) members() string {
	var list []string
	for _, m := range w.all() {
		if !m.removed.Load() {
			list = append(list, m.name+peerPort)
		}
	}
	return strings.Join(list, ",")
}

// start starts the node in the background. Like a service manager, the simulation starts it again later if this fails.
func (m *machine) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.proc != nil || m.removed.Load() {
		return
	}
	l := &process{m: m, net: m.w.net.Socket(m.name), since: time.Now(), started: make(chan struct{}), closed: make(chan struct{})}
	l.context, l.cancel = context.WithCancel(context.Background())
	m.proc = l
	disk, index := m.disk, m.index
	m.w.running.Go(func() { l.run(disk, index) })
}

func (l *process) run(disk *crashfs.FS, index *indexfs.MemFS) {
	m := l.m
	m.w.trace("%s starts", m.name)
	n, err := node.Start(l.context, m.config(), node.WithFS(disk), node.WithNetwork(l.net), node.WithClock(&m.clock), node.WithLogger(m.w.logger(m.name)),
		node.WithShards(func(o *shard.Options) { m.tune(o, index) }))
	if err == nil {
		l.node.Store(n)
	}
	close(l.started)
	if err != nil {
		m.w.trace("%s failed to start: %v", m.name, err)
		l.exited(err)
		return
	}
	if m.w.cfg.Bank {
		m.w.running.Go(l.serveAccounts)
	}
	if m.w.cfg.Ledger {
		m.w.running.Go(l.serveLedger)
	}
	select {
	case <-l.context.Done():
	case err := <-n.Failed():
		m.w.trace("%s exited unexpectedly: %v", m.name, err)
		m.recordRemoval(err)
		m.w.running.Go(func() { l.stop() })
	}
}

// exited cleans up after the process has exited.
func (l *process) exited(err error) {
	l.cancel()
	l.net.Disconnect(true)
	m := l.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.proc != l {
		return
	}
	m.proc = nil
	if !l.dead.Load() {
		m.recordRemoval(err)
	}
}

// recordRemoval records that the node was removed from the cluster if err says so, and reports whether it has been
// removed.
func (m *machine) recordRemoval(err error) (removed bool) {
	if err != nil && strings.Contains(err.Error(), "node "+m.name+" was removed from the cluster") {
		m.removed.Store(true)
	}
	return m.removed.Load()
}

// tune shrinks a shard's limits so that a short run fills many segments.
func (m *machine) tune(o *shard.Options, index *indexfs.MemFS) {
	o.IndexFS = index
	o.Limits.SegmentBytes, o.Limits.EntryBytes = segmentBytes, 4*limits.KiB
	if m.w.cfg.Bank {
		o.Limits.IDWindowEvents = bankIDWindow
	}
	_ = index.MkdirAll(o.Dir, 0o755) // in memory, so it cannot fail
}

// crash kills the process immediately. Without a power failure, the next process reads everything that was written,
// durable or not. With one, the disk keeps the synced data and possibly some of the rest.
func (m *machine) crash(powerFailure bool, rng *rand.Rand) {
	m.mu.Lock()
	l := m.proc
	m.proc = nil
	if l == nil {
		m.mu.Unlock()
		return
	}
	l.dead.Store(true)
	if powerFailure {
		m.disk = m.disk.Crash()
		m.index = m.index.CrashClone(indexfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	} else {
		m.disk = m.disk.CrashKeepAll()
		m.disk.EvictCleanPages()
		m.index = m.index.CrashClone(indexfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rng})
	}
	m.mu.Unlock()
	l.net.Disconnect(!powerFailure)
	l.cancel()
	m.w.running.Go(l.stop) // only cleanup; the process can no longer reach the disk or the network
}

// failSync makes the disk's next sync fail. The node's errors are ignored from then on, and the caller must kill it
// soon.
func (m *machine) failSync() {
	if l := m.running(); l != nil {
		l.dead.Store(true)
		m.disk.FailSync()
	}
}

// stop shuts the process down gracefully and waits for it to exit.
func (l *process) stop() {
	if !l.closing.CompareAndSwap(false, true) {
		<-l.closed
		return
	}
	defer close(l.closed)
	l.m.w.trace("%s stops", l.m.name)
	<-l.started
	if n := l.node.Load(); n != nil {
		if err := n.Close(l.context); err != nil && !l.dead.Load() {
			l.m.w.fail("%s did not shut down cleanly: %v", l.m.name, err)
		}
	}
	l.exited(nil)
}

// running returns the machine's process if it has started, or nil.
func (m *machine) running() *process {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.proc == nil || m.proc.node.Load() == nil {
		return nil
	}
	return m.proc
}

func (m *machine) up() bool { return m.running() != nil }

// steady reports whether the node has run long enough that other nodes' status reports refer to this process.
func (m *machine) steady() bool {
	l := m.running()
	return l != nil && !m.removed.Load() && time.Since(l.since) > maxStatusAge
}

func (l *process) gateway() *gateway.Gateway { return l.node.Load().Gateway() }

// logger returns a logger that writes a node's log to the trace.
func (w *simulation) logger(name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(logLine{w, name}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

// withoutTime removes the time and the level, which the trace does not need.
func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
		return slog.Attr{}
	}
	return a
}

type logLine struct {
	w    *simulation
	name string
}

// Write adds one log line to the trace.
func (l logLine) Write(p []byte) (int, error) {
	l.w.trace("  %s: %s", l.name, strings.TrimSpace(string(p)))
	return len(p), nil
}
