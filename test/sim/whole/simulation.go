package whole

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/sim"
	"github.com/gesta-db/gesta/test/sim/simnet"
)

// Config configures a run.
type Config struct {
	Seed uint64
	// Duration is the duration of the fault phase in virtual time.
	Duration time.Duration
	// Bank replaces the appends and reads with transfers between entities; see bank.go.
	Bank bool
	// Ledger replaces them with transactions; see ledger.go.
	Ledger bool
	// Trace, if not nil, receives a log of the run.
	Trace io.Writer
}

// Stats counts the events of a run, so that a test can verify that the run exercised something.
type Stats struct {
	Acked, Duplicates, Conflicts, Unknown, Rejected, Reads, Followed int
	Crashes, Doomed, PowerCuts, Restarts, Cuts, Resets, Jumps        int
	Transfers, Moves, Drains, Shards, Joined, Removed, Lost          int
	Replicated, Deposits, Refunds                                    int
}

// simulation is the state of one run. Its fields belong to the driver goroutine unless noted otherwise.
type simulation struct {
	cfg           Config
	rng           *rand.Rand
	startedAt     time.Time
	net           *simnet.Network
	founders      []string
	machinesMu    sync.Mutex // guards machines for other goroutines
	machines      []*machine
	clients       []*client
	readers       []*reader
	running       sync.WaitGroup // all goroutines of the run
	adminActions  sync.WaitGroup // administrative actions in progress
	bankClients   sync.WaitGroup // the clients of the bank
	bankOpen      atomic.Bool    // the topic of the accounts exists
	ledger        ledger
	record        record
	faultsStopped atomic.Bool   // the fault phase is over
	stop          chan struct{} // closed to stop the clients
	drained       map[string]bool
	lost          bool         // a shard's directory has been deleted
	nextPowerCut  *machine     // the machine that loses power next
	leaving       atomic.Int32 // nodes that are or may be gone but still count in their groups
	names         int

	traceMu sync.Mutex

	failMu sync.Mutex
	failed error
}

// maxLatencyMillis limits the base latency between nodes in a multi-site cluster.
const maxLatencyMillis = 100

// Run runs one seed. It must be called in a testing/synctest bubble. The error describes the violated invariant.
func Run(cfg Config) (Stats, error) {
	defer sim.Seeded(cfg.Seed)()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	w := newSimulation(cfg)
	if w.rng.IntN(3) == 0 {
		w.net.BaseLatency = time.Duration(w.rng.IntN(maxLatencyMillis)) * time.Millisecond
		w.trace("network latency is %v", w.net.BaseLatency)
	}
	w.bootstrap()
	w.sleep(time.Duration(w.rng.IntN(3000)) * time.Millisecond) // sometimes the faults begin during bootstrap
	for end := time.Now().Add(w.cfg.Duration); time.Now().Before(end) && !w.hasFailed(); {
		w.sleep(time.Duration(20+w.rng.IntN(1200)) * time.Millisecond)
		w.act()
	}
	err := w.end()
	return w.record.stats, err
}

func newSimulation(cfg Config) *simulation {
	w := &simulation{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 11)), startedAt: time.Now(), net: simnet.New(cfg.Seed), stop: make(chan struct{}), drained: map[string]bool{}}
	w.record.seen = map[uint32]map[uint64]string{}
	return w
}

// end finishes the run after the fault phase and checks the invariants.
func (w *simulation) end() error {
	if !w.hasFailed() {
		w.settle()
	}
	w.finish()
	if w.failed == nil {
		w.check()
	}
	if w.failed != nil {
		return fmt.Errorf("seed %d: %w", w.cfg.Seed, w.failed)
	}
	return nil
}

// trace writes a timestamped line to the trace.
func (w *simulation) trace(format string, args ...any) {
	if w.cfg.Trace == nil {
		return
	}
	w.traceMu.Lock()
	defer w.traceMu.Unlock()
	fmt.Fprintf(w.cfg.Trace, "%9.4f "+format+"\n", append([]any{time.Since(w.startedAt).Seconds()}, args...)...)
}

// fail records the first violated invariant. It is safe for concurrent use.
func (w *simulation) fail(format string, args ...any) {
	w.failMu.Lock()
	defer w.failMu.Unlock()
	if w.failed != nil {
		return
	}
	w.failed = fmt.Errorf(format, args...)
	w.trace("FAILED: %v", w.failed)
}

func (w *simulation) hasFailed() bool {
	w.failMu.Lock()
	defer w.failMu.Unlock()
	return w.failed != nil
}

// bootstrap starts a three-node cluster and its clients.
func (w *simulation) bootstrap() {
	for i := range 3 {
		w.founders = append(w.founders, fmt.Sprint("n", i+1))
	}
	w.names = 3
	for _, name := range w.founders {
		w.newMachine(name, false).start()
	}
	if w.cfg.Bank {
		w.openBank()
		return
	}
	if w.cfg.Ledger {
		w.openLedger()
		return
	}
	for i := range 4 {
		w.clients = append(w.clients, newClient(w, i))
	}
	for i := range 2 {
		w.readers = append(w.readers, newReader(w, i))
	}
	for _, c := range w.clients {
		w.running.Go(c.run)
	}
	for _, r := range w.readers {
		w.running.Go(r.run)
	}
}

func (w *simulation) sleep(d time.Duration) { time.Sleep(d) }

// waitUntil waits for ok to return true. On a timeout it fails the run with the description what.
func (w *simulation) waitUntil(within time.Duration, what string, ok func() bool) bool {
	for end := time.Now().Add(within); !ok(); {
		if w.hasFailed() {
			return false
		}
		if time.Now().After(end) {
			w.fail("condition not met within %v after faults stopped: %s\n%s", within, what, w.describe())
			return false
		}
		w.sleep(20 * time.Millisecond)
	}
	return true
}

// settle stops all faults and checks that the cluster recovers.
func (w *simulation) settle() {
	w.trace("settle")
	w.faultsStopped.Store(true)
	w.net.Heal()
	w.adminActions.Wait()
	for _, m := range w.machines {
		m.clock.offset.Store(0)
	}
	for name := range w.drained {
		w.running.Go(func() { w.undrain(name) })
	}
	ok := w.waitUntil(60*time.Second, "all nodes are ready", func() bool {
		for _, m := range w.machines {
			m.start()
		}
		return w.allReady()
	})
	if !ok || !w.probe() {
		return
	}
	close(w.stop)
	w.waitUntil(60*time.Second, "all clients have received a response", func() bool {
		return !slices.ContainsFunc(w.clients, func(c *client) bool { return !c.ended.Load() })
	})
	if w.cfg.Bank {
		w.auditBank()
	}
	if w.cfg.Ledger {
		w.auditLedger()
	}
	if !w.hasFailed() {
		w.compare()
	}
}

// allReady reports whether all machines that were not removed are ready.
func (w *simulation) allReady() bool {
	for _, m := range w.machines {
		if m.removed.Load() {
			continue
		}
		l := m.running()
		if l == nil {
			return false
		}
		if ready, _ := l.gateway().Ready(); !ready {
			return false
		}
	}
	return true
}

// finish stops all goroutines of the run.
func (w *simulation) finish() {
	w.faultsStopped.Store(true)
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	w.net.Heal()
	for _, r := range w.readers {
		r.cancel()
	}
	for _, m := range w.machines {
		if l := m.running(); l != nil && !w.hasFailed() {
			w.running.Go(l.stop)
		} else {
			m.crash(false, w.rng)
		}
	}
	w.adminActions.Wait()
	w.running.Wait()
}

// describe formats the status of every node and client.
func (w *simulation) describe() string {
	var b strings.Builder
	for _, m := range w.all() {
		fmt.Fprintf(&b, "%s clock %v removed %v: ", m.name, time.Duration(m.clock.offset.Load()), m.removed.Load())
		l := m.running()
		if l == nil {
			b.WriteString("down\n")
			continue
		}
		s, err := gestav1.NewNodeClient(l.gateway().AdminConn(simCaller)).Status(context.Background(), &gestav1.StatusRequest{})
		fmt.Fprintf(&b, "ready %v %v (%v)\n", s.GetReady(), s.GetReasons(), err)
		for _, sh := range s.GetShards() {
			fmt.Fprintf(&b, "   %+v\n", sh)
		}
	}
	for i, c := range w.clients {
		fmt.Fprintf(&b, "client %d: finished %v, %s\n", i, c.ended.Load(), c.current.Load())
	}
	return b.String()
}
