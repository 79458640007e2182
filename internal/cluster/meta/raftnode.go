package meta

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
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

// raftNode runs the local Raft replica of the meta group. It owns the directory, the loop goroutine and the proposals
// that wait for an outcome, and applies committed commands to a catalog. It never forwards a command to another node.
type raftNode struct {
	o       Options
	catalog *catalog

	// Only the loop uses these fields.
	disk *replica.Disk
	rep  *replica.Replica
	// pump writes to disk in its own goroutine. pumpDone is closed when that has exited.
	pump     *replica.Pump
	pumpDone chan struct{}
	offered  *replica.Snapshot // the leader's latest snapshot offer, until it is installed
	snapshot uint64            // index of the latest local snapshot
	// writes and messages hold output that has not been dispatched yet. Messages wait until committed entries are
	// applied, so a peer that learns that an entry is stored here can rely on this replica knowing its group's
	// configuration.
	writes        []*replica.Write
	messages      []*pb.Message
	waiting       []*proposal            // proposals waiting for a leader
	inFlight      map[uint64]*proposal   // proposals in the log, by entry index
	confirmations map[uint64]chan uint64 // Refresh calls, by confirmation round
	confirmRound  uint64
	role          replica.Role
	leader        uint64
	term          uint64
	fatal         error // makes the loop stop, or repair the directory

	// The loop publishes these fields to other goroutines.
	status atomic.Pointer[Status]
	// repairing is set after corruption, until the first data has arrived from the other members.
	repairing atomic.Bool

	mu      sync.Mutex // guards the fields below
	inbox   inbox
	stopped error  // why the loop has exited
	applied uint64 // index of the last applied entry
	waiters []waiter

	wake         chan struct{} // signals new input in the inbox
	stop         chan struct{} // closed by Close
	done         chan struct{} // closed when the loop has exited
	caughtUp     chan struct{} // closed once an entry of this leader's own term is applied, or on stop
	caughtUpOnce sync.Once
	closeOnce    sync.Once
	running      sync.WaitGroup // the loop and the pump
}

// inbox collects the loop's input from other goroutines.
type inbox struct {
	changes  []*proposal
	messages []*pb.Message
	wrote    []*replica.Write // writes that the pump has completed
	calls    []func(*replica.Replica)
	err      error // the pump's failure
}

// wrote is the pump's callback. It passes completed writes, or the failure to write them, to the loop.
func (n *raftNode) wrote(ws []*replica.Write, err error) {
	n.post(func(in *inbox) {
		in.wrote = append(in.wrote, ws...)
		in.err = errors.Join(in.err, err)
	})
}

// Deliver passes Raft messages from peers to the replica.
func (n *raftNode) Deliver(ms []*pb.Message) {
	n.post(func(in *inbox) { in.messages = append(in.messages, ms...) })
}

// post lets put add input to the inbox and wakes the loop. If the replica has stopped, it discards the input and fails
// any proposal in it.
func (n *raftNode) post(put func(*inbox)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	put(&n.inbox)
	if n.stopped != nil {
		for _, c := range n.inbox.changes {
			c.complete(0, n.stopped)
		}
		n.inbox = inbox{}
		return
	}
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// loop drives the replica until it is closed or fails.
func (n *raftNode) loop() {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	defer func() { n.pump.Close() }()
	for {
		n.step()
		if isFileCorruption(n.fatal) {
			n.fatal = n.reopenAfterCorruption(n.fatal)
		}
		if n.fatal != nil {
			n.halt(n.fatal)
			return
		}
		n.dispatch()
		select {
		case <-n.stop:
			n.halt(errs.New(errs.Unavailable, "node is shutting down"))
			return
		case <-n.wake:
		case <-tick.C:
			n.rep.Tick()
		}
		n.feed()
	}
}

// step performs the work that is due and installs a leader's snapshot offer, if any.
func (n *raftNode) step() {
	n.advance()
	offer := n.offered
	if n.offered = nil; offer == nil || n.fatal != nil {
		return
	}
	if n.fatal = n.install(*offer); n.fatal == nil {
		n.advance()
	}
}

// dispatch passes writes to the pump and sends messages to peers.
func (n *raftNode) dispatch() {
	n.pump.Add(n.writes)
	if len(n.messages) > 0 && n.o.Send != nil {
		n.o.Send(n.messages)
	}
	n.writes, n.messages = nil, nil
}

// reopenAfterCorruption reopens the directory after corruption was found at run time, if it can be repaired.
func (n *raftNode) reopenAfterCorruption(cause error) error {
	if !replica.HasPeers(n.o.FS, n.o.Dir) {
		return cause
	}
	n.quiesce()
	if err := n.disk.Close(); err != nil {
		n.o.Logger.Warn("failed to close the corrupt meta group log", "error", err)
	}
	if err := n.openOrRepair(); err != nil {
		return err
	}
	n.startPump()
	if n.o.Changed != nil {
		n.o.Changed()
	}
	return nil
}

// feed empties the inbox into the replica.
func (n *raftNode) feed() {
	n.mu.Lock()
	in := n.inbox
	n.inbox = inbox{}
	n.mu.Unlock()
	if in.err != nil {
		n.fatal = in.err
	}
	for _, w := range in.wrote {
		n.messages = append(n.messages, n.rep.Wrote(w)...)
	}
	for _, msg := range in.messages {
		n.rep.Step(msg)
	}
	for _, call := range in.calls {
		call(n.rep)
	}
	n.queue(in.changes)
}

// maxWaiting limits the proposals that wait for a leader. It is more than a node's callers submit during an election.
const maxWaiting = 1000

// queue adds proposals to the waiting list. If the list is full, it drops abandoned proposals and then rejects the
// newest.
func (n *raftNode) queue(changes []*proposal) {
	n.waiting = append(n.waiting, changes...)
	if len(n.waiting) <= maxWaiting {
		return
	}
	n.waiting = slices.DeleteFunc(n.waiting, func(c *proposal) bool { return c.claimed.Load() })
	for len(n.waiting) > maxWaiting {
		last := len(n.waiting) - 1
		n.waiting[last].complete(0, errs.New(errs.Busy, "%d changes are already waiting for a meta group leader; nothing was changed, retry later", maxWaiting))
		n.waiting = n.waiting[:last]
	}
}

// advance proposes the waiting commands once there is a leader, and processes Raft's output.
func (n *raftNode) advance() {
	n.ready()
	switch {
	case n.role == replica.Leader:
		for _, c := range n.waiting {
			n.start(c)
		}
		n.waiting = nil
	case n.leader != 0:
		for _, c := range n.waiting {
			c.complete(0, errs.New(errs.NoLeader, "this node is not the meta group leader; nothing was changed, retry on the leader"))
		}
		n.waiting = nil
	}
	n.ready()
	n.publish()
}

// start appends a proposal to the leader's log, unless its caller has stopped waiting.
func (n *raftNode) start(c *proposal) {
	if c.claimed.Swap(true) {
		return // the caller has given up and reported that nothing was changed
	}
	data := seglog.AppendRecord(nil, group, n.rep.Next(), kindCommand, c.payload)
	index, term, err := n.rep.Propose(data)
	if err != nil {
		c.complete(0, errs.New(errs.NoLeader, "cannot submit the change to the meta group; nothing was changed: %w", err))
		return
	}
	c.term = term
	n.inFlight[index] = c
}

// ready collects Raft's pending output: writes, messages and snapshot offers. Raft calls Apply meanwhile.
func (n *raftNode) ready() {
	for {
		o, more := n.rep.Ready()
		if o.Fatal != nil {
			n.fatal = o.Fatal
		}
		if !more {
			return
		}
		for i := range o.Offers {
			n.offered = &o.Offers[i]
		}
		n.messages = append(n.messages, o.Messages...)
		if o.Write != nil {
			n.writes = append(n.writes, o.Write)
		}
	}
}

// Apply applies a committed entry and completes the proposal that waits for it.
func (n *raftNode) Apply(e replica.Entry) {
	if n.fatal != nil {
		return // never apply entries after one that failed
	}
	before := n.catalog.state.Load()
	rejection, err := n.catalog.applyEntry(e)
	if err != nil {
		n.fatal = err
		return
	}
	n.repairing.Store(false)
	n.completeProposals(e, rejection)
	n.markApplied(e.Index)
	if n.o.Changed != nil && n.catalog.state.Load() != before {
		n.o.Changed()
	}
	if e.Index >= n.snapshot+cmp.Or(n.o.snapshotEntries, snapshotEntries) {
		n.trim(e.Index)
	}
	if n.role == replica.Leader && e.Term == n.term {
		n.caughtUpOnce.Do(func() { close(n.caughtUp) })
	}
}

// completeProposals completes the proposal of an entry. It also fails pending proposals from earlier terms, which are
// lost because terms never decrease along a log.
func (n *raftNode) completeProposals(e replica.Entry, rejection error) {
	if len(n.inFlight) > 0 {
		n.publish() // so that an acknowledged caller sees its entry in the status
	}
	for index, c := range n.inFlight {
		switch {
		case index == e.Index && c.term == e.Term:
			c.complete(e.Index, rejection)
		case index <= e.Index || c.term < e.Term:
			c.complete(0, errs.New(errs.NoLeader, "leadership changed before the change was replicated; nothing was changed, retry"))
		default:
			continue
		}
		delete(n.inFlight, index)
	}
}

// trim writes a snapshot and deletes the log before it. A failure only costs disk space, and is retried later.
func (n *raftNode) trim(index uint64) {
	s := *n.catalog.state.Load()
	s.Index = index
	if err := saveSnapshot(n.o.FS, n.o.Dir, &s); err != nil {
		n.o.Logger.Error("failed to write meta snapshot; retrying", "error", err)
		return
	}
	n.snapshot = index
	if err := n.disk.Log.Trim(index); err != nil {
		n.o.Logger.Error("failed to trim meta log; retrying", "error", err)
	}
}

// RoleChanged records the current term, role and leader.
func (n *raftNode) RoleChanged(term uint64, role replica.Role, leader uint64) {
	n.term, n.role, n.leader = term, role, leader
}

// halt marks the replica as stopped for the given reason and fails all its proposals.
func (n *raftNode) halt(reason error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = reason
	n.caughtUpOnce.Do(func() { close(n.caughtUp) })
	for _, c := range append(n.inbox.changes, n.waiting...) {
		c.complete(0, reason)
	}
	for _, c := range n.inFlight {
		c.complete(0, errs.New(errs.UnknownOutcome, "meta group stopped; the change may have been applied: %w", reason))
	}
	n.inbox, n.waiters = inbox{}, nil
	last := *n.status.Load()
	last.Role, last.Leader, last.Members = replica.Follower, 0, nil // a stopped replica knows no leader
	n.status.Store(&last)
	close(n.done)
	select {
	case <-n.stop: // stopped by Close
	default:
		n.o.Logger.Error("meta group stopped on this node; fix the cause and restart the node", "error", reason)
	}
}

// Close stops the local replica.
func (n *raftNode) Close() error {
	var err error
	n.closeOnce.Do(func() {
		close(n.stop)
		n.running.Wait()
		err = n.disk.Close()
	})
	return err
}
