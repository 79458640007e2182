package shard

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// cluster is three running, connected replicas on the real disk, one of which may be cut off.
type cluster struct {
	t        *testing.T
	dir      string
	mu       sync.Mutex
	shards   map[uint64]*Shard
	isolated atomic.Uint64
	offers   chan Manifest
}

func (c *cluster) send(ms []*pb.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range ms {
		if to := c.shards[m.GetTo()]; to != nil && m.GetTo() != c.isolated.Load() && m.GetFrom() != c.isolated.Load() {
			to.Deliver([]*pb.Message{m})
		}
	}
}

func (c *cluster) options(id uint64) Options {
	o := newFixture(c.t).o
	o.Replica, o.Voters, o.Send, o.tune, o.CatchUpSegments = id, []uint64{1, 2, 3}, c.send, nil, 1
	o.FS, o.Clock = vfs.OS(), clock.System()
	o.Dir, o.IndexDir = c.shardDir(id), filepath.Join(c.dir, fmt.Sprint(id), "index")
	o.OnSnapshotOffer = func(m Manifest) {
		select {
		case c.offers <- m:
		default:
		}
	}
	return o
}

func (c *cluster) shardDir(id uint64) string { return filepath.Join(c.dir, fmt.Sprint(id), "shard") }

func (c *cluster) open(id uint64) {
	c.t.Helper()
	s, err := Open(c.options(id))
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[id] = s
}

func (c *cluster) close(id uint64) {
	c.mu.Lock()
	s := c.shards[id]
	delete(c.shards, id)
	c.mu.Unlock()
	if err := s.Close(); err != nil {
		c.t.Error(err)
	}
}

// leader waits until a connected replica leads.
func (c *cluster) leader() (leader *Shard) {
	c.t.Helper()
	testkit.Eventually(c.t, "a leader", func() bool {
		for id, s := range c.shards {
			if id != c.isolated.Load() && s.Status().Serving {
				leader = s
			}
		}
		return leader != nil
	})
	return leader
}

// dirSource serves segments from a directory on the real disk.
type dirSource string

func (d dirSource) Fetch(_ context.Context, name string, from int64, onChunk func([]byte) error) error {
	f, err := OpenSegment(vfs.OS(), string(d), 1, name)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<40))
	if err != nil {
		return err
	}
	return onChunk(b[from:])
}

// TestRunningShardCatchesUpBySegments leaves one of three running replicas behind, and handles its snapshot offer as a host would.
func TestRunningShardCatchesUpBySegments(t *testing.T) {
	c := &cluster{t: t, dir: t.TempDir(), shards: map[uint64]*Shard{}, offers: make(chan Manifest, 1)}
	for id := uint64(1); id <= 3; id++ {
		c.open(id)
	}
	defer func() {
		for id := uint64(1); id <= 3; id++ {
			c.close(id)
		}
	}()
	slow := uint64(1)
	if c.leader() == c.shards[slow] {
		slow = 2
	}
	c.isolated.Store(slow)
	sealed := func(s *Shard) int { return len(s.SealedSegments()) }
	n := 0
	add := func() {
		t.Helper()
		n++
		ctx, done := context.WithTimeout(t.Context(), testkit.Timeout)
		defer done()
		testkit.Eventually(t, "the append succeeds", func() bool {
			_, err := c.leader().Append(ctx, one("a", "k", event.Expect{}, fmt.Sprint("id-", n)))
			// A stalled machine causes elections and a sealing backlog.
			if err != nil && !slices.Contains([]errs.Code{errs.NoLeader, errs.UnknownOutcome, errs.Busy}, errs.CodeOf(err)) {
				t.Fatal(err)
			}
			return err == nil
		})
	}
	for sealed(c.leader()) < 6 {
		add()
	}
	c.isolated.Store(0)
	m := <-c.offers
	f := FetchOptions{FS: vfs.OS(), Dir: c.shardDir(slow), Manifest: m, Sources: []Source{dirSource(c.shardDir(m.Sender))}, Limiter: NewRateLimiter(100 << 20)}
	if err := Fetch(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	c.close(slow)
	done, err := Install(c.options(slow).Config, vfs.OS(), c.shardDir(slow), m)
	if err != nil || !done {
		t.Fatal(done, err)
	}
	for _, p := range m.Segments {
		local, err := os.ReadFile(IndexFile(c.shardDir(slow), p.First))
		if err != nil {
			t.Fatal(err)
		}
		remote, err := os.ReadFile(IndexFile(c.shardDir(m.Sender), p.First))
		if err != nil || string(local) != string(remote) {
			t.Fatalf("the index table of %d did not come along: %v", p.First, err)
		}
	}
	c.open(slow)
	c.leader().ReportSnapshot(slow, true)
	add()
	h, _, err := c.shards[slow].Head(t.Context(), []byte("a"), []byte("k"))
	if err != nil || h.Revision != uint64(n) {
		t.Fatalf("revision %d, want %d, %v", h.Revision, n, err)
	}
}
