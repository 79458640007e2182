package sim

import (
	"errors"
	"fmt"
	"io"
	mrand "math/rand/v2"
	"runtime/debug"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// Config configures a run.
type Config struct {
	Seed  uint64
	Nodes int
	// Join adds one node with an empty directory during the run.
	Join bool
	// Steps is the number of actions in the fault phase.
	Steps int
	// Members enables membership changes: nodes are added, removed, lost and replaced, and leadership is transferred.
	Members bool
	// Removals enables event removal and compaction.
	Removals bool
	// Schemas enables schema changes.
	Schemas bool
	// Conditions enables append conditions.
	Conditions bool
	// Claims enables unique values.
	Claims bool
	// Reads enables frequent reads on all nodes.
	Reads bool
	// Backup enables a continuous backup to a faulty store.
	Backup bool
	// Trace, if not nil, receives a log of every action.
	Trace io.Writer
}

// simulation is the state of one run.
type simulation struct {
	cfg               Config
	rng               *mrand.Rand
	now               time.Time
	nodes             []*node
	net               []*pb.Message
	delayed           []delayedMessage   // also in flight
	cut               map[[2]uint64]bool // directed links that drop all messages
	clients           []*client
	history           []*op
	claimCalls        []*claimCall
	seen              map[uint64]replica.Entry // committed entries, as first applied on any node
	leaders           map[uint64]uint64        // the leader of each term
	desired           desiredGroup
	faultsStopped     bool
	converged         bool  // all nodes have converged
	joiner            *node // the node that joins during the run
	corruptTailNode   *node
	corruptSealedNode *node // the node whose sealed segments are corrupted
	clock             int64
	step              int
	failed            error  // a client received a response that must never occur
	schemaVersion     uint64 // the current schema version
	backup            *backupSim
	reads             readChecker
	stats             Stats
}

// Run runs one seed. The error describes the violated invariant.
func Run(cfg Config) (stats Stats, err error) {
	w := &simulation{cfg: cfg, rng: mrand.New(mrand.NewPCG(cfg.Seed, 7)), now: time.Unix(1_700_000_000, 0), cut: map[[2]uint64]bool{}, seen: map[uint64]replica.Entry{}, leaders: map[uint64]uint64{}}
	defer seeded(cfg.Seed)()
	defer w.close()
	err = runTraced(cfg, w.run, w.trace, w.describe)
	return w.stats, err
}

// runTraced calls run and converts a panic to an error. After a failure, it appends the state of every node to the
// trace.
func runTraced(cfg Config, run func() error, trace func(string, ...any), describe func() string) (err error) {
	defer func() {
		r := recover()
		if r != nil {
			trace("%s", debug.Stack())
			err = fmt.Errorf("seed %d: panic: %v", cfg.Seed, r)
		}
		if err != nil && cfg.Trace != nil {
			defer func() {
				if r := recover(); r != nil {
					trace("cannot get node status: %v", r)
				}
			}()
			trace("%s", describe())
		}
	}()
	if err := run(); err != nil {
		return fmt.Errorf("seed %d: %w", cfg.Seed, err)
	}
	return nil
}

func (w *simulation) run() error {
	if w.cfg.Members {
		w.bootstrap()
	}
	for range w.cfg.Nodes {
		if err := w.start(w.newNode()); err != nil {
			return err
		}
	}
	if w.cfg.Join {
		w.joiner = &node{id: uint64(w.cfg.Nodes + 1), disk: crashfs.New(w.rng.Uint64()), downUntil: w.rng.IntN(w.cfg.Steps)}
		w.nodes = append(w.nodes, w.joiner)
	}
	for i := range 4 {
		w.clients = append(w.clients, newClient(w, i))
	}
	if w.cfg.Backup {
		if err := w.startBackup(); err != nil {
			return err
		}
	}
	for w.step = range w.cfg.Steps {
		if err := errors.Join(w.act(), w.failed); err != nil {
			return err
		}
	}
	if err := w.settle(); err != nil {
		return err
	}
	if w.backup != nil {
		if err := w.backup.finish(); err != nil {
			return err
		}
	}
	return w.check()
}

// act performs one random action.
func (w *simulation) act() error {
	n := w.nodes[w.rng.IntN(len(w.nodes))]
	if err := w.maybeCutPower(n); err != nil {
		return err
	}
	if n.offer != nil && w.rng.IntN(10) == 0 {
		return w.ship(n)
	}
	if w.cfg.Members && w.rng.IntN(20) == 0 {
		return w.manageMembership(n)
	}
	if w.cfg.Removals && w.rng.IntN(40) == 0 {
		return w.prune(n)
	}
	if w.cfg.Schemas && w.rng.IntN(40) == 0 {
		return w.changeSchemas(n)
	}
	if w.cfg.Claims && w.rng.IntN(12) == 0 {
		return w.changeClaims(n)
	}
	if w.cfg.Reads && w.rng.IntN(25) == 0 {
		return w.read(n, func() { w.stats.ServedReads++ })
	}
	if w.backup != nil && !w.backup.busy && w.rng.IntN(12) == 0 {
		return w.backup.act(n)
	}
	switch x := w.rng.IntN(1000); {
	case x < 450:
		return w.deliver()
	case x < 700:
		return w.store(n)
	case x < 750:
		return w.tick(n)
	case x < 960:
		return w.clients[w.rng.IntN(len(w.clients))].act()
	case x < 970:
		return w.mark(n)
	case x < 980:
		return w.seal(n)
	case x < 986:
		if w.cfg.Removals && w.rng.IntN(4) > 0 {
			return nil // crash less often, so that more is written
		}
		return w.crash(n)
	case x < 992:
		return w.restart(n)
	case x < 994:
		w.partition()
	case x < 996:
		return w.corruptSealed(n)
	case x < 997:
		return w.scrub(n)
	case x < 998:
		w.join()
	default:
		w.heal()
	}
	return nil
}

// voters returns the group's initial voters. Nodes that join later are opened with them too.
func (w *simulation) voters() []uint64 {
	if w.cfg.Members {
		return w.desired.initial
	}
	var ids []uint64
	for i := range w.cfg.Nodes {
		ids = append(ids, uint64(i+1))
	}
	return ids
}

func (w *simulation) close() {
	for _, n := range w.nodes {
		if n.index != nil {
			_ = n.index.Close()
		}
	}
}

func (w *simulation) trace(format string, args ...any) {
	if w.cfg.Trace != nil {
		fmt.Fprintf(w.cfg.Trace, format+"\n", args...)
	}
}
