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

	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/sim/simnet"
	"github.com/gesta-db/gesta/internal/vfs/crashfs"
)

const (
	dataDir    = "/data"
	peerPort   = ":7090"
	drainsIn   = 5 * time.Second
	segmentFor = 32 * limits.KiB
)

// machine is where a node runs: its disk and its clock survive the node.
type machine struct {
	w     *world
	name  string
	disk  *crashfs.FS
	index *indexfs.MemFS // the index's files
	clock offset
	joins bool // it is no founder

	mu   sync.Mutex
	life *life // nil while nothing runs

	removed atomic.Bool // from the cluster, for good
}

// offset is a clock that is wrong by so much.
type offset struct{ by atomic.Int64 }

// Now is the machine's time.
func (o *offset) Now() time.Time { return time.Now().Add(time.Duration(o.by.Load())) }

// life is one process on a machine: from its start to its end.
type life struct {
	m       *machine
	net     *simnet.Socket
	since   time.Time
	node    atomic.Pointer[node.Node] // once it has started
	begun   chan struct{}             // closed when the start has ended
	dead    atomic.Bool               // killed; what it still says may be odd
	closing atomic.Bool
	closed  chan struct{} // closed when the process has ended
	context context.Context
	end     context.CancelFunc // ends a start, and hurries a stop
}

func (w *world) newMachine(name string, joins bool) *machine {
	m := &machine{w: w, name: name, disk: crashfs.New(w.rng.Uint64()), index: indexfs.NewCrashableMem(), joins: joins}
	m.clock.by.Store(int64(w.skew()))
	w.listing.Lock()
	defer w.listing.Unlock()
	w.machines = append(w.machines, m)
	return m
}

func (w *world) skew() time.Duration { return time.Duration(w.rng.IntN(400)-200) * time.Millisecond }

// config are the settings of the machine's node.
func (m *machine) config() node.Config {
	c := node.DefaultConfig()
	c.Data, c.Insecure, c.DrainTimeout, c.DiskFloor = dataDir, true, drainsIn, 64*limits.MiB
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

// all are the machines that there are.
func (w *world) all() []*machine {
	w.listing.Lock()
	defer w.listing.Unlock()
	return w.machines // it only grows
}

// anyOf is one of the machines.
func (w *world) anyOf(rng *rand.Rand) *machine {
	all := w.all()
	return all[rng.IntN(len(all))]
}

// members are the addresses of those that may be members.
func (w *world) members() string {
	var list []string
	for _, m := range w.all() {
		if !m.removed.Load() {
			list = append(list, m.name+peerPort)
		}
	}
	return strings.Join(list, ",")
}

// start starts the node. It returns at once; a start that fails is tried again, as whoever keeps a service running does.
func (m *machine) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life != nil || m.removed.Load() {
		return
	}
	l := &life{m: m, net: m.w.net.Socket(m.name), since: time.Now(), begun: make(chan struct{}), closed: make(chan struct{})}
	l.context, l.end = context.WithCancel(context.Background())
	m.life = l
	disk, index := m.disk, m.index
	m.w.running.Go(func() { l.run(disk, index) })
}

func (l *life) run(disk *crashfs.FS, index *indexfs.MemFS) {
	m := l.m
	m.w.trace("%s starts", m.name)
	n, err := node.Start(l.context, m.config(), node.WithFS(disk), node.WithNetwork(l.net), node.WithClock(&m.clock), node.WithLogger(m.w.logger(m.name)),
		node.WithShards(func(o *shard.Options) { m.tune(o, index) }))
	if err == nil {
		l.node.Store(n)
	}
	close(l.begun)
	if err != nil {
		m.w.trace("%s failed to start: %v", m.name, err)
		l.over(err)
		return
	}
	select {
	case <-l.context.Done():
	case err := <-n.Failed():
		m.w.trace("%s exited unexpectedly: %v", m.name, err)
		m.learn(err)
		m.w.running.Go(func() { l.stop() })
	}
}

// over forgets a process that is no more.
func (l *life) over(err error) {
	l.end()
	l.net.TurnOff(true)
	m := l.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life != l {
		return
	}
	m.life = nil
	if !l.dead.Load() {
		m.learn(err)
	}
}

// learn notes when an error says that the node is no member any more.
func (m *machine) learn(err error) (gone bool) {
	if err != nil && strings.Contains(err.Error(), "node "+m.name+" was removed from the cluster") {
		m.removed.Store(true)
	}
	return m.removed.Load()
}

// tune makes what a shard does in a day happen within a run.
func (m *machine) tune(o *shard.Options, index *indexfs.MemFS) {
	o.IndexFS = index
	o.Limits.SegmentBytes, o.Limits.EntryBytes = segmentFor, 4*limits.KiB
	_ = index.MkdirAll(o.Dir, 0o755) // of memory
}

// crash ends the process at once: alone, so that the next one reads all that was written, durable or not; or with the machine's power, after
// which the disk has what it had synced and perhaps some of the rest.
func (m *machine) crash(power bool, rng *rand.Rand) {
	m.mu.Lock()
	l := m.life
	m.life = nil
	if l == nil {
		m.mu.Unlock()
		return
	}
	l.dead.Store(true)
	if power {
		m.disk = m.disk.Crash()
		m.index = m.index.CrashClone(indexfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	} else {
		m.disk = m.disk.CrashKeepAll()
		m.disk.Forget()
		m.index = m.index.CrashClone(indexfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rng})
	}
	m.mu.Unlock()
	l.net.TurnOff(!power)
	l.end()
	m.w.running.Go(l.stop) // there is nothing to be saved any more, and nobody to hear of it
}

// failSync has the disk fail the next sync. What the node then says of itself does not count: it is to be ended soon.
func (m *machine) failSync() {
	if l := m.running(); l != nil {
		l.dead.Store(true)
		m.disk.FailSync()
	}
}

// stop ends the process as an operator does, and returns when it has ended.
func (l *life) stop() {
	if !l.closing.CompareAndSwap(false, true) {
		<-l.closed
		return
	}
	defer close(l.closed)
	l.m.w.trace("%s stops", l.m.name)
	<-l.begun
	if n := l.node.Load(); n != nil {
		if err := n.Close(l.context); err != nil && !l.dead.Load() {
			l.m.w.fail("%s did not shut down cleanly: %v", l.m.name, err)
		}
	}
	l.over(nil)
}

// running gives the process that serves; nil: none does.
func (m *machine) running() *life {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life == nil || m.life.node.Load() == nil {
		return nil
	}
	return m.life
}

func (m *machine) up() bool { return m.running() != nil }

// steady reports whether the node has run for so long that what others say of it is about this life.
func (m *machine) steady() bool {
	l := m.running()
	return l != nil && !m.removed.Load() && time.Since(l.since) > wordsAge
}

func (l *life) gate() *gateway.Gateway { return l.node.Load().Gate() }

// logger puts what a node logs into the trace.
func (w *world) logger(name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(logLine{w, name}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

// withoutTime leaves out what the trace has.
func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
		return slog.Attr{}
	}
	return a
}

type logLine struct {
	w    *world
	name string
}

// Write takes a line.
func (l logLine) Write(p []byte) (int, error) {
	l.w.trace("  %s: %s", l.name, strings.TrimSpace(string(p)))
	return len(p), nil
}
