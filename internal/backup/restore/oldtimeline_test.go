package restore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/restore"
)

func TestRequestForAStreamOfAnOldTimeline(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		before := markTime()
		ids := s.putBy("orders", "a", "ann")
		s.putBy("later", "a", "ann")
		s.finish()

		r, p := w.restore(at(before))
		e := r.eraseLater("orders", "a")
		if e.State != "" || !e.Due.IsZero() || !slices.Contains(e.WarningCodes, "request_not_backed_up") {
			w.t.Errorf("got %+v, want nothing to erase, and a warning about the paused backup", e)
		}
		for e, err := range r.Erasures(w.t.Context(), "orders") {
			w.t.Errorf("got the receipt %+v and the error %v, want neither", e, err)
		}
		for topic, events := range map[string][]string{"orders": ids, "later": nil} {
			_, err := r.Erase(w.t.Context(), topic, []string{"a"}, client.EraseOptions{Events: events})
			if client.CodeOf(err) != client.CodeNotFound || !strings.Contains(err.Error(), "restore") {
				w.t.Errorf("got %v, want not_found with advice about restores", err)
			}
		}
		r.resumeAll()
		r.finish()

		r, _ = w.restore(restore.Request{Timeline: p.Timeline})
		r.wantStream("orders", "a", nil)
		r.wantCopies("a", 0)
	})
}

func TestRequestForAnUnknownStreamWhileTheRepositoryHangs(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		check := func(s *server, limit time.Duration, backups int) {
			w.failStore(memstore.Fault{Delay: 10 * time.Second})
			defer w.store.Inject(nil)
			began := time.Now() // virtual
			all, err := s.Erase(w.t.Context(), "users", []string{"unknown"}, client.EraseOptions{})
			w.must(err)
			if took := time.Since(began); took > limit || len(all[0].Holders) != backups {
				w.t.Errorf("got %+v after %v, want %d backups within %v", all[0].Holders, took, backups, limit)
			}
		}
		check(s, 500*time.Millisecond, 0)
		advanceTime(time.Minute)
		s.finish()
		r, _ := w.restore(restore.Request{})
		r.resumeAll()
		check(r, 2*time.Second, 1)
	})
}

func TestDiscardedEventsAreNotInTheRestoredTopic(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.finish()
		r, _ := w.restore(restore.Request{})
		r.eraseOwner("ann")
		e := r.ownerReceipt("ann")
		namesTopic := slices.ContainsFunc(e.Holders, func(h client.ErasureHolder) bool { return h.Name == "orders" })
		if namesTopic || !strings.Contains(fmt.Sprint(e.Warnings), "may have discarded events of topic orders") {
			w.t.Errorf("got %+v, want a possible loss whose holders omit the topic itself", e)
		}
	})
}

func TestRepeatedReceiptsNameALaterBackup(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "a", "ann")
		s.putBy("orders", "b", "bob")
		before := markTime()
		advanceTime(settleTime)
		s.apply(fmt.Sprintf("{kind: backup, name: second, to: {directory: %q}}", w.t.TempDir()))
		s.eraseOwner("ann")
		s.erase("orders", "b")
		w.must(s.DeleteResource(w.t.Context(), "backup", "second"))
		s.finish()

		r, _ := w.restore(at(before))
		holders := map[string][]client.ErasureHolder{"ann": r.ownerReceipt("ann").Holders, "b": nil}
		for e, err := range r.Erasures(w.t.Context(), "orders", "b") {
			w.must(err)
			holders["b"] = e.Holders
		}
		for subject, got := range holders {
			if !slices.ContainsFunc(got, func(h client.ErasureHolder) bool { return h.Name == "second" }) {
				w.t.Errorf("the receipt for %s names %v, want the backup that the restore has undone", subject, got)
			}
		}
	})
}
