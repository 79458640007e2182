package subscription

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	orderTable = `{"topic":"orders","to":{"postgres":{"url":"postgres://db.example/x","table":"orders"}}}`
	balances   = `{"topic":"orders","to":{"postgres":{"url":"postgres://db.example/x","statements":{"Paid":{"sql":"update balance set total = total + 1"}}}}}`
)

func stateOf(t *testing.T, m *Subscriptions, name string) Status {
	t.Helper()
	lanes, err := m.Lanes(t.Context(), name)
	if err != nil || len(lanes) != 1 {
		t.Fatalf("%+v %v", lanes, err)
	}
	return lanes[0]
}

// TestPauseInTheRow checks that the pause flag in the sink fences a worker that is unaware of the pause, and that
// delivery continues after a resume.
func TestPauseInTheRow(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, table := &fakeResources{}, newMemLog(), &memTable{counts: map[string]int{}}
		d.set(hook("orders", 1, false, orderTable))
		m := leadTo(t, d, log, Receiver{TxSink: table})
		log.append("orders", "a", "Paid", 2)
		synctest.Wait()
		if err := m.Pause(t.Context(), "orders", nil); err != nil {
			t.Fatal(err)
		}
		log.append("orders", "a", "Paid", 2)
		synctest.Wait()
		if s := stateOf(t, m, "orders"); table.len() != 2 || s.State != Stopped || !strings.Contains(s.Reason, "resume") {
			t.Fatalf("%d events, %+v", table.len(), s)
		}
		if err := m.Replay(t.Context(), "orders", HoldKey{}); errs.CodeOf(err) != errs.Conflict {
			t.Errorf("Replay must not end the pause: %v", err)
		}
		if err := m.Resume(t.Context(), "orders", nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if table.len() != 4 || table.times("a/1") != 1 {
			t.Errorf("%v", table.counts)
		}
	})
}

// TestAReplacedTable checks that a subscription stops when its table is replaced, and continues only after an operator
// resumes or restarts it.
func TestAReplacedTable(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		testkit.Bubble(t, func(t *testing.T) {
			d, log, table := &fakeResources{}, newMemLog(), &memTable{counts: map[string]int{}}
			d.set(hook("orders", 1, false, orderTable))
			m := leadTo(t, d, log, Receiver{TxSink: table})
			log.append("orders", "a", "Paid", 2)
			synctest.Wait()
			table.mu.Lock()
			table.replaced = true
			table.mu.Unlock()
			log.append("orders", "a", "Paid", 1)
			synctest.Wait()
			if err := m.Replay(t.Context(), "orders", HoldKey{}); errs.CodeOf(err) != errs.Conflict || table.len() != 2 {
				t.Fatalf("%d events; Replay returned %v", table.len(), err)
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
			if table.times("a/1") != want || table.times("a/3") != 1 {
				t.Errorf("restarted: %v, %v", restarts, table.counts)
			}
		})
	}
}

// TestRewindWithStatements checks that custom statements are never applied twice. A rewind is allowed only before the
// first event, or after the tables were emptied during a pause.
func TestRewindWithStatements(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, table := &fakeResources{}, newMemLog(), &memTable{counts: map[string]int{}}
		d.set(hook("balances", 1, false, balances))
		m := leadTo(t, d, log, Receiver{TxSink: table})
		back := func(to RestartOptions, want errs.Code) {
			t.Helper()
			to.From = event.Point{Kind: event.Start}
			for _, to.Dry = range []bool{true, false} {
				if _, err := m.Restart(t.Context(), "balances", nil, to); errs.CodeOf(err) != want {
					t.Errorf("%+v: %v", to, err)
				}
			}
			synctest.Wait()
		}
		log.append("others", "a", "Paid", 3)
		synctest.Wait()
		back(RestartOptions{}, "")
		log.append("orders", "a", "Paid", 2)
		synctest.Wait()
		back(RestartOptions{}, errs.Invalid)
		back(RestartOptions{Emptied: true}, errs.Invalid)
		d.set(hook("balances", 1, true, balances))
		synctest.Wait()
		if err := m.Pause(t.Context(), "balances", nil); err != nil {
			t.Fatal(err)
		}
		back(RestartOptions{}, errs.Invalid)
		back(RestartOptions{Emptied: true}, "")
		if table.times("a/1") != 1 || !table.row.Paused {
			t.Errorf("%v %+v", table.counts, table.row)
		}
		var at Cursor
		if err := at.Fold(table.row.Cursor); err != nil || at.Position.Offset != 0 {
			t.Errorf("%+v %v", at, err)
		}
		d.set(hook("balances", 1, false, balances))
		if err := m.Resume(t.Context(), "balances", nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if table.times("a/1") != 2 || table.times("a/2") != 2 {
			t.Errorf("%v", table.counts)
		}
	})
}
