package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// A node that is removed takes no part from that moment on, and what its groups have told of themselves is up to a second old. So their
// leaders are asked who counts now, and change nothing about that until they have heard of the removal: a shard that lets the node vote
// meanwhile, in the place of one that goes, could never decide again.

// spareFor is how long a leader waits for the removal that it was asked about.
const spareFor = 5 * time.Second

// sparing asks who leads a group for its members, one of which may be removed; 0: none will be.
type sparing struct {
	Group   uint32 `json:"group"`
	Replica uint64 `json:"replica"`
	// Wanted are the replicas that a shard shall have. Its leader may not know it yet.
	Wanted []uint64 `json:"wanted,omitempty"`
}

// spared is a replica that a group may lose at any moment.
type spared struct {
	id uint64
	at time.Time
}

// awaitSpare asks until the group has a leader and settled members, for a moment.
func (h *Host) awaitSpare(ctx context.Context, number uint32, id uint64) (ms []replica.Member, err error) {
	for late := time.After(silentAfter); ; {
		ms, err = h.spare(ctx, number, id)
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Busy {
			return ms, err
		}
		select {
		case <-late:
			return nil, err
		case <-ctx.Done():
			return nil, err
		case <-time.After(lookEvery / 2):
		}
	}
}

func (h *Host) spare(ctx context.Context, number uint32, id uint64) (ms []replica.Member, err error) {
	leader := h.id.Replica // of the meta group: only who leads it removes
	if number != metaGroup {
		leader = h.Leader(number)
	}
	if leader == 0 {
		return nil, errs.New(errs.NoLeader, "%s has no known leader", groupName(number))
	}
	s, _ := h.meta.Shard(number)
	err = h.askWithin(ctx, askTimeout, leader, methodSpare, sparing{number, id, s.Replicas}, &ms)
	if code := errs.CodeOf(err); leader != h.id.Replica && (code == errs.Unavailable || code == errs.UnknownOutcome) { // it was a question: nothing became of it
		err = errs.New(errs.NoLeader, "the leader of %s is unreachable: %w", groupName(number), err)
	}
	return ms, err
}

func (h *Host) answerSpare(_ context.Context, body []byte) (any, error) {
	q, err := decode[sparing](body)
	if err != nil {
		return nil, err
	}
	if _, err := h.ready(); err != nil {
		return nil, err
	}
	h.tending.Lock()
	defer h.tending.Unlock()
	if q.Replica == 0 {
		delete(h.spared, q.Group)
		return nil, nil
	}
	for _, g := range h.groups() {
		if g.number == q.Group && g.leads() {
			ms, err := g.control.Settled()
			if err == nil && g.leansOn(q.Replica, q.Wanted) {
				err = errs.New(errs.Busy, "%s is being reduced to fewer replicas, including one on this node; retry when the change completes", groupName(g.number))
			}
			if err == nil {
				h.spared[q.Group] = spared{q.Replica, h.o.Clock.Now()}
			}
			return ms, err
		}
	}
	return nil, errs.New(errs.NoLeader, "node %s is not the leader of %s", h.o.Self.Node, groupName(q.Group))
}

// leansOn tells that a group is about to be left to fewer voters, of which this one is heard of. It may be the only one, and whoever leads next
// does not know that it is spared.
func (g *Group) leansOn(id uint64, wanted []uint64) bool {
	_, shrinks := g.shrink(wanted, len(wanted))
	return shrinks && slices.Contains(wanted, id) && slices.ContainsFunc(g.Members, func(m replica.Member) bool { return m.ID == id && m.Active })
}

// spares tells that a group's members must not change yet. h.tending is held.
func (h *Host) spares(group uint32) bool {
	s, asked := h.spared[group]
	if !asked {
		return false
	}
	if _, gone := h.meta.Gone(s.id); gone || h.o.Clock.Now().Sub(s.at) > spareFor {
		delete(h.spared, group)
		return false
	}
	return true
}

// runs asks a node whether its replica of a group runs, and has what it had. What it said last is older.
func (h *Host) runs(ctx context.Context, id uint64, group uint32) bool {
	if _, member := h.meta.Member(id); !member || !h.reached(id) {
		return false
	}
	return h.askWithin(ctx, askTimeout/2, id, methodRuns, asked{group}, nil) == nil
}

func (h *Host) answerRuns(_ context.Context, body []byte) (any, error) {
	q, err := decode[asked](body)
	if err == nil && !h.holds(q.Shard) {
		err = errs.New(errs.Unavailable, "the replica of %s on node %s is stopped, or has lost the end of its log and is still catching up", groupName(q.Shard), h.o.Self.Node)
	}
	return struct{}{}, err
}

// holds reports whether this node has a replica of a group that runs and is in no doubt: one that is in doubt may wait
// for the very node that goes.
func (h *Host) holds(group uint32) bool {
	if group == metaGroup {
		m, err := h.ready()
		if err != nil {
			return false
		}
		runs, _ := m.Ready()
		return runs && m.Status().Doubt.UpTo == 0
	}
	s := h.Local(group)
	return s != nil && s.Running() && s.Status().Doubt.UpTo == 0
}
