package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

const (
	// segmentBytes is small: a change is some hundred bytes, and a segment is what the log is trimmed by.
	segmentBytes = 4 << 20
	entryBytes   = 1 << 20
	// snapshotEvery bounds what is read at start, and what a snapshot lets go.
	snapshotEvery = 10_000
	tickEvery     = 50 * time.Millisecond
	kindCommand   = 1
	// group is the meta group's number in its log's checksums; shards count from 1.
	group = 0
)

// Options is what the meta group is opened with.
type Options struct {
	FS      vfs.FS
	Dir     string
	Replica uint64
	// Voters and Hold are as in shard.Options.
	Voters []uint64
	Hold   func() error
	// Topics bounds how many topics there can be.
	Topics int
	Clock  clock.Clock
	Logger *slog.Logger
	// Send gives messages to peers; nil for a group of one.
	Send func([]*pb.Message)
	// Forward makes a change at the leader, and gives the entry that holds it; nil for a group of one. Leader is 0 when the replica here has
	// stopped, and does not know it.
	Forward func(ctx context.Context, leader uint64, payload []byte) (uint64, error)
	// Borrow gives what Lend does at the leader, once the replica here has stopped; nil for a group of one.
	Borrow func(ctx context.Context) ([]byte, error)
	// Poisoned, which may be nil, hears that a write or sync of the log has failed.
	Poisoned func(error)
	// Changed, which may be nil, hears that members or shards may be others. It must not block.
	Changed func()
	// Complete reports whether every founder of the cluster has described itself; nil: yes. Until then the feature level stays as it is.
	Complete func() bool
	// Closed: this node founded the cluster closed. That holds until somebody closes or opens it.
	Closed bool
	// Salt draws the number of each segment file; nil: from the system.
	Salt func() uint64

	// segment and every stand in for segmentBytes and snapshotEvery when they are set.
	segment int64
	every   uint64
}

// Meta runs the meta group's replica on this node.
type Meta struct {
	o    Options
	disk *replica.Disk
	rep  *replica.Replica
	pump *replica.Pump
	// pumped is closed when the pump has ended; offered is a leader's newest offer.
	pumped  chan struct{}
	offered *replica.Snapshot
	// writes and messages are what steps have brought that is not handed on yet. Messages wait until what is committed is applied: who
	// learns that an entry is stored here may count on this replica's knowing its group by then.
	writes   []*replica.Write
	messages []*pb.Message

	state    atomic.Pointer[state]
	backed   atomic.Pointer[map[string]uint32]
	status   atomic.Pointer[Status]
	snapshot uint64 // the newest snapshot's index
	// mending: what this replica had was damaged, and nothing has come from the others yet.
	mending atomic.Bool

	borrowing sync.Mutex // held while the state is taken from the leader

	mu    sync.Mutex
	inbox inbox
	// declared is closed, and made anew, when what is declared changes.
	declared chan struct{}
	laid     chan struct{} // the same for the topics that there are
	stopped  error
	applied  uint64
	waiters  []waiter

	flights map[uint64]*change
	asking  map[uint64]chan uint64 // who waits for the answers to which questions
	asked   uint64
	waiting []*change // until there is a leader
	role    replica.Role
	leader  uint64
	term    uint64
	fatal   error

	wake, stop chan struct{}
	ended      chan struct{} // closed when the loop has ended
	caughtUp   chan struct{} // closed when an entry of this replica's own term was applied, or never will be
	current    sync.Once
	running    sync.WaitGroup
	once       sync.Once
}

type inbox struct {
	changes  []*change
	messages []*pb.Message
	wrote    []*replica.Write
	calls    []func(*replica.Replica)
	err      error
}

func (m *Meta) wrote(ws []*replica.Write, err error) {
	m.post(func(in *inbox) {
		in.wrote = append(in.wrote, ws...)
		in.err = errors.Join(in.err, err)
	})
}

// Deliver takes messages of peers.
func (m *Meta) Deliver(ms []*pb.Message) {
	m.post(func(in *inbox) { in.messages = append(in.messages, ms...) })
}

func (m *Meta) post(put func(*inbox)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	put(&m.inbox)
	if m.stopped != nil {
		for _, c := range m.inbox.changes {
			c.end(0, m.stopped)
		}
		m.inbox = inbox{}
		return
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Meta) loop() {
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	defer func() { m.pump.Close() }()
	for {
		m.step()
		if damaged(m.fatal) {
			m.fatal = m.again(m.fatal)
		}
		if m.fatal != nil {
			m.halt(m.fatal)
			return
		}
		m.handOn()
		select {
		case <-m.stop:
			m.halt(errs.New(errs.Unavailable, "node is shutting down"))
			return
		case <-m.wake:
		case <-tick.C:
			m.rep.Tick()
		}
		m.feed()
	}
}

// step does what is due, and takes what a leader offers.
func (m *Meta) step() {
	m.advance()
	offer := m.offered
	if m.offered = nil; offer == nil || m.fatal != nil {
		return
	}
	if m.fatal = m.install(*offer); m.fatal == nil {
		m.advance()
	}
}

// handOn gives writes to the pump and messages to peers.
func (m *Meta) handOn() {
	m.pump.Add(m.writes)
	if len(m.messages) > 0 && m.o.Send != nil {
		m.o.Send(m.messages)
	}
	m.writes, m.messages = nil, nil
}

// again opens the folder again after damage that was met on the way, if that can be mended.
func (m *Meta) again(cause error) error {
	if !replica.HasPeers(m.o.FS, m.o.Dir) {
		return cause
	}
	m.rest()
	if err := m.disk.Close(); err != nil {
		m.o.Logger.Warn("failed to close the corrupt meta group log", "error", err)
	}
	if err := m.begin(); err != nil {
		return err
	}
	m.startPump()
	if m.o.Changed != nil {
		m.o.Changed()
	}
	return nil
}

func (m *Meta) feed() {
	m.mu.Lock()
	in := m.inbox
	m.inbox = inbox{}
	m.mu.Unlock()
	if in.err != nil {
		m.fatal = in.err
	}
	for _, w := range in.wrote {
		m.messages = append(m.messages, m.rep.Wrote(w)...)
	}
	for _, msg := range in.messages {
		m.rep.Step(msg)
	}
	for _, call := range in.calls {
		call(m.rep)
	}
	m.queue(in.changes)
}

// mostWaiting bounds the changes that wait for a leader: more than a node's callers make during an election.
const mostWaiting = 1000

// queue has changes wait, as far as there is room once those are gone whose callers are.
func (m *Meta) queue(changes []*change) {
	m.waiting = append(m.waiting, changes...)
	if len(m.waiting) <= mostWaiting {
		return
	}
	m.waiting = slices.DeleteFunc(m.waiting, func(c *change) bool { return c.settled.Load() })
	for len(m.waiting) > mostWaiting {
		last := len(m.waiting) - 1
		m.waiting[last].end(0, errs.New(errs.Busy, "%d changes are already waiting for a meta group leader; nothing was changed, retry later", mostWaiting))
		m.waiting = m.waiting[:last]
	}
}

// advance proposes what waits, once there is a leader, and does what is due.
func (m *Meta) advance() {
	m.ready()
	switch {
	case m.role == replica.Leader:
		for _, c := range m.waiting {
			m.start(c)
		}
		m.waiting = nil
	case m.leader != 0:
		for _, c := range m.waiting {
			c.end(0, errs.New(errs.NoLeader, "this node is not the meta group leader; nothing was changed, retry on the leader"))
		}
		m.waiting = nil
	}
	m.ready()
	m.publish()
}

func (m *Meta) start(c *change) {
	if c.settled.Swap(true) {
		return // its caller was told that nothing is changed
	}
	data := seglog.AppendRecord(nil, group, m.rep.Next(), kindCommand, c.payload)
	index, term, err := m.rep.Propose(data)
	if err != nil {
		c.end(0, errs.New(errs.NoLeader, "cannot propose the change; nothing was changed: %w", err))
		return
	}
	c.term = term
	m.flights[index] = c
}

func (m *Meta) ready() {
	for {
		o, more := m.rep.Ready()
		if o.Damage != nil {
			m.fatal = o.Damage
		}
		if !more {
			return
		}
		for i := range o.Offers {
			m.offered = &o.Offers[i]
		}
		m.messages = append(m.messages, o.Messages...)
		if o.Write != nil {
			m.writes = append(m.writes, o.Write)
		}
	}
}

// Apply folds a committed entry and answers who waits for it.
func (m *Meta) Apply(e replica.Entry) {
	if m.fatal != nil {
		return // what comes behind an entry that was not folded must not be folded either
	}
	before := m.state.Load()
	refusal, err := m.fold(e)
	if err != nil {
		m.fatal = err
		return
	}
	m.mending.Store(false)
	m.decide(e, refusal)
	m.showApplied(e.Index)
	if m.o.Changed != nil && m.state.Load() != before {
		m.o.Changed()
	}
	if e.Index >= m.snapshot+cmp.Or(m.o.every, snapshotEvery) {
		m.trim(e.Index)
	}
	if m.role == replica.Leader && e.Term == m.term {
		m.current.Do(func() { close(m.caughtUp) })
	}
}

// decide answers who waits for an entry, and who proposed in an earlier term what is not in the log: terms never fall along it.
func (m *Meta) decide(e replica.Entry, refusal error) {
	if len(m.flights) > 0 {
		m.publish() // whoever has an answer sees its entry in the status
	}
	for index, c := range m.flights {
		switch {
		case index == e.Index && c.term == e.Term:
			c.end(e.Index, refusal)
		case index <= e.Index || c.term < e.Term:
			c.end(0, errs.New(errs.NoLeader, "leadership changed before the change was replicated; nothing was changed, retry"))
		default:
			continue
		}
		delete(m.flights, index)
	}
}

// trim writes a snapshot and lets the log before it go. Failing costs space only; it is tried again later.
func (m *Meta) trim(index uint64) {
	s := *m.state.Load()
	s.Index = index
	if err := saveSnapshot(m.o.FS, m.o.Dir, &s); err != nil {
		m.o.Logger.Error("failed to write meta snapshot; retrying", "error", err)
		return
	}
	m.snapshot = index
	if err := m.disk.Log.Trim(index); err != nil {
		m.o.Logger.Error("failed to trim meta log; retrying", "error", err)
	}
}

// RoleChanged notes who leads.
func (m *Meta) RoleChanged(term uint64, role replica.Role, leader uint64) {
	m.term, m.role, m.leader = term, role, leader
}

// Ready tells whether changes can be made here or at a known leader.
func (m *Meta) Ready() (bool, string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.stopped != nil:
		return false, fmt.Sprintf("meta group stopped: %v", m.stopped)
	case m.status.Load().Doubt.Older:
		return false, "the meta group directory on this node is a stale copy; it rejoins the quorum after catching up"
	case m.mending.Load():
		return false, "the meta group log on this node was corrupt and is being restored from other members"
	}
	return true, ""
}

func (m *Meta) halt(why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopped = why
	m.current.Do(func() { close(m.caughtUp) })
	for _, c := range append(m.inbox.changes, m.waiting...) {
		c.end(0, why)
	}
	for _, c := range m.flights {
		c.end(0, errs.New(errs.UnknownOutcome, "meta group stopped; the change may have been applied: %w", why))
	}
	m.inbox, m.waiters = inbox{}, nil
	last := *m.status.Load()
	last.Role, last.Leader, last.Members = replica.Follower, 0, nil // it knows no more
	m.status.Store(&last)
	close(m.ended)
	select {
	case <-m.stop: // it was asked to
	default:
		m.o.Logger.Error("meta group stopped on this node; fix the cause and restart the node", "error", why)
	}
}

// Close stops the group's replica here.
func (m *Meta) Close() error {
	var err error
	m.once.Do(func() {
		close(m.stop)
		m.running.Wait()
		err = m.disk.Close()
	})
	return err
}
