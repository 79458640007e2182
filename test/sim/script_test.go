package sim

import (
	"errors"
	"fmt"
	mrand "math/rand/v2"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// script drives a simulation step by step, to reach states that random runs rarely do. A node's clock advances only
// when the script ticks it, so an isolated leader never notices that it was replaced.
type script struct {
	t *testing.T
	w *simulation
	// drop, if not nil, selects messages to lose. lost holds all messages that were not delivered.
	drop func(*pb.Message) bool
	lost []*pb.Message
}

// newScript starts a group that node 1 leads. The learners have the highest IDs.
func newScript(t *testing.T, voters, learners int) *script {
	t.Helper()
	w := &simulation{
		cfg: Config{Seed: 1, Nodes: voters}, rng: mrand.New(mrand.NewPCG(1, 19)), now: time.Unix(1_700_000_000, 0),
		seen: map[uint64]replica.Entry{}, leaders: map[uint64]uint64{},
	}
	t.Cleanup(seeded(w.cfg.Seed))
	t.Cleanup(w.close)
	s := &script{t: t, w: w}
	var all []uint64
	for range voters + learners {
		n := w.newNode()
		s.must(w.start(n))
		all = append(all, n.id)
	}
	s.elect(all...)
	for _, id := range all[voters:] {
		s.change(replica.ConfChange{Change: replica.AddLearner, ID: id})
		s.run(all...)
	}
	s.tick(all...)
	s.write(all...)
	return s
}

func (s *script) must(err error) {
	s.t.Helper()
	if err := errors.Join(err, s.w.failed); err != nil {
		s.t.Fatal(err)
	}
}

func (s *script) node(id uint64) *node { return s.w.nodes[id-1] }

// run stores writes and delivers the messages among the given nodes until they are idle. Other messages are lost.
func (s *script) run(ids ...uint64) {
	s.t.Helper()
	for {
		for _, id := range ids {
			s.must(s.w.advance(s.node(id)))
			for len(s.node(id).pending) > 0 {
				s.must(s.w.store(s.node(id)))
			}
		}
		if len(s.w.net) == 0 {
			return
		}
		m := s.w.net[0]
		s.w.net = s.w.net[1:]
		connected := slices.Contains(ids, m.GetFrom()) && slices.Contains(ids, m.GetTo())
		if !connected || s.drop != nil && s.drop(m) {
			s.lost = append(s.lost, m)
			continue
		}
		s.must(s.w.receive(m))
	}
}

// lastLost returns the newest lost message of a type.
func (s *script) lastLost(kind pb.MessageType) *pb.Message {
	s.t.Helper()
	for _, m := range slices.Backward(s.lost) {
		if m.GetType() == kind {
			return m
		}
	}
	s.t.Fatalf("no %s was lost", kind)
	return nil
}

// tick advances the clock of the first node by more than a heartbeat interval and less than an election timeout, while
// it runs the given nodes.
func (s *script) tick(ids ...uint64) {
	s.t.Helper()
	for range 3 {
		s.node(ids[0]).shard.Tick()
		s.run(ids...)
	}
}

// elect makes the first node the leader, with the votes of the others.
func (s *script) elect(ids ...uint64) {
	s.t.Helper()
	for _, id := range ids[1:] {
		for s.node(id).shard.Status().Leader != 0 { // a node with a leader ignores candidates
			s.tick(id)
		}
	}
	for range 100 {
		s.tick(ids...)
		if s.node(ids[0]).shard.Status().Role == replica.Leader {
			return
		}
	}
	s.t.Fatalf("node %d was not elected: %s", ids[0], s.w.describe())
}

// write proposes an event on the first node, and runs the given nodes.
func (s *script) write(ids ...uint64) {
	s.t.Helper()
	leader := s.node(ids[0]).shard
	last := leader.Status().Last
	commit := newClient(s.w, 0).build(&op{key: "k", ids: []string{fmt.Sprint(s.w.nextLogicalTime())}})
	s.must(leader.Submit(&event.Call{Commit: commit, Deadline: s.w.now.Add(time.Hour), Done: func(*event.Call) {}}))
	s.run(ids...)
	if leader.Status().Last == last {
		s.t.Fatalf("node %d proposed nothing: %s", ids[0], s.w.describe())
	}
}

// read starts a read on the first node, and runs the given nodes. The result is set when the read is served.
func (s *script) read(ids ...uint64) (served *bool) {
	s.t.Helper()
	served = new(false)
	s.must(s.w.read(s.node(ids[0]), func() { *served = true }))
	s.run(ids...)
	return served
}

// change proposes a membership change on node 1.
func (s *script) change(changes ...replica.ConfChange) {
	s.t.Helper()
	s.must(s.node(1).shard.ChangeConf(changes...))
}

// restart restarts a node on the given disk, after a power failure.
func (s *script) restart(id uint64, disk *crashfs.FS) {
	s.t.Helper()
	n := s.node(id)
	s.must(s.w.down(n))
	n.disk = disk.Crash()
	s.must(s.w.start(n))
}
