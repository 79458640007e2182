package sim

import (
	"errors"
	"fmt"
	"math"
	mrand "math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// HistoriesStats counts how runs with two histories went on.
type HistoriesStats struct {
	Stats
	// Recognised copies split nothing; Split histories were found, and their witnesses Replaced.
	Recognised, Split int
	// After counts what clients did in histories that had split.
	After int
}

// histories is one run in which a group may come to have two: an older copy of one node's disk is put back while the
// one node is away that has everything, and nobody may remember what the copy lacks. Later that node, the witness,
// returns.
type histories struct {
	w                    *world
	copied, witness, lag *node
	forked               int64  // the moment
	common               uint64 // committed before
	met, split           bool   // the witness is back; its log was found to differ
	stats                HistoriesStats
}

// RunHistories plays one seed. Nothing can bring back what the group has gone on without; but it has to be found, no
// append that is acknowledged later may rest on the witness, and the group goes on with a new node in its place.
func RunHistories(cfg Config) (HistoriesStats, error) {
	cfg.Members = true
	w := &world{
		cfg: cfg, rng: mrand.New(mrand.NewPCG(cfg.Seed, 17)), now: time.Unix(1_700_000_000, 0), cut: map[[2]uint64]bool{},
		seen: map[uint64]replica.Entry{}, leaders: map[uint64]uint64{},
	}
	defer seeded(cfg.Seed)()
	defer w.close()
	h := &histories{w: w}
	err := played(cfg, h.play, w.trace, w.describe)
	h.stats.Stats = w.stats
	return h.stats, err
}

func (h *histories) play() error {
	w := h.w
	w.wish.initial, w.wish.replicas, w.wish.unfit = []uint64{1, 2, 3}, []uint64{1, 2, 3}, map[uint64]bool{}
	for range 3 {
		if err := w.start(w.newNode()); err != nil {
			return err
		}
	}
	for i := range 4 {
		w.clients = append(w.clients, newClient(w, i))
	}
	w.rotten = &node{} // no disk loses anything else
	roles := w.rng.Perm(3)
	h.copied, h.witness, h.lag = w.nodes[roles[0]], w.nodes[roles[1]], w.nodes[roles[2]]
	for _, part := range []func() error{h.busy, h.fork, h.busy, h.meet, h.busy, h.decide, h.replace, w.settle, h.check} {
		if err := part(); err != nil {
			return err
		}
	}
	return nil
}

// busy lets the nodes that are up work, with messages that are lost, doubled and late.
func (h *histories) busy() error {
	w := h.w
	for range w.cfg.Steps/8 + w.rng.IntN(w.cfg.Steps/8) {
		n := w.nodes[w.rng.IntN(len(w.nodes))]
		var err error
		switch x := w.rng.IntN(100); {
		case x < 45:
			err = w.deliver()
		case x < 70:
			err = w.store(n)
		case x < 76:
			err = w.tick(n)
		case x < 96:
			err = w.clients[w.rng.IntN(len(w.clients))].act()
		case x < 98:
			err = w.mark(n)
		default:
			err = w.seal(n)
		}
		if err = errors.Join(h.found(errors.Join(err, w.failed)), h.safe()); err != nil {
			return err
		}
	}
	return nil
}

// fork copies a disk, has two nodes go on, and puts the copy back for the one of them while the other is away.
func (h *histories) fork() error {
	w := h.w
	disk := h.copied.disk.Clone()
	if w.rng.IntN(2) == 0 { // then the others may remember an opening that the copy lacks
		if err := errors.Join(w.cutPower(h.copied), w.start(h.copied), h.busy()); err != nil {
			return err
		}
	}
	if err := errors.Join(w.cutPower(h.lag), h.busy(), h.rest(), w.cutPower(h.witness), w.cutPower(h.copied)); err != nil {
		return err
	}
	w.trace("restore node %d from its copy while node %d is up to date and offline", h.copied.id, h.witness.id)
	h.copied.disk = disk.Crash()
	w.net, w.late = nil, nil
	clear(w.leaders)
	clear(w.seen)
	for _, c := range w.clients {
		c.now, c.last, c.waiting = nil, nil, false
	}
	h.forked = w.moment()
	err := errors.Join(w.start(h.copied), w.start(h.lag))
	h.common = max(h.copied.shard.Status().Commit, h.lag.shard.Status().Commit)
	return err
}

// rest lets the witness learn, and note, what is committed, as nodes at rest do within a moment. Nobody could tell
// later what it stored in the last moment before a power cut, and did not know to be committed, from what never was.
func (h *histories) rest() error {
	w := h.w
	w.calm = true
	defer func() { w.calm = false }()
	for i := range 4000 {
		n := w.nodes[i%len(w.nodes)]
		err := errors.Join(w.store(n), w.deliver())
		if i%20 == 0 {
			err = errors.Join(err, w.tick(w.nodes[i/20%len(w.nodes)]))
		}
		if err != nil {
			return err
		}
		if s := h.witness.shard.Status(); s.Commit == s.Last && s.Leader != 0 && len(h.witness.pending) == 0 && i > 1000 {
			break
		}
	}
	return w.mark(h.witness)
}

// meet brings the witness back. What it has applied is compared when it stays.
func (h *histories) meet() error {
	h.met, h.witness.applied = true, math.MaxUint64
	h.w.trace("node %d is back online", h.witness.id)
	return h.found(h.w.start(h.witness))
}

// found takes the end of the witness, whose log is found to differ.
func (h *histories) found(err error) error {
	stopped := fmt.Sprintf("node %d stopped", h.witness.id)
	if err == nil || !h.met || errs.As(err).Details[replica.Differs] == "" || !strings.Contains(err.Error(), stopped) {
		return err
	}
	h.w.trace("%v", err)
	h.split, h.witness.gone = true, true
	return errors.Join(h.truthful(), h.w.down(h.witness))
}

// truthful holds that the witness has what it acknowledged until its log was found to differ: what is committed, and
// not stored by both others.
func (h *histories) truthful() error {
	leader, behind := h.copied, h.lag
	if leader.shard.Status().Commit < behind.shard.Status().Commit {
		leader, behind = behind, leader
	}
	stored, _ := behind.shard.Stored()
	from, to := max(stored, h.common)+1, leader.shard.Status().Commit+1
	if from >= to {
		return nil
	}
	h.common = to - 1
	theirs, err := leader.shard.Entries(from, to)
	if err != nil {
		return err
	}
	own, err := h.witness.shard.Entries(from, to)
	if err != nil {
		return fmt.Errorf("entries %d to %d are committed but stored on only one node: %w", from, to-1, err)
	}
	for i, e := range theirs {
		if e.Term != own[i].Term || string(e.Data) != string(own[i].Data) {
			return fmt.Errorf("entry %d is committed but stored on only one node", e.Index)
		}
	}
	return nil
}

// safe holds that what is committed is on the disks of both nodes of the new history: the witness counts for nothing.
func (h *histories) safe() error {
	if !h.split {
		return nil
	}
	for _, n := range []*node{h.copied, h.lag} {
		for _, o := range []*node{h.copied, h.lag} {
			if stored, _ := o.shard.Stored(); n.shard.Status().Commit > max(stored, h.common) {
				return fmt.Errorf("entry %d is committed, but node %d has stored only up to %d", n.shard.Status().Commit, o.id, stored)
			}
		}
	}
	return nil
}

// decide waits until the witness follows or leads the others, or is stopped.
func (h *histories) decide() error {
	w := h.w
	w.calm = true
	for i := range 40_000 {
		n := w.nodes[i%len(w.nodes)]
		err := errors.Join(w.store(n), w.deliver())
		if i%20 == 0 {
			err = errors.Join(err, w.tick(w.nodes[i/20%len(w.nodes)]), w.clients[w.rng.IntN(len(w.clients))].act())
		}
		if n.offer != nil && i%100 == 0 {
			err = errors.Join(err, w.ship(n))
		}
		if err = errors.Join(h.found(err), h.safe()); err != nil || h.split || h.agree() {
			return err
		}
	}
	return errors.New("the witness neither rejoined nor stopped")
}

// agree tells that all have one leader, and its log.
func (h *histories) agree() bool {
	leader := h.witness.shard.Status().Leader
	if leader == 0 || h.w.nodes[leader-1].shard.Status().Role != replica.Leader {
		return false
	}
	for _, m := range h.w.nodes[leader-1].shard.Members() {
		if m.Match+5 < h.w.nodes[leader-1].shard.Status().Commit {
			return false
		}
	}
	return true
}

// replace ends the trouble: an operator replaces a witness that was stopped, and forgives what only it had.
func (h *histories) replace() error {
	w := h.w
	if !h.split {
		h.stats.Recognised++
		h.witness.applied = 0
		return nil
	}
	h.stats.Split++
	w.dropWish(h.witness.id)
	return w.newcomer()
}

// check forgives what was lost before the fork, and nothing that came after.
func (h *histories) check() error {
	w := h.w
	if !h.split {
		return w.check()
	}
	facts, err := w.facts()
	if err != nil {
		return err
	}
	byID := map[string][]fact{}
	for _, f := range facts {
		byID[f.key+"/"+f.id] = append(byID[f.key+"/"+f.id], f)
	}
	w.history = slices.DeleteFunc(w.history, func(o *op) bool {
		if o.invoked > h.forked {
			h.stats.After++
			return false
		}
		if o.acked && o.holds(0, byID[o.key+"/"+o.ids[0]]) != nil { // an earlier try may be in the log that is left
			o.acked, o.done = false, false
		}
		return o.read || o.conflict
	})
	return w.check()
}
