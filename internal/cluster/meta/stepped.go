package meta

import (
	"encoding/json"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

// Stepped is a meta group replica without goroutines, for the simulator. The caller decides when time passes, when a
// write reaches the disk and which messages arrive. It uses the same state machine, log and snapshot installation as a
// running Meta.
type Stepped struct {
	m *Meta
}

// OpenStepped opens the directory. segment is the segment size in bytes, and every is the number of entries between
// snapshots.
func OpenStepped(o Options, segment int64, every uint64) (*Stepped, error) {
	o.segmentBytes, o.snapshotEntries = segment, every
	m, err := openIdle(o)
	if err != nil {
		return nil, err
	}
	return &Stepped{m: m}, nil
}

// Pending is a proposal that waits for its outcome.
type Pending struct{ ch *proposal }

// Outcome returns the index of the proposal's entry, or its error. decided is false while it is pending.
func (p *Pending) Outcome() (index uint64, err error, decided bool) {
	select {
	case o := <-p.ch.done:
		return o.index, o.err, true
	default:
		return 0, nil, false
	}
}

// CursorCommand returns the command that moves a cursor; see Meta.SetCursor.
func CursorCommand(name, position string, expect *string) ([]byte, error) {
	return json.Marshal(command{SetCursor: &setCursor{Cursor: Cursor{Name: name, Position: position}, Expect: expect}})
}

// Propose proposes a command on this replica; see Meta.Propose.
func (s *Stepped) Propose(payload []byte) *Pending {
	ch := &proposal{payload: payload, done: make(chan outcome, 1)}
	s.m.post(func(in *inbox) { in.changes = append(in.changes, ch) })
	return &Pending{ch}
}

// RequestCommitIndex sends one of the requests of Meta.Refresh. The channel receives the confirmed index, if any.
func (s *Stepped) RequestCommitIndex() <-chan uint64 {
	index := make(chan uint64, 1)
	s.m.requestCommitIndex(s.m.rep, index)
	return index
}

// Receive queues a Raft message from a peer.
func (s *Stepped) Receive(m *pb.Message) { s.m.Deliver([]*pb.Message{m}) }

// Tick advances time by one tick.
func (s *Stepped) Tick() { s.m.rep.Tick() }

// Advance performs the work that is due and returns the messages for the caller to send. An error stops the replica.
func (s *Stepped) Advance() ([]*pb.Message, error) {
	s.m.feed()
	s.m.step()
	ms := s.m.messages
	s.m.messages = nil
	return ms, s.m.fatal
}

// PendingWrites returns the number of writes that wait for the disk.
func (s *Stepped) PendingWrites() int { return len(s.m.writes) }

// Store makes the first n waiting writes durable, as the pump would.
func (s *Stepped) Store(n int) error {
	ws := s.m.writes[:n]
	s.m.writes = s.m.writes[n:]
	err := s.m.disk.Store(ws)
	if err == nil {
		s.m.wrote(ws, nil)
	}
	return err
}

// Mark writes a durable mark.
func (s *Stepped) Mark() error { return s.m.disk.Mark(s.m.rep.Status().Commit) }

// Status returns the replica's current status.
func (s *Stepped) Status() Status { return s.m.Status() }

// Cursor returns a cursor by name.
func (s *Stepped) Cursor(name string) (Cursor, bool) { return s.m.Cursor(name) }

// State returns the applied index and a canonical encoding of the state, for comparing replicas.
func (s *Stepped) State() (applied uint64, state []byte, err error) {
	st := *s.m.state.Load()
	st.Index = 0 // Depending on snapshots, it may or may not include entries without a command.
	state, err = json.Marshal(&st)
	return s.m.applied, state, err
}

// Entries returns the entries in [lo, hi) that the log still has.
func (s *Stepped) Entries(lo, hi uint64) (all []replica.Entry, err error) {
	for lo = max(lo, s.m.disk.Log.First()); lo < hi; {
		es, err := s.m.disk.Log.Entries(lo, hi, 1<<30)
		if err != nil {
			return nil, err
		}
		all = append(all, es...)
		lo += uint64(len(es))
	}
	return all, nil
}

// Transfer transfers leadership to another voter.
func (s *Stepped) Transfer(to uint64) { s.m.rep.Transfer(to) }

// Close closes the log.
func (s *Stepped) Close() error { return s.m.disk.Close() }
