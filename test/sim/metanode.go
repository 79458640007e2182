package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// metaNode is one node of the meta group.
type metaNode struct {
	id              uint64
	disk            *crashfs.FS
	faults          *faultfs.FS
	meta            *meta.Stepped // nil while the node is down
	applied         uint64
	reads           []metaRead
	powerCutPending bool // its process was killed, and it will lose power soon
}

func (c *metaSim) start(s *metaNode) error {
	var voters []uint64
	for i := range c.cfg.Nodes {
		voters = append(voters, uint64(i+1))
	}
	s.faults = faultfs.New(s.disk)
	log := slog.New(slog.NewTextHandler(metaWriter{c, s.id}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
	m, err := meta.OpenStepped(meta.Options{FS: s.faults, Dir: "meta", Replica: s.id, Voters: voters, Logger: log, Salt: c.rng.Uint64}, 4<<10, 12)
	if err != nil {
		return fmt.Errorf("cannot open node %d: %w", s.id, err)
	}
	s.meta, s.applied, s.reads = m, 0, nil
	return c.advance(s)
}

// metaWriter writes a node's log to the trace and counts snapshot installations.
type metaWriter struct {
	c  *metaSim
	id uint64
}

func (t metaWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "installing the leader's snapshot") {
		t.c.stats.Installed++
	}
	t.c.trace("  node %d: %s", t.id, strings.TrimSpace(string(p)))
	return len(p), nil
}

func (c *metaSim) advance(s *metaNode) error {
	fails := math.MaxInt
	if !c.faultsStopped && c.rng.IntN(100) == 0 { // affects saving or installing a snapshot
		n := 1 + c.rng.IntN(25)
		fails = s.faults.Count() + n
		s.faults.FailNth(n)
	}
	ms, err := s.meta.Advance()
	if s.faults.Count() >= fails {
		return c.end(s, c.rng.IntN(3) > 0) // crash even if the failure was only logged, because the disk keeps failing
	}
	s.faults.Heal()
	if err != nil {
		return fmt.Errorf("node %d stopped: %w", s.id, err)
	}
	c.net = append(c.net, ms...)
	return errors.Join(c.reads.observe(ms), s.checkReads(), c.watch(s))
}

// watch compares newly applied commands, and the resulting state, with those that any node applied at the same index.
func (c *metaSim) watch(s *metaNode) error {
	st := s.meta.Status()
	if st.Role == replica.Leader {
		if other, ok := c.leaders[st.Term]; ok && other != s.id {
			return fmt.Errorf("nodes %d and %d both lead term %d", other, s.id, st.Term)
		}
		if _, ok := c.leaders[st.Term]; !ok {
			c.stats.Elections++
			c.trace("node %d leads term %d", s.id, st.Term)
		}
		c.leaders[st.Term] = s.id
	}
	if st.Applied <= s.applied {
		return nil
	}
	es, err := s.meta.Entries(s.applied+1, st.Applied+1)
	if err != nil {
		return err
	}
	for _, e := range es {
		if was, ok := c.seen[e.Index]; ok && (was.Term != e.Term || string(was.Data) != string(e.Data)) {
			return fmt.Errorf("entry %d was committed in term %d, but node %d has it in term %d with different content", e.Index, was.Term, s.id, e.Term)
		}
		c.seen[e.Index] = e
	}
	s.applied = st.Applied
	c.reads.applied = max(c.reads.applied, st.Applied)
	at, b, err := s.meta.State()
	if err != nil {
		return err
	}
	if was, ok := c.states[at]; ok && was != string(b) {
		return fmt.Errorf("at entry %d node %d has state %s, but another node had %s", at, s.id, b, was)
	}
	c.states[at] = string(b)
	return nil
}

func (c *metaSim) store(s *metaNode) error {
	if s.meta == nil || s.meta.PendingWrites() == 0 {
		return nil
	}
	if err := s.meta.Store(1 + c.rng.IntN(s.meta.PendingWrites())); err != nil {
		return fmt.Errorf("node %d: store: %w", s.id, err)
	}
	return c.advance(s)
}

func (c *metaSim) tick(s *metaNode) error {
	if s.meta == nil {
		return nil
	}
	s.meta.Tick()
	return c.advance(s)
}

func (c *metaSim) mark(s *metaNode) error {
	if s.meta == nil || s.meta.PendingWrites() > 0 {
		return nil
	}
	return s.meta.Mark()
}

// crash stops a node, sometimes in the middle of a write.
func (c *metaSim) crash(s *metaNode) error {
	if s.meta == nil {
		return nil
	}
	if n := s.meta.PendingWrites(); n > 0 && c.rng.IntN(2) == 0 {
		s.faults.FailNth(1 + c.rng.IntN(6))
		_ = s.meta.Store(n)
	}
	return c.end(s, c.rng.IntN(3) > 0)
}

// end stops a node immediately, with a power failure or a process crash. After half of the process crashes, the node
// restarts immediately and loses power soon after.
func (c *metaSim) end(s *metaNode, powerFailure bool) error {
	c.trace("crash node %d (power %v)", s.id, powerFailure)
	was := s.meta
	s.meta, s.powerCutPending = nil, false
	if powerFailure {
		c.stats.Crashes++
		s.disk = s.disk.Crash()
	} else {
		c.stats.Killed++
		s.disk = s.disk.CrashKeepAll()
		s.disk.EvictCleanPages()
		s.powerCutPending = c.rng.IntN(2) == 0
	}
	_ = was.Close() // cannot affect the new disk
	for _, k := range c.clients {
		k.crashed(s)
	}
	if s.powerCutPending {
		return c.restart(s)
	}
	return nil
}

func (c *metaSim) restart(s *metaNode) error {
	if s.meta != nil {
		return nil
	}
	c.trace("restart node %d", s.id)
	return c.start(s)
}

func (c *metaSim) transfer(s *metaNode) error {
	if s.meta == nil {
		return nil
	}
	s.meta.Transfer(1 + c.rng.Uint64N(uint64(len(c.nodes))))
	return c.advance(s)
}

func (c *metaSim) deliver() error {
	if len(c.net) == 0 {
		return nil
	}
	i := c.rng.IntN(min(len(c.net), 8))
	m := c.net[i]
	roll := 100
	if !c.faultsStopped {
		roll = c.rng.IntN(100)
	}
	if roll >= 4 { // otherwise it is delivered again
		c.net = slices.Delete(c.net, i, i+1)
	}
	to := c.nodes[m.GetTo()-1]
	if roll >= 4 && roll < 8 || c.cut[[2]uint64{m.GetFrom(), m.GetTo()}] || to.meta == nil {
		return nil
	}
	queued := len(c.net)
	to.meta.Receive(m)
	err := c.advance(to)
	c.stats.Reads.count(m, c.net[queued:])
	return err
}

func (c *metaSim) partition(s *metaNode) {
	in, out := c.rng.IntN(2) == 0, c.rng.IntN(2) == 0
	c.trace("partition node %d (in %v, out %v)", s.id, in, out)
	for _, o := range c.nodes {
		c.cut[[2]uint64{o.id, s.id}] = c.cut[[2]uint64{o.id, s.id}] || in
		c.cut[[2]uint64{s.id, o.id}] = c.cut[[2]uint64{s.id, o.id}] || out
	}
}
