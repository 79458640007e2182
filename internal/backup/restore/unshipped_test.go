package restore_test

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/notice"
)

const notBackedUp = string(notice.RequestNotBackedUp)

func TestUploadsOfACopyDoNotShipARequest(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		staging, _ := w.resumed(s.backupStatus().Timeline)
		w.must(s.PauseBackup(w.t.Context(), ""))
		advanceTime(settleTime)
		s.eraseOwner("ann")
		staging.putBy("orders", "a", "bob")
		staging.finish()
		if codes := s.ownerReceipt("ann").WarningCodes; !slices.Contains(codes, notBackedUp) {
			w.t.Errorf("the receipt has the warnings %q, want %s", codes, notBackedUp)
		}
	})
}

func TestRequestThatOnlyChangesTheCauseNeedsAnUpload(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "a", "bob")
		s.deleteStream("orders", "a")
		s.eraseOwner("ann") // sets a deadline for the deletion
		w.must(s.PauseBackup(w.t.Context(), ""))
		advanceTime(settleTime)
		if codes := s.eraseLater("orders", "a").WarningCodes; !slices.Contains(codes, notBackedUp) {
			w.t.Errorf("the response has the warnings %q, want %s", codes, notBackedUp)
		}
	})
}

func TestUploadsOfTheOriginalShipOnlyInheritedRequests(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.eraseOwner("inherited")
		r, _ := w.restore(restore.Request{})
		r.eraseOwner("new")
		s.putBy("orders", "a", "bob")
		s.finish()
		for owner, want := range map[string]bool{"inherited": false, "new": true} {
			codes := r.ownerReceipt(owner).WarningCodes
			if slices.Contains(codes, notBackedUp) != want {
				w.t.Errorf("the %s request has the warnings %q; want %s: %t", owner, codes, notBackedUp, want)
			}
		}
	})
}
