package runner

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// countingDatabase is a SQL database whose subscriptions count their events in one table.
type countingDatabase struct {
	mu    sync.Mutex
	rows  map[subscription.Lane]subscription.Row
	count int
}

func rowKey(l subscription.Lane) subscription.Lane {
	l.Name = ""
	return l
}

func (d *countingDatabase) Load(_ context.Context, l subscription.Lane) (subscription.Row, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rows[rowKey(l)], nil
}

func (d *countingDatabase) Verify(ctx context.Context, l subscription.Lane, known subscription.Row) error {
	if row, _ := d.Load(ctx, l); row.Counter != known.Counter {
		return subscription.ErrCheckpointConflict
	}
	return nil
}

func (d *countingDatabase) Commit(_ context.Context, l subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.rows[rowKey(l)].Counter != known.Counter {
		return subscription.ErrCheckpointConflict
	}
	d.rows[rowKey(l)] = subscription.Row{Counter: known.Counter + 1, Cursor: next}
	d.count += len(events)
	return nil
}

func (d *countingDatabase) ListCheckpoints(context.Context, uint32) (map[subscription.Lane][]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := map[subscription.Lane][]byte{}
	for l, row := range d.rows {
		all[l] = row.Cursor
	}
	return all, nil
}

func (*countingDatabase) Pause(context.Context, subscription.Lane, bool) error { return nil }
func (*countingDatabase) Close()                                               {}

// swap replaces the database's contents, and returns the previous checkpoints.
func (d *countingDatabase) swap(rows map[subscription.Lane]subscription.Row, count int) map[subscription.Lane]subscription.Row {
	d.mu.Lock()
	defer d.mu.Unlock()
	rows, d.rows, d.count = d.rows, rows, count
	return rows
}

func (d *countingDatabase) want(t *testing.T, count int) {
	t.Helper()
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.count != count {
		t.Fatalf("the count is %d, want %d", d.count, count)
	}
}

// startCounting runs the subscription balances until it has counted two events.
func startCounting(t *testing.T) (*Subscriptions, *fakeResources, *subscriptiontest.MemLog, *countingDatabase) {
	d, log, db := &fakeResources{}, subscriptiontest.NewMemLog(), &countingDatabase{rows: map[subscription.Lane]subscription.Row{}}
	d.set(subscriptionResource("balances", 1, false, subscriptiontest.BalancesSpec))
	m := startSubscriptionsWith(t, d, log, subscription.OpenedSink{TxSink: db})
	log.Add("orders", "a", "Paid", 2)
	db.want(t, 2)
	return m, d, log, db
}

func recreatedResource(name, spec string) resource.Resource {
	r := subscriptionResource(name, 2, false, spec)
	r.ID = name + "_2"
	return r
}

func TestNewLaneDoesNotRepeatStatements(t *testing.T) {
	readded := subscriptionResource("balances", 2, false, subscriptiontest.BalancesSpec)
	readded.Scopes = []resource.Scope{{}, {Topics: []string{"orders"}}}
	for name, next := range map[string]resource.Resource{
		"same definition":   recreatedResource("balances", subscriptiontest.BalancesSpec),
		"other statement":   recreatedResource("balances", strings.Replace(subscriptiontest.BalancesSpec, "+ 1", "+ 2", 1)),
		"other name":        recreatedResource("totals", subscriptiontest.BalancesSpec),
		"more lanes":        recreatedResource("balances", strings.Replace(subscriptiontest.BalancesSpec, "{", `{"lanes":2,`, 1)),
		"topic added again": readded,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, d, log, db := startCounting(t)
				d.set(next)
				db.want(t, 2)
				if err := m.Resume(t.Context(), next.Name, nil); errs.CodeOf(err) != errs.Invalid {
					t.Errorf("Resume returned %v", err)
				}
				if _, err := m.Restart(t.Context(), next.Name, nil, RestartOptions{}); errs.CodeOf(err) != errs.Invalid {
					t.Errorf("Restart returned %v", err)
				}
				db.want(t, 2)
				if _, err := m.Restart(t.Context(), next.Name, nil, RestartOptions{From: event.Point{Kind: event.End}}); err != nil {
					t.Fatal(err)
				}
				log.Add("orders", "a", "Paid", 1)
				db.want(t, 3)
			})
		})
	}
}

func TestNewLaneOfOtherTopicsStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, d, log, db := startCounting(t)
		log.Add("refunds", "a", "Paid", 4)
		log.Add("orders", "a", "Paid", 1)
		db.want(t, 3)
		d.set(recreatedResource("balances", strings.Replace(subscriptiontest.BalancesSpec, "orders", "refunds", 1)))
		db.want(t, 7)
	})
}

func TestLostCheckpointDoesNotRepeatStatements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, log, db := startCounting(t)
		saved := db.swap(map[subscription.Lane]subscription.Row{}, 2)
		log.Add("orders", "a", "Paid", 1)
		db.want(t, 2)
		if s := stateOf(t, m, "balances"); s.State != subscription.Stopped || !strings.Contains(s.Reason, "--emptied") {
			t.Errorf("%+v", s)
		}
		if err := m.Resume(t.Context(), "balances", nil); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("Resume returned %v", err)
		}
		if _, err := m.Restart(t.Context(), "balances", nil, RestartOptions{}); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("Restart returned %v", err)
		}
		db.want(t, 2)
		db.swap(saved, 2)
		if err := m.Resume(t.Context(), "balances", nil); err != nil {
			t.Fatal(err)
		}
		db.want(t, 3)
	})
}

// TestIdleLaneDetectsRestore restores the database to an earlier checkpoint while no events arrive.
func TestIdleLaneDetectsRestore(t *testing.T) {
	for _, waits := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m, _, log, db := startCounting(t)
			lane := subscription.Lane{Subscription: "balances_1", Shard: 1}
			dump, _ := db.Load(t.Context(), lane)
			log.Add("orders", "a", "Paid", 3)
			db.want(t, 5)
			db.swap(map[subscription.Lane]subscription.Row{lane: dump}, 2)
			if !waits {
				<-time.After(verifyInterval + time.Second)
			} else if err := m.Wait(t.Context(), "balances", nil); err != nil {
				t.Fatal(err)
			}
			db.want(t, 5)
		})
	}
}
