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
	// segmentBytes is small, because a change takes a few hundred bytes and the log is trimmed by whole segments.
	segmentBytes = 4 << 20
	entryBytes   = 1 << 20
	// snapshotEntries is the number of entries between snapshots. It bounds the replay at startup.
	snapshotEntries = 10_000
	tickInterval    = 50 * time.Millisecond
	kindCommand     = 1
	// group is the meta group's number in its log's checksums. Shards are numbered from 1.
	group = 0
)

// Options configures a Meta.
type Options struct {
	FS      vfs.FS
	Dir     string
	Replica uint64
	// Voters and Hold are as in shard.Options.
	Voters []uint64
	Hold   func() error
	// Topics is the maximum number of topics.
	Topics int
	Clock  clock.Clock
	Logger *slog.Logger
	// Send sends messages to peers. It is nil for a single replica.
	Send func([]*pb.Message)
	// Forward proposes a command on the leader and returns the index of its entry. It is nil for a single replica.
	// leader is 0 if the local replica has stopped and does not know the leader.
	Forward func(ctx context.Context, leader uint64, payload []byte) (uint64, error)
	// Borrow calls Lend on the leader after the local replica has stopped. It is nil for a single replica.
	Borrow func(ctx context.Context) ([]byte, error)
	// Poisoned, if set, is called when a write or sync of the log fails.
	Poisoned func(error)
	// Changed, if set, is called when the members or shards may have changed. It must not block.
	Changed func()
	// Complete reports whether every founder has registered. The feature level is not raised until then. Nil means
	// true.
	Complete func() bool
	// Closed is set if this node bootstrapped the cluster with access control enforced. It applies until the mode is
	// set explicitly.
	Closed bool
	// Salt returns the random salt of each segment file. If nil, the system's random source is used.
	Salt func() uint64

	// segment and every, if set, override segmentBytes and snapshotEntries.
	segment int64
	every   uint64
}

// Meta is this node's replica of the meta group.
type Meta struct {
	o    Options
	disk *replica.Disk
	rep  *replica.Replica
	pump *replica.Pump
	// pumpDone is closed when the pump has exited. offered is the leader's latest snapshot offer.
	pumpDone chan struct{}
	offered  *replica.Snapshot
	// writes and messages hold output that has not been dispatched yet. Messages wait until committed entries are
	// applied, so a peer that learns that an entry is stored here can rely on this replica knowing its group's
	// configuration.
	writes   []*replica.Write
	messages []*pb.Message

	state    atomic.Pointer[state]
	backed   atomic.Pointer[map[string]uint32]
	status   atomic.Pointer[Status]
	snapshot uint64 // index of the latest snapshot
	// repairing is set after corruption, until the first data has arrived from the other members.
	repairing atomic.Bool

	fetchMu sync.Mutex // held while installing a state fetched from the leader

	mu    sync.Mutex
	inbox inbox
	// resourcesChanged is closed and replaced whenever the resources change.
	resourcesChanged chan struct{}
	topicsChanged    chan struct{} // likewise for the set of topics
	stopped          error
	applied          uint64
	waiters          []waiter

	inFlight      map[uint64]*proposal
	confirmations map[uint64]chan uint64 // Refresh calls, by confirmation round
	confirmRound  uint64
	waiting       []*proposal // proposals waiting for a leader
	role          replica.Role
	leader        uint64
	term          uint64
	fatal         error

	wake, stop chan struct{}
	ended      chan struct{} // closed when the loop has exited
	caughtUp   chan struct{} // closed once an entry of this leader's own term is applied, or on stop
	current    sync.Once
	running    sync.WaitGroup
	once       sync.Once
}

type inbox struct {
	changes  []*proposal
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

// Deliver passes Raft messages from peers to the replica.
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
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	defer func() { m.pump.Close() }()
	for {
		m.step()
		if isFileCorruption(m.fatal) {
			m.fatal = m.reopenAfterCorruption(m.fatal)
		}
		if m.fatal != nil {
			m.halt(m.fatal)
			return
		}
		m.dispatch()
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

// step performs the work that is due and installs a leader's snapshot offer, if any.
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

// dispatch passes writes to the pump and sends messages to peers.
func (m *Meta) dispatch() {
	m.pump.Add(m.writes)
	if len(m.messages) > 0 && m.o.Send != nil {
		m.o.Send(m.messages)
	}
	m.writes, m.messages = nil, nil
}

// reopenAfterCorruption reopens the directory after corruption was found at run time, if it can be repaired.
func (m *Meta) reopenAfterCorruption(cause error) error {
	if !replica.HasPeers(m.o.FS, m.o.Dir) {
		return cause
	}
	m.quiesce()
	if err := m.disk.Close(); err != nil {
		m.o.Logger.Warn("failed to close the corrupt meta group log", "error", err)
	}
	if err := m.openOrRepair(); err != nil {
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

// maxWaiting limits the proposals that wait for a leader. It is more than a node's callers submit during an election.
const maxWaiting = 1000

// queue adds proposals to the waiting list. If the list is full, it drops abandoned proposals and then rejects the
// newest.
func (m *Meta) queue(changes []*proposal) {
	m.waiting = append(m.waiting, changes...)
	if len(m.waiting) <= maxWaiting {
		return
	}
	m.waiting = slices.DeleteFunc(m.waiting, func(c *proposal) bool { return c.claimed.Load() })
	for len(m.waiting) > maxWaiting {
		last := len(m.waiting) - 1
		m.waiting[last].end(0, errs.New(errs.Busy, "%d changes are already waiting for a meta group leader; nothing was changed, retry later", maxWaiting))
		m.waiting = m.waiting[:last]
	}
}

// advance proposes the waiting commands once there is a leader, and processes Raft's output.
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

func (m *Meta) start(c *proposal) {
	if c.claimed.Swap(true) {
		return // the caller has given up and reported that nothing was changed
	}
	data := seglog.AppendRecord(nil, group, m.rep.Next(), kindCommand, c.payload)
	index, term, err := m.rep.Propose(data)
	if err != nil {
		c.end(0, errs.New(errs.NoLeader, "cannot propose the change; nothing was changed: %w", err))
		return
	}
	c.term = term
	m.inFlight[index] = c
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

// Apply applies a committed entry and completes the proposal that waits for it.
func (m *Meta) Apply(e replica.Entry) {
	if m.fatal != nil {
		return // never apply entries after one that failed
	}
	before := m.state.Load()
	refusal, err := m.fold(e)
	if err != nil {
		m.fatal = err
		return
	}
	m.repairing.Store(false)
	m.settleProposals(e, refusal)
	m.markApplied(e.Index)
	if m.o.Changed != nil && m.state.Load() != before {
		m.o.Changed()
	}
	if e.Index >= m.snapshot+cmp.Or(m.o.every, snapshotEntries) {
		m.trim(e.Index)
	}
	if m.role == replica.Leader && e.Term == m.term {
		m.current.Do(func() { close(m.caughtUp) })
	}
}

// settleProposals completes the proposal of an entry. It also fails pending proposals from earlier terms, which are
// lost because terms never decrease along a log.
func (m *Meta) settleProposals(e replica.Entry, refusal error) {
	if len(m.inFlight) > 0 {
		m.publish() // so that an acknowledged caller sees its entry in the status
	}
	for index, c := range m.inFlight {
		switch {
		case index == e.Index && c.term == e.Term:
			c.end(e.Index, refusal)
		case index <= e.Index || c.term < e.Term:
			c.end(0, errs.New(errs.NoLeader, "leadership changed before the change was replicated; nothing was changed, retry"))
		default:
			continue
		}
		delete(m.inFlight, index)
	}
}

// trim writes a snapshot and deletes the log before it. A failure only costs disk space, and is retried later.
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

// RoleChanged records the current term, role and leader.
func (m *Meta) RoleChanged(term uint64, role replica.Role, leader uint64) {
	m.term, m.role, m.leader = term, role, leader
}

// Ready reports whether the local replica is usable, and if not, why.
func (m *Meta) Ready() (bool, string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.stopped != nil:
		return false, fmt.Sprintf("meta group stopped: %v", m.stopped)
	case m.status.Load().Doubt.Older:
		return false, "the meta group directory on this node is a stale copy; it rejoins the quorum after catching up"
	case m.repairing.Load():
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
	for _, c := range m.inFlight {
		c.end(0, errs.New(errs.UnknownOutcome, "meta group stopped; the change may have been applied: %w", why))
	}
	m.inbox, m.waiters = inbox{}, nil
	last := *m.status.Load()
	last.Role, last.Leader, last.Members = replica.Follower, 0, nil // a stopped replica knows no leader
	m.status.Store(&last)
	close(m.ended)
	select {
	case <-m.stop: // stopped by Close
	default:
		m.o.Logger.Error("meta group stopped on this node; fix the cause and restart the node", "error", why)
	}
}

// Close stops the local replica.
func (m *Meta) Close() error {
	var err error
	m.once.Do(func() {
		close(m.stop)
		m.running.Wait()
		err = m.disk.Close()
	})
	return err
}
