package meta

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func options(fsys vfs.FS) Options {
	return Options{
		FS: fsys, Dir: "meta", Replica: 1, Voters: []uint64{1}, MaxTopics: 1000, Clock: clock.NewManual(time.Unix(1_700_000_000, 0)),
		Logger: slog.New(slog.DiscardHandler),
	}
}

// smallOptions returns options with which the log rolls, snapshots and trims within a few changes.
func smallOptions(fsys vfs.FS) Options {
	o := options(fsys)
	o.segmentBytes, o.snapshotEntries = 4<<10, 5
	return o
}

func open(t *testing.T, o Options) *Meta {
	t.Helper()
	m, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func wantCode(t *testing.T, err error, want errs.Code) {
	t.Helper()
	if err == nil || errs.CodeOf(err) != want {
		t.Fatalf("got %v, want %s", err, want)
	}
}

// TestTopicsSurviveRestart creates and deletes topics, and checks the result after a restart and a power failure.
func TestTopicsSurviveRestart(t *testing.T) {
	disk := crashfs.New(1)
	o := options(disk)
	o.MaxTopics = 3
	m := open(t, o)
	for _, name := range []string{"b", "a", "c"} {
		if created, err := m.EnsureTopic(t.Context(), name, Layout{}); err != nil || !created {
			t.Fatalf("%s: %v, %v", name, created, err)
		}
	}
	if created, err := m.EnsureTopic(t.Context(), "a", Layout{}); err != nil || created {
		t.Fatalf("again: %v, %v", created, err)
	}
	_, err := m.EnsureTopic(t.Context(), "d", Layout{})
	wantCode(t, err, errs.TooLarge)
	wantCode(t, m.DeleteTopic(t.Context(), "none"), errs.NotFound)
	if err := m.DeleteTopic(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	want, more := m.Topics("", "", 10)
	if len(want) != 2 || more || want[0].Name != "a" || want[1].Name != "c" {
		t.Fatalf("%v, %v", want, more)
	}
	if page, more := m.Topics("", "a", 0); len(page) != 0 || !more {
		t.Fatalf("%v, %v", page, more)
	}
	crashed := disk.CrashKeepSynced()
	_ = m.Close()
	m = open(t, options(crashed))
	defer m.Close()
	if got, _ := m.Topics("", "", 10); !cmp.Equal(got, want) {
		t.Fatalf("after a power failure: %v, want %v", got, want)
	}
}

// TestChangesAreOrdered makes many concurrent changes. Each must get its own outcome, and none may be lost.
func TestChangesAreOrdered(t *testing.T) {
	disk := crashfs.New(1)
	m := open(t, smallOptions(disk))
	var group sync.WaitGroup
	for w := range 4 {
		group.Go(func() {
			for i := range 20 {
				if _, err := m.EnsureTopic(t.Context(), fmt.Sprintf("t%d-%d", w, i), Layout{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	if n := m.TopicCount(); n != 80 {
		t.Fatalf("%d topics, want 80", n)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if n, corruptions, err := Verify(disk, "meta"); err != nil || n != 80 || len(corruptions) > 0 {
		t.Fatalf("%d topics, %v, %v", n, corruptions, err)
	}
}

// TestCursorsAreConditional moves cursors with and without a condition.
func TestCursorsAreConditional(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	set := func(position string, expect *string) error {
		_, err := m.SetCursor(t.Context(), "c", position, "", expect)
		return err
	}
	empty, p1, p2 := "", "p1", "p2"
	wantCode(t, set("p1", &p2), errs.Conflict)
	if err := errors.Join(set("p1", &empty), set("p2", &p1)); err != nil {
		t.Fatal(err)
	}
	err := set("p3", &p1)
	wantCode(t, err, errs.Conflict)
	if got := errs.As(err).Details["actual_position"]; got != "p2" {
		t.Fatalf("the conflict reports position %q", got)
	}
	wantCode(t, m.DeleteCursor(t.Context(), "none"), errs.NotFound)
	if err := m.DeleteCursor(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	if _, ok := m.Cursor("c"); ok {
		t.Fatal("a deleted cursor is there")
	}
}

// runChanges creates and deletes topics until an operation fails. acked holds the acknowledged state, and maybe the one
// unacknowledged change.
func runChanges(o Options) (acked map[string]bool, maybe string, err error) {
	acked = map[string]bool{}
	m, err := Open(o)
	if err != nil {
		return acked, "", err
	}
	defer m.Close()
	for i := range 40 {
		// Long names fill segments.
		name := fmt.Sprintf("topic-%d-%s", i, strings.Repeat("x", 300))
		if _, err := m.EnsureTopic(context.Background(), name, Layout{}); err != nil {
			return acked, name, err
		}
		acked[name] = true
		if i%3 == 2 {
			if err := m.DeleteTopic(context.Background(), name); err != nil {
				return acked, name, err
			}
			delete(acked, name)
		}
	}
	return acked, "", nil
}

// TestStopsAtEveryOperation fails the n-th and all later disk operations, for every n and across snapshots and trims,
// and then simulates a power failure. Every acknowledged change must survive, and no other may appear.
func TestStopsAtEveryOperation(t *testing.T) {
	testkit.Slow(t, "crashes at every disk operation")
	for n := 1; ; n++ {
		disk := crashfs.New(uint64(n))
		faults := faultfs.New(disk)
		faults.FailNth(n)
		acked, maybe, err := runChanges(smallOptions(faults))
		for i, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			m, openErr := Open(smallOptions(crashed))
			if openErr != nil {
				t.Fatalf("operation %d, crash %d: %v", n, i, openErr)
			}
			checkTopics(t, fmt.Sprintf("operation %d, crash %d", n, i), m, acked, maybe)
			if _, err := m.EnsureTopic(t.Context(), "after", Layout{}); err != nil {
				t.Fatalf("operation %d, crash %d: %v", n, i, err)
			}
			later := crashed.Clone()
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
			if _, corruptions, err := Verify(crashed, "meta"); err != nil || len(corruptions) > 0 {
				t.Fatalf("operation %d, crash %d: %v, %v", n, i, corruptions, err)
			}
			m = open(t, smallOptions(later.CrashKeepSynced()))
			checkTopics(t, fmt.Sprintf("operation %d, crash %d, and another", n, i), m, acked, maybe)
			if _, ok := m.Topic("after"); !ok {
				t.Fatalf("operation %d, crash %d: a change acknowledged after the crash is lost", n, i)
			}
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if err == nil {
			t.Logf("%d operations", n-1)
			return
		}
	}
}

func checkTopics(t *testing.T, name string, m *Meta, acked map[string]bool, maybe string) {
	t.Helper()
	topics, _ := m.Topics("topic-", "", 1000)
	found := map[string]bool{}
	for _, topic := range topics {
		if found[topic.Name] = true; !acked[topic.Name] && topic.Name != maybe {
			t.Fatalf("%s: topic %.12s was deleted, or never made", name, topic.Name)
		}
	}
	for topic := range acked {
		if !found[topic] && topic != maybe {
			t.Fatalf("%s: topic %.12s is lost", name, topic)
		}
	}
}

// TestTrimBeforeHeaderCommit trims all but one segment, whose headers do not yet record that the trimmed entries were
// committed.
func TestTrimBeforeHeaderCommit(t *testing.T) {
	for every := uint64(1); every < 30; every++ {
		disk := crashfs.New(1)
		o := smallOptions(disk)
		o.snapshotEntries = every
		acked, _, err := runChanges(o)
		if err != nil {
			t.Fatal(err)
		}
		m := open(t, smallOptions(disk.CrashKeepSynced()))
		checkTopics(t, fmt.Sprint("every ", every), m, acked, "")
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestSnapshotLost deletes the snapshot of a trimmed log. Both Verify and the next start must report corruption.
func TestSnapshotLost(t *testing.T) {
	disk := crashfs.New(1)
	if _, _, err := runChanges(smallOptions(disk)); err != nil {
		t.Fatal(err)
	}
	if err := disk.Remove("meta/snapshot"); err != nil {
		t.Fatal(err)
	}
	_, _, err := Verify(disk, "meta")
	wantCode(t, err, errs.Corrupt)
	_, err = Open(smallOptions(disk))
	wantCode(t, err, errs.Corrupt)
}

// TestDeleteOrUse marks and deletes topics. Whichever comes first wins, also after a restart.
func TestDeleteOrUse(t *testing.T) {
	disk := crashfs.New(1)
	m := open(t, options(disk))
	for _, name := range []string{"used", "empty"} {
		if _, err := m.EnsureTopic(t.Context(), name, Layout{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.UseTopics(t.Context(), []string{"used"}); err != nil {
		t.Fatal(err)
	}
	if err := m.DeleteTopic(t.Context(), "empty"); err != nil {
		t.Fatal(err)
	}
	wantCode(t, m.UseTopics(t.Context(), []string{"used", "empty"}), errs.Unavailable)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	m = open(t, options(disk.CrashKeepSynced()))
	defer m.Close()
	wantCode(t, m.DeleteTopic(t.Context(), "used"), errs.Conflict)
	if _, ok := m.Topic("used"); !ok || !m.Used([]byte("used")) || m.Used([]byte("empty")) {
		t.Fatal("the mark is lost")
	}
}

// TestSnapshotCorruption flips every byte of a snapshot and truncates it at every length. Each must be reported as
// corruption, with its location.
func TestSnapshotCorruption(t *testing.T) {
	disk := crashfs.New(1)
	s := newState()
	s.Index = 7
	s.Topics.Set("a", Topic{Name: "a", Shard: 1})
	if err := errors.Join(disk.MkdirAll("meta"), saveSnapshot(disk, "meta", s)); err != nil {
		t.Fatal(err)
	}
	whole, err := disk.Bytes("meta/snapshot")
	if err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		b := append([]byte(nil), whole...)
		b[i] ^= 0x20
		if _, err := decodeSnapshot("snapshot", b); errs.CodeOf(err) != errs.Corrupt {
			t.Fatalf("byte %d: %v", i, err)
		}
		if _, err := decodeSnapshot("snapshot", whole[:i]); errs.CodeOf(err) != errs.Corrupt {
			t.Fatalf("cut at %d: %v", i, err)
		}
	}
	if got, err := loadSnapshot(disk, "meta"); err != nil || encoded(t, got) != encoded(t, s) {
		t.Fatalf("%+v, %v", got, err)
	}
}

// TestFailedSyncStops fails a sync. That change has an unknown outcome, later ones fail immediately, and the group
// reports that it has stopped. In virtual time, the log cannot become idle and sync a mark before that change.
func TestFailedSyncStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := crashfs.New(1)
		faults := faultfs.New(disk)
		m := open(t, options(faults))
		if _, err := m.EnsureTopic(t.Context(), "a", Layout{}); err != nil {
			t.Fatal(err)
		}
		faults.Fail(faultfs.Rule{Op: faultfs.SyncData})
		_, err := m.EnsureTopic(t.Context(), "b", Layout{})
		wantCode(t, err, errs.UnknownOutcome)
		_, err = m.EnsureTopic(t.Context(), "c", Layout{})
		wantCode(t, err, errs.Unavailable)
		if ready, reason := m.Ready(); ready || reason == "" {
			t.Fatal("a stopped group reports that it is ready")
		}
		_ = m.Close()
		m = open(t, options(disk.Crash()))
		defer m.Close()
		if _, ok := m.Topic("a"); !ok {
			t.Fatal("an acknowledged topic is lost")
		}
	})
}

// TestRaftInvariantStopsReplica checks that a violated Raft invariant stops only the meta replica, which reports the
// reason.
func TestRaftInvariantStopsReplica(t *testing.T) {
	o := smallOptions(crashfs.New(1))
	o.Voters = []uint64{1, 2, 3}
	m := open(t, o)
	m.Deliver([]*pb.Message{{Type: pb.MsgStorageApplyResp.Enum(), From: new(raft.LocalApplyThread), To: new(uint64(1)), Entries: []*pb.Entry{{Index: new(uint64(100))}}}})
	<-m.done
	if ready, reason := m.Ready(); ready || !strings.Contains(reason, "inconsistent") {
		t.Fatalf("ready %v: %s", ready, reason)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
}

// The last entry may be a new leader's empty entry. It must count as applied after a restart, or its waiters would
// block until the next change.
func TestAppliedIndexSurvivesRestart(t *testing.T) {
	o := options(crashfs.New(1))
	stepped := func() *Stepped {
		s, err := OpenStepped(o, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := stepped()
	for range 100 { // until it leads and has written its first entry
		s.Tick()
		if _, err := s.Advance(); err != nil {
			t.Fatal(err)
		}
		if err := s.Store(s.PendingWrites()); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(s.Mark(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s = stepped(); s.m.disk.LoadableIndex() == 0 || s.m.applied != s.m.disk.LoadableIndex() {
		t.Errorf("%d counts as applied, of %d", s.m.applied, s.m.disk.LoadableIndex())
	}
}
