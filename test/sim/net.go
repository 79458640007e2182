package sim

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// delayedMessage is a message that is held back, possibly past a restart of its recipient.
type delayedMessage struct {
	m     *pb.Message
	until int // the step at which it is released
}

// maxDelaySteps limits the delay of a message.
const maxDelaySteps = 3000

// releaseDelayed moves the delayed messages that are due to the front of the network queue.
func (w *simulation) releaseDelayed() {
	w.delayed = slices.DeleteFunc(w.delayed, func(l delayedMessage) bool {
		due := w.faultsStopped || w.step >= l.until
		if due {
			w.net = slices.Insert(w.net, 0, l.m)
		}
		return due
	})
}

// deliver delivers a random message. It may instead lose, duplicate or delay it.
func (w *simulation) deliver() error {
	w.releaseDelayed()
	if len(w.net) == 0 {
		return nil
	}
	i := w.rng.IntN(min(len(w.net), 8))
	m := w.net[i]
	roll := 100
	if !w.faultsStopped {
		roll = w.rng.IntN(100)
	}
	if roll >= 4 {
		// Otherwise the message stays queued and is delivered again.
		w.net = slices.Delete(w.net, i, i+1)
	}
	// late ReadIndex responses are the most dangerous
	if roll >= 8 && roll < 11 || roll < 50 && m.GetType() == pb.MsgReadIndexResp {
		w.delayed = append(w.delayed, delayedMessage{m, w.step + w.rng.IntN(maxDelaySteps)})
		return nil
	}
	if roll < 8 && roll >= 4 || w.cut[[2]uint64{m.GetFrom(), m.GetTo()}] {
		return nil
	}
	return w.receive(m)
}

// receive passes a message to its recipient, unless that node is down.
func (w *simulation) receive(m *pb.Message) error {
	to := w.nodes[m.GetTo()-1]
	if to.shard == nil {
		return nil
	}
	queued, voters := len(w.net), len(to.shard.Conf().Voters)
	to.shard.Receive(m)
	err := w.advance(to)
	if voters > 1 {
		w.stats.Reads.count(m, w.net[queued:])
	}
	return err
}

// partition isolates a node in one or both directions.
func (w *simulation) partition() {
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

func (w *simulation) heal() {
	if len(w.cut) > 0 {
		w.trace("heal")
	}
	clear(w.cut)
}
