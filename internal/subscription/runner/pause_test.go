package runner

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func stateOf(t *testing.T, m *Subscriptions, name string) lane.Status {
	t.Helper()
	lanes, err := m.Lanes(t.Context(), name)
	if err != nil || len(lanes) != 1 {
		t.Fatalf("%+v %v", lanes, err)
	}
	return lanes[0]
}

// TestPauseFlagFencesWorker checks that the pause flag in the sink fences a worker that is unaware of the pause, and that
// delivery continues after a resume.
func TestPauseFlagFencesWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, table := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.MemTable{Counts: map[string]int{}}
		d.set(subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec))
		m := startSubscriptionsWith(t, d, log, subscription.OpenedSink{TxSink: table})
		log.Add("orders", "a", "Paid", 2)
		synctest.Wait()
		if err := m.Pause(t.Context(), "orders", nil); err != nil {
			t.Fatal(err)
		}
		log.Add("orders", "a", "Paid", 2)
		synctest.Wait()
		if s := stateOf(t, m, "orders"); table.Len() != 2 || s.State != subscription.Stopped || !strings.Contains(s.Reason, "resume") {
			t.Fatalf("%d events, %+v", table.Len(), s)
		}
		if err := m.Replay(t.Context(), "orders", subscription.HoldKey{}); errs.CodeOf(err) != errs.Conflict {
			t.Errorf("Replay must not end the pause: %v", err)
		}
		if err := m.Resume(t.Context(), "orders", nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if table.Len() != 4 || table.Times("a/1") != 1 {
			t.Errorf("%v", table.Counts)
		}
	})
}

// TestReplacedTableStopsSubscription checks that a subscription stops when its table is replaced, and continues only after an operator
// resumes or restarts it.
func TestReplacedTableStopsSubscription(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d, log, table := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.MemTable{Counts: map[string]int{}}
			d.set(subscriptionResource("orders", 1, false, subscriptiontest.OrderTableSpec))
			m := startSubscriptionsWith(t, d, log, subscription.OpenedSink{TxSink: table})
			log.Add("orders", "a", "Paid", 2)
			synctest.Wait()
			table.Mu.Lock()
			table.Replaced = true
			table.Mu.Unlock()
			log.Add("orders", "a", "Paid", 1)
			synctest.Wait()
			if err := m.Replay(t.Context(), "orders", subscription.HoldKey{}); errs.CodeOf(err) != errs.Conflict || table.Len() != 2 {
				t.Fatalf("%d events; Replay returned %v", table.Len(), err)
			}
			want := 1
			if restarts {
				want = 2
				if _, err := m.Restart(t.Context(), "orders", nil, RestartOptions{From: event.Point{Kind: event.Start}}); err != nil {
					t.Fatal(err)
				}
			} else if err := m.Resume(t.Context(), "orders", nil); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if table.Times("a/1") != want || table.Times("a/3") != 1 {
				t.Errorf("restarted: %v, %v", restarts, table.Counts)
			}
		})
	}
}

// TestRewindWithStatements checks that custom statements are never applied twice. A rewind is allowed only before the
// first event, or after the tables were emptied during a pause.
func TestRewindWithStatements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, table := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.MemTable{Counts: map[string]int{}}
		d.set(subscriptionResource("balances", 1, false, subscriptiontest.BalancesSpec))
		m := startSubscriptionsWith(t, d, log, subscription.OpenedSink{TxSink: table})
		back := func(to RestartOptions, want errs.Code) {
			t.Helper()
			to.From = event.Point{Kind: event.Start}
			for _, to.DryRun = range []bool{true, false} {
				if _, err := m.Restart(t.Context(), "balances", nil, to); errs.CodeOf(err) != want {
					t.Errorf("%+v: %v", to, err)
				}
			}
			synctest.Wait()
		}
		log.Add("others", "a", "Paid", 3)
		synctest.Wait()
		back(RestartOptions{}, "")
		log.Add("orders", "a", "Paid", 2)
		synctest.Wait()
		back(RestartOptions{}, errs.Invalid)
		back(RestartOptions{Emptied: true}, errs.Invalid)
		d.set(subscriptionResource("balances", 1, true, subscriptiontest.BalancesSpec))
		synctest.Wait()
		if err := m.Pause(t.Context(), "balances", nil); err != nil {
			t.Fatal(err)
		}
		back(RestartOptions{}, errs.Invalid)
		back(RestartOptions{Emptied: true}, "")
		if table.Times("a/1") != 1 || !table.Row.Paused {
			t.Errorf("%v %+v", table.Counts, table.Row)
		}
		var at subscription.Checkpoint
		if err := at.Apply(table.Row.Cursor); err != nil || at.Position.Offset != 0 {
			t.Errorf("%+v %v", at, err)
		}
		d.set(subscriptionResource("balances", 1, false, subscriptiontest.BalancesSpec))
		if err := m.Resume(t.Context(), "balances", nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if table.Times("a/1") != 2 || table.Times("a/2") != 2 {
			t.Errorf("%v", table.Counts)
		}
	})
}
