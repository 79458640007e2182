package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// With Config.Backup, the real shipper runs on whichever node believes that it leads, and two real coordinators take
// turns, as a new and a deposed one would. The rest of the world keeps running during each barrier and upload. The
// store has outages, fails requests, loses responses, and loses or corrupts objects. backupcheck.go has the invariants.

// BackupStats counts the events of a backup.
type BackupStats struct {
	// Restores counts the plans that were compared with the model, and Rewritten the compacted files in them.
	Restores, Rewritten int
	// Checkpoints that were written and fenced, gaps at the end, damaged objects, and clones that were stopped.
	Checkpoints, Fenced, Gaps, Damaged, Clones int
}

const simTimeline = "sim"

var simChain = repository.ChainID{Shard: 1}

// backupSim is the backup's part of a run.
type backupSim struct {
	w     *simulation
	ctx   context.Context
	store *memstore.Store
	repo  *repository.Repository
	// busy is set during an action of the backup, in which other actions are nested. faulty enables the store's faults.
	busy, faulty bool
	downUntil    int // the step at which an outage of the store ends
	turns        int

	coordinators [2]*coordinator // the current and the deposed one
	shippers     map[*node]*leaderLog
	// metaChanges holds the time of each version of the meta state. The index of a state is its position plus one.
	metaChanges []time.Time
	damaged     bool // the store has lost or corrupted an object since the last verification
	cuts        []restoredCut
}

// coordinator is a Coordinator with the result of its request in flight.
type coordinator struct {
	backup.Coordinator
	deliver func()
}

// leaderLog is a node's log in one term, with its shipper.
type leaderLog struct {
	shard.BackupLog
	b       *backupSim
	node    *node
	shard   *shard.Stepped
	term    uint64
	shipper *backup.Shipper
}

func (w *simulation) startBackup() (err error) {
	now := func() time.Time { return w.now }
	b := &backupSim{w: w, ctx: context.Background(), store: memstore.New(now), shippers: map[*node]*leaderLog{}, metaChanges: []time.Time{w.now}}
	if b.repo, err = repository.Init(b.ctx, repository.Options{Store: b.store, Origin: "sim", Now: now}); err != nil {
		return err
	}
	b.store.Inject(b.fault)
	b.coordinators = [2]*coordinator{b.newCoordinator(), b.newCoordinator()}
	w.backup = b
	return nil
}

func (b *backupSim) newCoordinator() *coordinator {
	return &coordinator{Coordinator: backup.Coordinator{
		Repository: b.repo, Timeline: simTimeline, Cluster: "sim", Now: func() time.Time { return b.w.now },
		Export: func(context.Context, uint64) (meta.ExportedState, error) {
			state := strconv.AppendInt(nil, int64(len(b.metaChanges)), 10)
			return meta.ExportedState{
				Index: uint64(len(b.metaChanges)), Shards: []meta.Shard{{Number: 1}}, State: state, Digest: sha256.Sum256(state), Cursors: []byte("null"),
			}, nil
		},
	}}
}

// fault decides the outcome of a request to the store, and lets the world run while it is in flight.
func (b *backupSim) fault(memstore.Op, string) memstore.Fault {
	if !b.faulty {
		return memstore.Fault{}
	}
	for range b.w.rng.IntN(4) {
		b.stepCluster()
	}
	switch roll := b.w.rng.IntN(100); {
	case b.w.step < b.downUntil || roll < 2:
		return memstore.Fault{Err: memstore.ErrUnavailable}
	case roll < 4:
		return memstore.Fault{LoseResponse: true}
	}
	return memstore.Fault{}
}

// stepCluster performs one action of the nodes or the clients.
func (b *backupSim) stepCluster() {
	w := b.w
	if w.failed != nil {
		return
	}
	var err error
	if w.faultsStopped {
		b.turns++
		err = w.roundRobinStep(b.turns)
	} else {
		err = w.act()
	}
	w.failed = errors.Join(w.failed, err)
}

// act performs one random action of the backup.
func (b *backupSim) act(n *node) error {
	b.busy, b.faulty = true, true
	defer func() { b.busy, b.faulty = false, false }()
	c := b.coordinators[0]
	if b.w.rng.IntN(10) == 0 {
		c = b.coordinators[1]
	}
	switch x := b.w.rng.IntN(200); {
	case x < 60:
		b.request(c)
	case x < 120:
		return b.commit(c)
	case x < 170:
		if l := b.shippers[n]; l != nil && l.alive() == nil {
			l.shipper.UploadSegment(b.ctx)
		}
	case x < 174:
		b.coordinators = [2]*coordinator{b.newCoordinator(), b.coordinators[0]}
	case x < 177:
		b.metaChanges = append(b.metaChanges, b.w.now)
	case x < 178:
		b.downUntil = b.w.step + b.w.rng.IntN(1000)
	case x < 180:
		b.damage()
	case x < 184:
		b.maintain(c)
	case x < 187:
		b.faulty = false
		return b.checkClone()
	default:
		b.faulty = false
		return b.checkRandomTime()
	}
	return nil
}

// request sends a coordinator's next request to a node that believes that it leads. The report may be lost.
func (b *backupSim) request(c *coordinator) {
	if c.deliver != nil || c.Load(b.ctx, true) != nil {
		return
	}
	leaders := slices.DeleteFunc(slices.Clone(b.w.nodes), func(n *node) bool { return n.shard == nil || !n.shard.Status().Serving })
	if len(leaders) == 0 {
		return
	}
	l, q := b.leaderLog(leaders[b.w.rng.IntN(len(leaders))]), c.Request(simChain)
	report, err := l.shipper.Ship(b.ctx, q)
	if err = errors.Join(err, l.alive()); b.faulty && b.w.rng.IntN(20) == 0 {
		err = errLost
	}
	b.w.trace("node %d ships after entry %d: %d chunks, %d segments, %v %s", l.node.id, q.After.Index, len(report.Chunks), len(report.Segments), err, report.Error)
	c.deliver = func() { c.Accept(q, report, err) }
}

// commit usually delivers a coordinator's outstanding report, and then ends its round.
func (b *backupSim) commit(c *coordinator) error {
	if c.deliver != nil && (!b.faulty || b.w.rng.IntN(5) > 0) {
		c.deliver()
		c.deliver = nil
	}
	before := c.Catalog()
	if before == nil {
		return nil
	}
	err := c.Commit(b.ctx, false)
	b.w.trace("coordinator commits after checkpoint %d: %v", before.Sequence, err)
	switch {
	case c.Diverged() != "":
		return fmt.Errorf("the backup of the original cluster has diverged: %s", c.Diverged())
	case errors.Is(err, repository.ErrFenced):
		b.w.stats.Backup.Fenced++
	case err != nil && errs.CodeOf(err) != errs.Unavailable:
		return fmt.Errorf("commit: %w", err)
	case c.Catalog() != before:
		b.w.stats.Backup.Checkpoints++
	}
	return nil
}

// damage loses or corrupts a chunk, a segment or a meta state.
func (b *backupSim) damage() {
	catalog := b.coordinators[0].Catalog()
	if catalog == nil || catalog.Chain(simChain) == nil {
		return
	}
	var keys []string
	for _, c := range catalog.Chain(simChain).Chunks {
		keys = append(keys, c.Key)
	}
	for _, s := range catalog.Chain(simChain).Segments {
		keys = append(keys, s.Key)
	}
	for _, m := range catalog.Metas {
		keys = append(keys, m.Key)
	}
	key := keys[b.w.rng.IntN(len(keys))]
	b.w.trace("damage %s", key)
	if b.damaged = true; b.w.rng.IntN(2) == 0 {
		b.store.Lose(key)
	} else {
		b.store.Corrupt(key)
	}
	b.w.stats.Backup.Damaged++
}

// maintain runs a verification or an expiry, whose result the coordinator's next checkpoint includes.
func (b *backupSim) maintain(c *coordinator) {
	catalog := c.Catalog()
	if catalog == nil {
		return
	}
	if b.w.rng.IntN(2) == 0 {
		if e, err := b.repo.Expire(b.ctx, catalog, repository.Policy{Window: 20 * time.Second}); err == nil {
			c.AddExpiry(e)
		}
		return
	}
	b.faulty = false // one of its many requests would fail
	if v, err := b.repo.Verify(b.ctx, catalog, repository.VerifyOptions{All: true}); err == nil {
		c.AddVerification(v)
	}
}

// leaderLog returns the log and the shipper of a node's current term.
func (b *backupSim) leaderLog(n *node) *leaderLog {
	if l := b.shippers[n]; l != nil && l.alive() == nil {
		return l
	}
	l := &leaderLog{BackupLog: n.shard.BackupLog(), b: b, node: n, shard: n.shard, term: n.shard.Status().Term}
	l.shipper = &backup.Shipper{
		Repository: b.repo, Timeline: simTimeline, Chain: simChain, Log: l, ChunkBytes: 1 << (9 + b.w.rng.IntN(5)),
		Now: func() time.Time { return b.w.now.Add(n.skew) },
	}
	b.shippers[n] = l
	return l
}

// alive returns an error once the node has stopped or knows that its term has ended.
func (l *leaderLog) alive() error {
	if l.node.shard != l.shard || !l.shard.Status().Serving || l.shard.Status().Term != l.term {
		return errs.New(errs.NoLeader, "node %d no longer leads", l.node.id)
	}
	return nil
}

// Settle is like Shard.WaitProposalsApplied, and runs the world while it waits.
func (l *leaderLog) Settle(context.Context) (uint64, error) {
	done, result := false, error(errs.New(errs.NoLeader, "the barrier timed out"))
	l.shard.Barrier(l.b.w.now.Add(5*time.Second), func(err error) { done, result = true, err })
	l.b.w.failed = errors.Join(l.b.w.failed, l.b.w.advance(l.node))
	for i := 0; i < 200 && !done && l.alive() == nil; i++ {
		l.b.stepCluster()
	}
	if err := errors.Join(result, l.alive()); err != nil {
		return 0, err
	}
	return l.shard.Status().Applied, nil
}

// Entries fails after a crash, which ends the shipper of a real node.
func (l *leaderLog) Entries(lo, hi, maxBytes uint64) ([]seglog.Entry, error) {
	if err := l.alive(); err != nil {
		return nil, err
	}
	return l.BackupLog.Entries(lo, hi, maxBytes)
}

// finish runs the backup without faults until it has the whole log, and checks it.
func (b *backupSim) finish() error {
	b.busy = true
	c, w := b.newCoordinator(), b.w
	if err := c.Load(b.ctx, true); err != nil {
		return err
	}
	v, err := b.repo.Verify(b.ctx, c.Catalog(), repository.VerifyOptions{All: true})
	if err != nil {
		return err
	}
	c.AddVerification(v)
	b.damaged = false
	end := w.now.Add(time.Second) // later than any node's clock
	for round := 0; !c.Covers(end); round++ {
		if round == 100 {
			return fmt.Errorf("the backup does not reach %v; its ranges are %v", end, c.Catalog().Ranges())
		}
		w.now = w.now.Add(time.Minute)
		b.request(c)
		for _, n := range w.nodes {
			for l := b.shippers[n]; l != nil && l.alive() == nil && l.shipper.UploadSegment(b.ctx); {
			}
		}
		if err := errors.Join(b.commit(c), w.failed); err != nil {
			return err
		}
		for range 100 {
			b.stepCluster()
		}
	}
	return errors.Join(b.checkAll(c.Catalog()), w.settle())
}
