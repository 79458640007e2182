package restore_test

import (
	"testing"
	"time"
)

// TestAnchorWithEqualRecordedTimes reuses a key while recorded time waits for a clock that was briefly ahead.
func TestAnchorWithEqualRecordedTimes(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.clock.ahead.Store(int64(50 * time.Second))
		s.put("orders", "ahead", 1)
		s.clock.ahead.Store(0)
		bob := s.putBy("orders", "reused", "bob")
		s.putBy("orders", "claimed", "")
		before := advanceTime(settleTime)
		advanceTime(settleTime)
		s.deleteStream("orders", "reused")
		s.putBy("orders", "reused", "ann")
		s.putBy("orders", "claimed", "ann")
		s.eraseOwner("ann")
		s.finish()

		r, p := w.restore(at(before))
		r.wantStream("orders", "reused", bob)
		r.wantStream("orders", "claimed", nil)
		if len(p.Erasures) != 1 {
			w.t.Errorf("the plan repeats %+v, want only orders/claimed", p.Erasures)
		}
	})
}
