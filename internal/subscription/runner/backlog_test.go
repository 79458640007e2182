package runner

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// forEachPausedSink runs a test for each sink type, with a paused subscription that is created after three events.
func forEachPausedSink(t *testing.T, test func(t *testing.T, m *Subscriptions, log *subscriptiontest.MemLog, resume func())) {
	for name, spec := range map[string]string{"http": subscriptiontest.WebhookSpec, "postgres": postgresSpec, "sqlite": sqliteSpec} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, log, to := &fakeResources{}, subscriptiontest.NewMemLog(), subscription.OpenedSink{TxSink: subscriptiontest.NewMemTable()}
				if name == "http" {
					to = subscription.OpenedSink{Sink: &subscriptiontest.MemSink{}}
				}
				log.Add("orders", "a", "Paid", 3)
				d.set(subscriptionResource("mails", 1, true, spec))
				m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{name: to})
				test(t, m, log, func() {
					d.set(subscriptionResource("mails", 1, false, spec))
					<-time.After(time.Hour)
				})
			})
		})
	}
}

func backlog(t *testing.T, m *Subscriptions, log *subscriptiontest.MemLog) Backlog {
	t.Helper()
	all, err := m.Backlogs(t.Context(), 1, log, 3)
	if err != nil || len(all) != 1 {
		t.Fatalf("%+v, %v", all, err)
	}
	return all[0]
}

// TestTrimmedBeforeFirstEvent checks that a subscription that was paused before its first event stops if retention
// deletes its pending events.
func TestTrimmedBeforeFirstEvent(t *testing.T) {
	forEachPausedSink(t, func(t *testing.T, m *Subscriptions, log *subscriptiontest.MemLog, resume func()) {
		if b := backlog(t, m, log); b.Position != 0 {
			t.Errorf("want a backlog at position 0, got %+v", b)
		}
		log.Trim(3)
		resume()
		if s := singleLaneStatus(t, m); s.State != subscription.Stopped || !strings.HasPrefix(s.Reason, trimmedPrefix) {
			t.Errorf("it is %s at %v: %s", s.State, s.Position, s.Reason)
		}
	})
}

// TestBacklogAfterRestart checks that the backlog of a paused subscription starts at the position to which an operator
// has rewound it.
func TestBacklogAfterRestart(t *testing.T) {
	forEachPausedSink(t, func(t *testing.T, m *Subscriptions, log *subscriptiontest.MemLog, _ func()) {
		for _, at := range []uint64{3, 0} {
			from := event.Point{Kind: event.AtPosition, Position: log.Position(int(at))}
			if _, err := m.Restart(t.Context(), "mails", nil, RestartOptions{From: from}); err != nil {
				t.Fatal(err)
			}
			<-time.After(minFlushInterval)
			all, err := m.Backlogs(t.Context(), 1, log, 3)
			if waits := len(all) == 1 && all[0].Position == 0; err != nil || waits != (at == 0) {
				t.Errorf("from offset %d: %+v, %v", at, all, err)
			}
		}
	})
}
