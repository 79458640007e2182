package shard

import (
	"runtime"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

// mailbox carries input from any goroutine to the main loop. Once the loop has stopped, the mailbox fails every request
// with the reason, so that no caller waits forever. It is safe for concurrent use.
type mailbox struct {
	admission *admission    // completes the appends that are rejected
	wakeCh    chan struct{} // signals the loop that there is input
	halted    chan struct{} // closed when the loop stops

	mu      sync.Mutex
	inbox   inbox
	spare   inbox // buffers for the next inbox
	stopped error // why the loop stopped, or nil while it runs
}

// inbox collects the input that other goroutines post to the loop.
type inbox struct {
	tasks    []*task          // new appends
	resolved []*task          // appends whose lookups were repeated
	barriers []*readBarrier   // read barriers
	messages []*pb.Message    // Raft messages from peers
	wrote    []*replica.Write // writes that are now durable
	removals []*removal
	calls    []func(*replica.Replica) // functions to run on the Raft replica
	err      error                    // a failed write, which stops the shard
}

// post calls put to add input to the inbox, and wakes the loop. If the loop has stopped, the input is rejected with the
// reason instead.
func (m *mailbox) post(put func(*inbox)) {
	m.add(put)
	m.wake()
}

// postBarrier posts a read barrier. Only the first one in the inbox wakes the loop, and it yields before that, so that
// reads that have arrived together share one round of messages.
func (m *mailbox) postBarrier(q *readBarrier) {
	first := false
	m.add(func(in *inbox) {
		first = len(in.barriers) == 0
		in.barriers = append(in.barriers, q)
	})
	if first {
		runtime.Gosched()
		m.wake()
	}
}

// add is like post, but does not wake the loop.
func (m *mailbox) add(put func(*inbox)) {
	m.mu.Lock()
	put(&m.inbox)
	err := m.stopped
	var in inbox
	if err != nil {
		in, m.inbox = m.inbox, inbox{}
	}
	m.mu.Unlock()
	if err != nil {
		m.reject(in, err)
	}
}

// wake makes the loop run another step, even without input.
func (m *mailbox) wake() { wake(m.wakeCh) }

// postWritten posts the writes that the disk writer has made durable. A non-nil err stops the shard.
func (m *mailbox) postWritten(ws []*replica.Write, err error) {
	m.post(func(in *inbox) {
		in.wrote = append(in.wrote, ws...)
		if err != nil {
			in.err = err
		}
	})
}

// swap returns the inbox and replaces it with an empty one. Its buffers are reused two swaps later.
func (m *mailbox) swap() inbox {
	m.mu.Lock()
	defer m.mu.Unlock()
	in := m.inbox
	m.inbox = m.spare
	m.spare = inbox{tasks: in.tasks[:0], wrote: in.wrote[:0]}
	return in
}

// reject fails the appends, barriers and removals in an inbox with err, and discards its other input.
func (m *mailbox) reject(in inbox, err error) {
	for _, t := range append(in.tasks, in.resolved...) {
		t.call.Err = err
		m.admission.finish(t)
	}
	for _, q := range in.barriers {
		q.err = err
		q.finish()
	}
	for _, r := range in.removals {
		r.err = err
		r.finish()
	}
}

// close makes all later requests fail with reason, and returns the input that the loop has not taken. first is false if
// the mailbox was already closed.
func (m *mailbox) close(reason error) (unread inbox, first bool) {
	m.mu.Lock()
	if first = m.stopped == nil; first {
		m.stopped = reason
	}
	unread, m.inbox = m.inbox, inbox{}
	m.mu.Unlock()
	if first {
		close(m.halted)
	}
	return unread, first
}

// err returns the reason why the loop stopped, or nil while it runs.
func (m *mailbox) err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stopped
}
