package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// A shard that has lost most of its replicas for good never decides again: Raft cannot know that they do not come back. An operator can, and
// says so by removing their nodes although events may be lost. The node that leads the meta group then looks for the best copy that is left,
// and its node goes on with that alone, in a new history. Every member must answer or be removed before, so that no better copy is passed
// over; and since removed nodes are heard no more, the old group never comes back beside the new one.

// rescueTimeout bounds how long a copy may take to go on alone: an election, and a change of the meta group.
const rescueTimeout = 10 * time.Second

// remnant is what a node has of a shard that nobody leads.
type remnant struct {
	Held bool `json:"held"`
	// Led tells that it has a leader after all.
	Led bool `json:"led"`
	// Orphaned: most voters that it knows of were removed from the cluster, so it will never have a leader.
	Orphaned bool   `json:"orphaned"`
	Term     uint64 `json:"term"`
	Last     uint64 `json:"last"`
}

// better tells which copy holds all that the other may know to be acknowledged: the rule by which voters elect.
func (r *remnant) better(o *remnant) bool {
	return r.Held && (!o.Held || r.Term > o.Term || r.Term == o.Term && r.Last > o.Last)
}

func (h *Host) answerRemnant(ctx context.Context, body []byte) (any, error) {
	q, err := decode[asked](body)
	if err != nil {
		return nil, err
	}
	s := h.Local(q.Shard)
	if s == nil && h.isClaimed(q.Shard) {
		return nil, errs.New(errs.Unavailable, "shard %d is being repaired or is catching up on node %s; retry later", q.Shard, h.o.Self.Node)
	}
	if s == nil {
		return remnant{}, h.Stopped(q.Shard) // one that does not open may hold more than all others
	}
	term, last, err := s.Newest()
	leader := s.Leader()
	_, gone := h.meta.Gone(leader)
	conf := s.Status().Conf
	orphaned := h.mostGone(conf.Voters) || h.mostGone(conf.VotersOutgoing) // a leader that lost the others does not know it at once
	led := leader != 0 && !gone && !orphaned && confirmed(ctx, s)
	return remnant{Held: true, Led: led, Orphaned: orphaned, Term: term, Last: last}, err
}

// confirmed tells that a shard has a leader that others follow. One that has just lost them still takes itself for it, and by its word what is
// left of the shard would not go on.
func confirmed(ctx context.Context, s *shard.Shard) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout/4)
	defer cancel()
	return s.Barrier(ctx) == nil
}

// mostGone tells that no majority is left of some voters.
func (h *Host) mostGone(voters []uint64) bool {
	left := 0
	for _, id := range voters {
		if _, gone := h.meta.Gone(id); !gone {
			left++
		}
	}
	return len(voters) > 0 && left <= len(voters)/2
}

// rescue finds who goes on with the shards whose loss was accepted.
func (h *Host) rescue(ctx context.Context) error {
	for _, s := range h.meta.Shards() {
		if _, gone := h.meta.Gone(s.Survivor); !s.Lost || s.Survivor != 0 && !gone {
			continue
		}
		if err := h.rescueShard(ctx, s.Number); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) rescueShard(ctx context.Context, number uint32) error {
	node, best, err := h.bestCopy(ctx, number)
	switch {
	case err != nil:
		if now := h.o.Clock.Now(); now.Sub(h.waited) > tellEvery {
			h.waited = now
			h.o.Logger.Warn("cannot recover shard until every node reports its replica; start the unreachable node, or remove it too", "shard", number, "error", err)
		}
		return nil
	case best.Led:
		return h.meta.RescueShard(ctx, number, false, 0)
	case best.Orphaned:
		return h.meta.RescueShard(ctx, number, true, node)
	}
	return nil // others may still elect with it; or a new, empty replica is on its way, because none is left
}

// bestCopy asks every member for its copy of a shard, and gives the best, or one that has a leader.
func (h *Host) bestCopy(ctx context.Context, number uint32) (node uint64, best remnant, err error) {
	for _, m := range h.meta.Members() {
		var r remnant
		if err := h.askWithin(ctx, askTimeout/2, m.Replica, methodRemnant, asked{number}, &r); err != nil {
			return 0, best, fmt.Errorf("node %s: %w", m.Node, err)
		}
		if r.Led {
			return 0, r, nil
		}
		if r.better(&best) {
			node, best = m.Replica, r
		}
	}
	return node, best, nil
}

// survive goes on with the shards of which this node has the best copy. A crash on the way has it done again.
func (h *Host) survive() error {
	for _, s := range h.meta.Shards() {
		if !s.Lost || s.Survivor != h.id.Replica || h.isClaimed(s.Number) {
			continue
		}
		if err := h.goOnAlone(s); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) goOnAlone(s meta.Shard) error {
	if err := h.takeOut(s.Number); err != nil {
		h.o.Logger.Warn("failed to close shard", "shard", s.Number, "error", err)
	}
	o := h.o.Shard(s.Number)
	if err := shard.Recover(o.Config, o.FS, o.Dir); err != nil {
		return err
	}
	if err := h.openShard(s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(h.context, rescueTimeout)
	defer cancel()
	if err := h.fork(ctx, s); err != nil {
		return err
	}
	h.Local(s.Number).Refuse("rescue", nil)
	return nil
}

// unforked is why a shard takes no appends between the moment when its last copy goes on and the one when it has a new history.
func unforked(s meta.Shard) *errs.Error {
	return errs.New(errs.NoLeader, "shard %d is recovering from its surviving replica; nothing was written, retry", s.Number)
}
