package meta

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/test/testkit"
)

// segments returns the names of the log's files.
func segments(t *testing.T, disk *crashfs.FS) (names []string) {
	t.Helper()
	all, err := disk.List("meta")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range all {
		if filepath.Ext(name) == ".seg" {
			names = append(names, filepath.Join("meta", name))
		}
	}
	slices.Sort(names)
	return names
}

// corruptions returns ways to corrupt a directory, none of which looks like a torn write.
func corruptions(t *testing.T, disk *crashfs.FS) map[string]func(*crashfs.FS) {
	t.Helper()
	segs := segments(t, disk)
	if len(segs) < 2 {
		t.Fatalf("only %v", segs)
	}
	first, last := segs[0], segs[len(segs)-1]
	at := func(name string, pos int64) func(*crashfs.FS) {
		return func(d *crashfs.FS) {
			if err := d.Flip(name, pos); err != nil {
				t.Fatal(err)
			}
		}
	}
	return map[string]func(*crashfs.FS){
		"header":        at(first, 20),
		"newest header": at(last, 20),
		"batch":         at(first, 4096+10),
		"entry":         at(first, 4096+64+40),
		"newest batch":  at(last, 4096+10),
		"snapshot":      at("meta/snapshot", 40),
		"a file":        func(d *crashfs.FS) { _ = d.Remove(first) },
	}
}

// logBuffer collects log output for a test.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (h *logBuffer) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.b.Write(p)
}

func (h *logBuffer) contains(what string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Contains(h.b.String(), what)
}

func (h *logBuffer) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.b.Reset()
}

// TestCorruptionWithPeers corrupts one of three members in each way. It must quarantine its files and recover the state
// from the others.
func TestCorruptionWithPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &testGroup{metas: map[uint64]*Meta{}}
		disks := map[uint64]*crashfs.FS{}
		for id := uint64(1); id <= 3; id++ {
			disks[id] = crashfs.New(id)
			g.start(t, id, disks[id], nil)
		}
		defer func() {
			for _, m := range g.metas {
				_ = m.Close()
			}
		}()
		n := 0
		add := func() {
			t.Helper()
			n++
			name := fmt.Sprintf("topic-%d-%s", n, strings.Repeat("x", 200))
			testkit.Eventually(t, name, func() bool {
				l := g.leader()
				if l == nil {
					return false
				}
				_, err := l.EnsureTopic(t.Context(), name, Layout{})
				return err == nil
			})
		}
		for range 20 {
			add()
		}
		ill := uint64(0)
		for id := range g.metas {
			if id != g.leader().o.Replica {
				ill = id
			}
		}
		disk := disks[ill]
		var log logBuffer
		open := func() (m *Meta) {
			t.Helper()
			o := smallOptions(disk)
			o.Replica, o.Voters, o.Send, o.Logger = ill, []uint64{1, 2, 3}, g.send, slog.New(slog.NewTextHandler(&log, nil))
			m = open(t, o)
			g.mu.Lock()
			g.metas[ill] = m
			g.mu.Unlock()
			return m
		}
		follows := func(m *Meta, what string) {
			t.Helper()
			testkit.Eventually(t, what, func() bool { return m.TopicCount() == n })
		}
		for _, name := range []string{"newest header", "entry", "snapshot", "a file"} {
			m := g.metas[ill]
			// the log may be trimmed until the replica is closed
			for closed := false; !closed || len(segments(t, disk)) < 2; closed = true {
				if closed {
					m = open()
				}
				for follows(m, name); len(segments(t, disk)) < 2; follows(m, name) {
					add()
				}
				if err := m.Close(); err != nil {
					t.Fatal(err)
				}
			}
			log.reset()
			corruptions(t, disk)[name](disk)
			m = open()
			if ready, reason := m.Ready(); !ready && !strings.Contains(reason, "corrupt") || !log.contains("moving it aside") {
				t.Fatalf("%s: readiness reason %q, log %q", name, reason, log.b.String())
			}
			follows(m, name+": it recovers the state")
			add()
			follows(m, name+": it follows again")
			if ready, reason := m.Ready(); !ready {
				t.Fatalf("%s: %s", name, reason)
			}
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
			log.reset()
			if follows(open(), name+": after a restart, too"); log.contains("corrupt") {
				t.Fatalf("%s: %s", name, log.b.String())
			}
		}
	})
}

// TestSnapshotNotNeeded corrupts the snapshot of a sole member whose log is still complete. Nothing may be lost.
func TestSnapshotNotNeeded(t *testing.T) {
	disk := crashfs.New(1)
	o := options(disk)
	o.snapshotEntries = 5
	m := open(t, o)
	for i := range 7 {
		if _, err := m.EnsureTopic(t.Context(), fmt.Sprint("topic-", i), Layout{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(m.Close(), disk.Flip("meta/snapshot", 40)); err != nil {
		t.Fatal(err)
	}
	m = open(t, o)
	if err := m.Close(); err != nil || m.TopicCount() != 7 {
		t.Fatalf("%d topics, %v", m.TopicCount(), err)
	}
}

// TestCorruptionWithoutPeers corrupts a sole member. It must fail to open and report the location and the remedy.
func TestCorruptionWithoutPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		created := crashfs.New(1)
		m := open(t, smallOptions(created))
		for i := 0; i < 20 || len(segments(t, created)) < 2; i++ {
			if _, err := m.EnsureTopic(t.Context(), fmt.Sprintf("topic-%d-%s", i, strings.Repeat("x", 200)), Layout{}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the log is trimmed after the change is acknowledged
		}
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		for name, damage := range corruptions(t, created) {
			disk := created.Clone()
			damage(disk)
			_, err := Open(smallOptions(disk))
			wantCode(t, err, errs.Corrupt)
			if e := errs.As(err); e.Details["file"] == "" || !strings.Contains(e.Message, "restore the directory") {
				t.Fatalf("%s: %v, %v", name, err, e.Details)
			}
		}
	})
}

// TestRepairCrashAtEveryStep simulates a power failure at every operation of a repair. The directory must open, in
// doubt about all its former entries.
func TestRepairCrashAtEveryStep(t *testing.T) {
	created := crashfs.New(1)
	o := smallOptions(created)
	m := open(t, o)
	for i := range 12 {
		if _, err := m.EnsureTopic(t.Context(), fmt.Sprint("old-", i), Layout{}); err != nil {
			t.Fatal(err)
		}
	}
	last := m.disk.Log.Last()
	st := m.disk.State.Load()
	st.Conf.Voters = []uint64{1, 2, 3}
	if err := m.disk.State.Update(func(h *replica.HardState) { *h = st }); err != nil {
		t.Fatal(err)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if err := created.Flip(segments(t, created)[0], 4096+10); err != nil {
		t.Fatal(err)
	}
	for n := 1; ; n++ {
		disk := created.Clone()
		faults := faultfs.New(disk)
		faults.FailNth(n)
		o := smallOptions(faults)
		o.Voters = []uint64{1, 2, 3}
		m, failed := Open(o)
		if failed == nil {
			_ = m.Close()
		}
		for _, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			o := smallOptions(crashed)
			o.Voters = []uint64{1, 2, 3}
			m, err := Open(o)
			if err != nil {
				t.Fatalf("operation %d: %v", n, err)
			}
			if len(m.disk.State.Load().Conf.Voters) != 3 || m.TopicCount() > 0 || m.disk.RestrictionIndex() < last || m.Status().Role == replica.Leader {
				t.Fatalf("operation %d: %d topics, a doubt up to %d, and the log had %d", n, m.TopicCount(), m.disk.RestrictionIndex(), last)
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
