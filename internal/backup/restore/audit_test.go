package restore_test

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// A restore keeps callers and the audit resource. It repeats a later erasure even in the audit log.
func TestRestoreOfCallers(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.apply("{kind: audit, name: main, callers: [orders], topic: audit}")
		callers := func(topic, key string) (all []client.Caller) {
			for e, err := range s.Read(w.t.Context(), client.StreamScope(topic, key), client.ReadOptions{}).All() {
				w.must(err)
				all = append(all, e.Caller)
			}
			return all
		}
		s.put("orders", "a", 25)
		writer := callers("orders", "a")[0]
		var attempt string
		for key := range s.read(client.TopicScope("audit")) {
			attempt = key
		}
		target := markTime()
		advanceTime(settleTime)
		w.must(s.DeleteResource(w.t.Context(), "audit", "main"))
		s.erase("audit", attempt)
		s.finish()

		s, _ = w.restore(at(target))
		s.apply("{kind: topic, name: another}")
		s.put("orders", "a", 1)
		if got := callers("orders", "a"); writer.IsZero() || !slices.Equal(got, slices.Repeat([]client.Caller{writer}, 26)) {
			w.t.Errorf("callers: %v, want %v", got, writer)
		}
		s.wantStream("audit", attempt, nil)
		receipts := 0
		for receipt, err := range s.Erasures(w.t.Context(), "audit") {
			w.must(err)
			if receipt.Caller == (client.Caller{Subject: "server", Via: "restore"}) {
				receipts++
			}
		}
		if receipts != 1 {
			w.t.Errorf("%d receipts name the restore, want 1", receipts)
		}
	})
}
