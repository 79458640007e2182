package meta

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// testGroup is a group of three connected members, one of which may be cut off. Its tests run in virtual time, so that a
// stalled machine causes no election or timeout.
type testGroup struct {
	mu       sync.Mutex
	metas    map[uint64]*Meta
	isolated atomic.Uint64
}

func (g *testGroup) send(ms []*pb.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range ms {
		if to := g.metas[m.GetTo()]; to != nil && m.GetTo() != g.isolated.Load() && m.GetFrom() != g.isolated.Load() {
			to.Deliver([]*pb.Message{m})
		}
	}
}

func (g *testGroup) start(t *testing.T, id uint64, disk *crashfs.FS, changed func()) *Meta {
	o := smallOptions(disk)
	o.Replica, o.Voters, o.Send, o.Changed = id, []uint64{1, 2, 3}, g.send, changed
	m := open(t, o)
	g.mu.Lock()
	g.metas[id] = m
	g.mu.Unlock()
	return m
}

func (g *testGroup) leader() *Meta {
	for id, m := range g.metas {
		if s := m.Status(); s.Role == replica.Leader && id != g.isolated.Load() {
			return m
		}
	}
	return nil
}

// TestLaggingFollowerInstallsSnapshot isolates a member until the leader has trimmed the entries that it needs. It must install the leader's
// snapshot and follow again, also after a restart.
func TestLaggingFollowerInstallsSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &testGroup{metas: map[uint64]*Meta{}}
		disks := map[uint64]*crashfs.FS{}
		var notified atomic.Bool
		for id := uint64(1); id <= 3; id++ {
			disks[id] = crashfs.New(id)
			g.start(t, id, disks[id], func() { notified.Store(true) })
		}
		defer func() {
			for _, m := range g.metas {
				_ = m.Close()
			}
		}()
		testkit.Eventually(t, "a leader", func() bool { return g.leader() != nil })
		slow := uint64(1)
		if g.leader().o.Replica == slow {
			slow = 2
		}
		g.isolated.Store(slow)
		n := 0
		add := func() {
			t.Helper()
			n++
			name := fmt.Sprintf("topic-%d", n)
			testkit.Eventually(t, name, func() bool {
				l := g.leader()
				if l == nil {
					return false
				}
				_, err := l.EnsureTopic(t.Context(), name, Layout{})
				return err == nil
			})
		}
		m := g.metas[slow]
		for g.leader().disk.Log.First() < 20 {
			add()
		}
		notified.Store(false)
		g.isolated.Store(0)
		testkit.Eventually(t, "it caught up", func() bool { return m.TopicCount() == n })
		testkit.Eventually(t, "Changed is called", notified.Load)
		add()
		testkit.Eventually(t, "it follows", func() bool { return m.TopicCount() == n })
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		if first := m.disk.Log.First(); first < 10 {
			t.Fatalf("its log begins with %d: it caught up by entries, and this tests nothing", first)
		}
		add()
		m = g.start(t, slow, disks[slow], nil)
		testkit.Eventually(t, "it caught up after a restart", func() bool { return m.TopicCount() == n })
	})
}

// TestInstallCrashAtEveryStep simulates a power failure at every operation. The directory must open with either the
// old or the new state.
func TestInstallCrashAtEveryStep(t *testing.T) {
	created := crashfs.New(1)
	m := open(t, smallOptions(created))
	for i := range 12 {
		if _, err := m.EnsureTopic(t.Context(), fmt.Sprint("old-", i), Layout{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	s := newState()
	s.Index = 500
	s.Topics.Set("new", Topic{Name: "new"})
	in := &installation{State: s, Term: 9, Conf: replica.Conf{Voters: []uint64{1}}, ConfIndex: 400}
	for n := 1; ; n++ {
		disk := created.Clone()
		faults := faultfs.New(disk)
		faults.FailNth(n)
		log := seglog.Options{FS: faults, Dir: "meta", Shard: group, SegmentBytes: 4 << 10}
		failed := writeIntent(faults, "meta", in)
		if failed == nil {
			failed = finishInstall(log)
		}
		for _, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			m := open(t, smallOptions(crashed))
			_, installed := m.Topic("new")
			if _, old := m.Topic("old-11"); old == installed || failed == nil && !installed {
				t.Fatalf("operation %d: new state %v, old state %v", n, installed, old)
			}
			if st := m.disk.State.Load(); installed && (st.ConfIndex != 400 || st.Term < 9 || m.disk.Log.First() != 501) {
				t.Fatalf("operation %d: %+v, first %d", n, st, m.disk.Log.First())
			}
			if _, err := m.EnsureTopic(t.Context(), "more", Layout{}); err != nil {
				t.Fatal(err)
			}
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if failed == nil {
			return
		}
	}
}

func TestInstallationCorruption(t *testing.T) {
	s := newState()
	s.Index = 3
	disk := crashfs.New(1)
	if err := disk.MkdirAll("meta"); err != nil {
		t.Fatal(err)
	}
	if err := writeIntent(disk, "meta", &installation{State: s, Term: 1}); err != nil {
		t.Fatal(err)
	}
	b, err := disk.Bytes("meta/" + intentName)
	if err != nil {
		t.Fatal(err)
	}
	for i := range b {
		c := append([]byte(nil), b...)
		c[i] ^= 1
		if _, err := decodeInstallation("note", c); err == nil {
			t.Fatalf("byte %d is not covered", i)
		}
	}
	s.Index = 0
	if err := writeIntent(disk, "meta", &installation{State: s}); err != nil {
		t.Fatal(err)
	}
	_, err = Open(smallOptions(disk))
	wantCode(t, err, errs.Corrupt)
}
