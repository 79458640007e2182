package sim

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// late is a message that was held up on its way, maybe beyond the life of who it is for.
type late struct {
	m     *pb.Message
	until int // the step
}

// mostLate is how many steps a message may be held up.
const mostLate = 3000

// arrive puts what was held up for long enough where it is delivered next.
func (w *world) arrive() {
	w.late = slices.DeleteFunc(w.late, func(l late) bool {
		due := w.calm || w.step >= l.until
		if due {
			w.net = slices.Insert(w.net, 0, l.m)
		}
		return due
	})
}

// deliver lets a random message of the network arrive; some are lost, some come twice, some late.
func (w *world) deliver() error {
	w.arrive()
	if len(w.net) == 0 {
		return nil
	}
	i := w.rng.IntN(min(len(w.net), 8))
	m := w.net[i]
	luck := 100
	if !w.calm {
		luck = w.rng.IntN(100)
	}
	if luck >= 4 {
		// Below that, it stays in the network and comes again.
		w.net = slices.Delete(w.net, i, i+1)
	}
	if luck >= 8 && luck < 11 || luck < 50 && m.GetType() == pb.MsgReadIndexResp { // a late answer is the one that says least
		w.late = append(w.late, late{m, w.step + w.rng.IntN(mostLate)})
		return nil
	}
	if luck < 8 && luck >= 4 || w.cut[[2]uint64{m.GetFrom(), m.GetTo()}] {
		return nil
	}
	to := w.nodes[m.GetTo()-1]
	if to.shard == nil {
		return nil
	}
	to.shard.Receive(m)
	return w.advance(to)
}

// partition cuts a node off, in one direction or both.
func (w *world) partition() {
	n := w.nodes[w.rng.IntN(len(w.nodes))]
	in, out := w.rng.IntN(2) == 0, w.rng.IntN(2) == 0
	w.trace("partition node %d (in %v, out %v)", n.id, in, out)
	for _, o := range w.nodes {
		if in {
			w.cut[[2]uint64{o.id, n.id}] = true
		}
		if out {
			w.cut[[2]uint64{n.id, o.id}] = true
		}
	}
}

func (w *world) heal() {
	if len(w.cut) > 0 {
		w.trace("heal")
	}
	clear(w.cut)
}
