package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// resumed restores a timeline and resumes the backup. It returns the node and the ID of its timeline.
func (w *testEnv) resumed(timeline string) (*server, string) {
	w.t.Helper()
	s, _ := w.restore(restore.Request{Timeline: timeline})
	w.must(s.ResumeBackup(w.t.Context(), "", false))
	advanceTime(settleTime)
	return s, s.backupStatus().Timeline
}

// lose removes the objects whose keys contain any of the strings.
func (w *testEnv) lose(texts ...string) {
	for _, key := range w.store.Keys() {
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(key, text) }) {
			w.store.Lose(key)
		}
	}
}

// wantErasures fails the test unless a restore repeats the erasures of exactly these keys, each followed by its origin.
func (w *testEnv) wantErasures(q restore.Request, want ...string) *restore.Plan {
	w.t.Helper()
	p, err := w.prepare(newDisk(), q)
	w.must(err)
	var got []string
	for _, e := range p.Erasures {
		got = append(got, e.Key, e.Timeline)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the plan repeats %v, want %v; the other timelines are %+v", got, want, p.OtherTimelines)
	}
	return p
}

// TestCopyOfPausedCluster checks that a cluster that writes no checkpoints is not mistaken for its copy's predecessor,
// neither while the copy's timeline exists, nor by a restore of the copy, nor after the timeline's deletion.
func TestCopyOfPausedCluster(t *testing.T) {
	testkit.Slow(t, "runs three clusters")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		s.put("people", "ann", 1)
		s.put("people", "bo", 1)
		advanceTime(settleTime)
		w.must(s.PauseBackup(ctx, ""))
		original := s.backupStatus().Timeline
		staging, copied := w.resumed(original)
		staging.erase("people", "ann")
		staging.stop()
		q := restore.Request{Timeline: original}
		if p := w.wantErasures(q); !slices.Equal(p.OtherTimelines, []restore.OtherTimeline{{ID: copied, OmittedErasures: 1}}) || p.AccessTimeline != original {
			w.t.Errorf("the plan is %+v", p)
		}
		w.wantErasures(restore.Request{Timeline: original, IncludeTimelines: []string{copied}}, "ann", copied)
		w.must(s.DeleteBackupTimeline(ctx, "", copied))
		w.wantErasures(q)

		staging, copied = w.resumed(original)
		staging.stop()
		s.stop()
		advanceTime(settleTime)
		staging, _ = w.resumed(copied)
		staging.erase("people", "bo")
		staging.stop()
		w.wantErasures(q)
		_, err := w.prepare(newDisk(), restore.Request{})
		w.wantError(err, errs.Invalid, "--timeline")
	})
}

// TestShortLivedCopy plans the restore of an idle cluster as soon as its copy has written a checkpoint.
func TestShortLivedCopy(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("people", "ann", 1)
		s.rarely()
		original := s.backupStatus().Timeline
		staging, _ := w.restore(restore.Request{})
		staging.erase("people", "ann")
		w.must(staging.ResumeBackup(w.t.Context(), "", false))
		for staging.backupStatus().StoredBytes == 0 {
			advanceTime(10 * time.Millisecond)
		}
		w.wantErasures(restore.Request{Timeline: original})
	})
}

// TestCopyResumesAfterOriginalStopped checks that a copy does not become a successor by resuming its backup late.
func TestCopyResumesAfterOriginalStopped(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("people", "ann", 1)
		advanceTime(settleTime)
		staging, first := w.restore(restore.Request{})
		staging.put("people", "tester", 1)
		s.put("people", "bo", 1)
		s.finish()
		advanceTime(settleTime)
		w.must(staging.ResumeBackup(w.t.Context(), "", false))
		staging.erase("people", "ann")
		advanceTime(2 * settleTime)

		_, err := w.prepare(newDisk(), restore.Request{})
		w.wantError(err, errs.Invalid, "select one with --timeline")
		want := []restore.OtherTimeline{{ID: staging.backupStatus().Timeline, OmittedErasures: 1}}
		if p := w.wantErasures(restore.Request{Timeline: first.Timeline}); !slices.Equal(p.OtherTimelines, want) || p.AccessTimeline != first.Timeline {
			w.t.Errorf("the plan is %+v", p)
		}
	})
}

// TestCopyCannotDeleteNewerTimeline checks that a restart of the original, during which it answers no roll call, does not
// expose a timeline that it began after the copy's.
func TestCopyCannotDeleteNewerTimeline(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		first := s.backupStatus().Timeline
		staging, _ := w.resumed(first)
		w.must(s.ResumeBackup(ctx, "", true))
		advanceTime(settleTime)
		second := s.backupStatus().Timeline
		s.stop()
		for _, timeline := range []string{first, second} {
			if err := staging.DeleteBackupTimeline(ctx, "", timeline); err == nil || !strings.Contains(err.Error(), "may still be running") {
				w.t.Errorf("deleting timeline %s returned %v", timeline, err)
			}
		}
	})
}

// TestSuccessorOfOriginalDoesNotContinueCopy restores the original after both it and its copy have stopped.
func TestSuccessorOfOriginalDoesNotContinueCopy(t *testing.T) {
	testkit.Slow(t, "runs three clusters")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("people", "ann", 1)
		advanceTime(settleTime)
		first := s.backupStatus().Timeline
		staging, copied := w.resumed(first)
		staging.stop()
		s.stop()
		advanceTime(settleTime)
		s, second := w.resumed(first)
		s.erase("people", "ann")
		s.stop()
		w.wantErasures(restore.Request{Timeline: first}, "ann", second)
		w.wantErasures(restore.Request{Timeline: copied})
	})
}

// TestSuccessor checks what the successor of a cluster contributes to a restore of its past.
func TestSuccessor(t *testing.T) {
	testkit.Slow(t, "runs three clusters")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		s.put("people", "ann", 1)
		_, err := s.EnableAccessControl(ctx, 0, true)
		w.must(err)
		first := s.backupStatus().Timeline
		s.stop()
		advanceTime(settleTime)
		s, second := w.resumed(first)
		s.erase("people", "ann")
		_, err = s.DisableAccessControl(ctx)
		w.must(err)
		advanceTime(settleTime)

		q := restore.Request{Timeline: first}
		w.wantError(w.wantErasures(q, "ann", second).MissingChoices()[0], errs.Conflict, "--include-timeline "+second)
		if p := w.wantErasures(restore.Request{Timeline: first, IncludeTimelines: []string{second}}, "ann", second); len(p.MissingChoices()) > 0 || p.AccessMode != "permissive" {
			w.t.Errorf("the plan is %+v", p)
		}
		if p := w.wantErasures(restore.Request{Timeline: first, ExcludeTimelines: []string{second}}); p.AccessMode != "enforced" {
			w.t.Errorf("the plan is %+v", p)
		}
		w.store.Inject(func(_ memstore.Op, key string) memstore.Fault {
			if strings.HasPrefix(key, second+"/catalogs/") {
				return memstore.Fault{Err: memstore.ErrUnavailable}
			}
			return memstore.Fault{}
		})
		_, err = w.prepare(newDisk(), q)
		w.wantError(err, errs.Unavailable, "--exclude-timeline "+second)
		w.store.Inject(nil)

		w.must(s.ResumeBackup(ctx, "", true))
		advanceTime(settleTime)
		w.must(s.DeleteBackupTimeline(ctx, "", second))
		s.stop()
		w.wantErasures(q, "ann", second)
		w.lose("/heartbeat", "deleted-timelines/") // older releases write neither
		w.wantErasures(restore.Request{Timeline: first, ExcludeTimelines: []string{w.wantErasures(restore.Request{}).Timeline}}, "ann", second)
	})
}

// TestUnreadableTimeline checks that a timeline without its catalogs blocks neither its successor nor its predecessor.
func TestUnreadableTimeline(t *testing.T) {
	testkit.Slow(t, "runs three clusters")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("people", "ann", 1)
		first := s.backupStatus().Timeline
		s.stop()
		advanceTime(settleTime)
		s, second := w.resumed(first)
		s.erase("people", "ann")
		s.stop()
		advanceTime(settleTime)
		s, third := w.resumed(second)
		s.put("people", "bo", 1)
		during := markTime()
		s.finish()
		w.lose(second+"/inventories/", second+"/meta/", second+"/checkpoints/00000000000000000001")

		for _, q := range []restore.Request{{}, {Timeline: third}, at(during)} {
			if p := w.wantErasures(q); p.Timeline != third || p.DamagedCheckpoint != "" {
				w.t.Errorf("the plan is %+v", p)
			}
		}
		if p := w.wantErasures(restore.Request{Timeline: first, ExcludeTimelines: []string{third}}, "ann", second); p.DamagedCheckpoint == "" {
			w.t.Errorf("the plan has no warning: %+v", p)
		}
		_, err := w.prepare(newDisk(), restore.Request{Timeline: second})
		w.wantError(err, errs.Corrupt, "/inventories/")
	})
}
