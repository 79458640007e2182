package transport

import (
	"context"
	"errors"
	"io"
	"log"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/test/testkit"
)

// member is an in-memory Raft replica, driven by a goroutine over a node's transport.
type member struct {
	*node
	id        uint64
	raft      *raft.RawNode
	store     *raft.MemoryStorage
	in        chan []*raftpb.Message
	proposals chan []byte
	tick      chan struct{}
	stop      chan struct{}
	wg        sync.WaitGroup
	once      sync.Once
	isLeader  atomic.Bool
	term      atomic.Uint64
	stored    atomic.Int64 // committed entries with data
}

func startMember(t *testing.T, known *addressBook, id uint64, peers []uint64) *member {
	t.Helper()
	m := &member{id: id, store: raft.NewMemoryStorage(), in: make(chan []*raftpb.Message, 1024), proposals: make(chan []byte, 64), tick: make(chan struct{}), stop: make(chan struct{})}
	if err := m.store.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{ConfState: &raftpb.ConfState{Voters: peers}, Index: new(uint64(1)), Term: new(uint64(1))}}); err != nil {
		t.Fatal(err)
	}
	var err error
	m.raft, err = raft.NewRawNode(&raft.Config{ID: id, ElectionTick: 10, HeartbeatTick: 2, Storage: m.store, Applied: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}})
	if err != nil {
		t.Fatal(err)
	}
	m.node = start(t, known, id, "")
	m.h.deliver = func(_ uint32, ms []*raftpb.Message) {
		select {
		case m.in <- ms:
		case <-m.stop:
		}
	}
	m.wg.Go(m.run)
	t.Cleanup(m.shutdown)
	return m
}

func (m *member) shutdown() {
	m.once.Do(func() { close(m.stop) })
	m.wg.Wait()
}

func (m *member) run() {
	notify := map[uint64]int{}
	for {
		select {
		case <-m.stop:
			return
		case <-m.tick:
			m.raft.Tick()
			for _, to := range []uint64{1, 2, 3} { // losses that the transport has reported since the last pass
				if n := m.lossReports(1, to, false); n > notify[to] {
					notify[to] = n
					m.raft.ReportUnreachable(to)
				}
			}
		case ms := <-m.in:
			for _, one := range ms {
				_ = m.raft.Step(one)
			}
		case b := <-m.proposals:
			_ = m.raft.Propose(b)
		}
		m.ready()
	}
}

func (m *member) ready() {
	for m.raft.HasReady() {
		rd := m.raft.Ready()
		_ = m.store.Append(rd.Entries)
		if rd.HardState != nil {
			_ = m.store.SetHardState(rd.HardState)
			m.term.Store(rd.HardState.GetTerm())
		}
		if rd.SoftState != nil {
			m.isLeader.Store(rd.SoftState.RaftState == raft.StateLeader)
		}
		m.Send(1, rd.Messages)
		for _, e := range rd.CommittedEntries {
			if len(e.GetData()) > 0 {
				m.stored.Add(1)
			}
		}
		m.raft.Advance(rd)
	}
}

// startTicks advances the members' Raft clocks in lockstep. Each tick first waits for a round trip between two idle
// nodes, so a stalled machine slows the clocks down, whereas heartbeats that queue behind bulk traffic cause an election.
func startTicks(t *testing.T, members []*member) {
	idle, _ := pair(t)
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for retry.Sleep(t.Context(), 50*time.Millisecond) == nil {
			_, _ = idle.Call(t.Context(), 2, "probe", nil) // the peer responds that the method is unknown
			for _, m := range members {
				select {
				case m.tick <- struct{}{}:
				case <-m.stop:
				}
			}
		}
	})
}

// A group keeps its leader and term while a file is fetched from the leader at full speed and large entries are
// proposed. When the leader stops, the group elects another and continues.
func TestRaftGroupStableDuringBulkTransfer(t *testing.T) {
	t.Parallel()
	known := newAddressBook()
	ids := []uint64{1, 2, 3}
	members := map[uint64]*member{}
	for _, id := range ids {
		members[id] = startMember(t, known, id, ids)
	}
	startTicks(t, slices.Collect(maps.Values(members)))
	leader := func() (l *member) {
		testkit.Eventually(t, "a leader", func() bool {
			for _, m := range members {
				if m.isLeader.Load() {
					l = m
				}
			}
			return l != nil
		})
		return l
	}
	old := leader()
	old.file("1/seg", 8<<20)
	ctx, enough := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for id, m := range members {
		if id != old.id {
			wg.Go(func() { m.fetchWhile(ctx, t, old.id) })
		}
	}
	const many, size = 150, 128 << 10
	term := old.term.Load()
	for i := range many {
		old.proposals <- make([]byte, size)
		if i%50 == 49 {
			testkit.Eventually(t, "committed everywhere", func() bool {
				for _, m := range members {
					if m.stored.Load() < int64(i+1) {
						return false
					}
				}
				return true
			})
		}
	}
	if now := old.term.Load(); now != term || !old.isLeader.Load() {
		t.Errorf("term %d became %d during bulk traffic", term, now)
	}
	enough()
	wg.Wait()
	old.shutdown()
	old.kill(t)
	delete(members, old.id)
	next := leader()
	next.proposals <- []byte("more")
	testkit.Eventually(t, "the group makes progress", func() bool { return next.stored.Load() == many+1 })
}

func (m *member) fetchWhile(ctx context.Context, t *testing.T, from uint64) {
	for ctx.Err() == nil {
		f, err := m.Fetch(ctx, from, 1, "seg", Resume{})
		for err == nil {
			_, err = f.Next()
		}
		if f != nil {
			f.Close()
		}
		if !errors.Is(err, io.EOF) && ctx.Err() == nil {
			t.Error(err)
			return
		}
	}
}
