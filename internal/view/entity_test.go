package view_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/test/testcluster"
)

type (
	account struct {
		Sum   int64    `json:"sum"`
		Notes []string `json:"notes"`
	}
	deposit struct {
		N    int64  `json:"n"`
		Note string `json:"note"`
	}
	deposited deposit
)

// accounts returns an entity whose state is the sum of its deposits times factor.
func accounts(snapshotEvery int, version uint32, factor int64) *client.Entity[account, deposit, deposited] {
	return &client.Entity[account, deposit, deposited]{
		Kind: "account", SnapshotEvery: snapshotEvery, StateVersion: version, NewLife: true,
		Decide: func(_ account, c deposit, _ *client.About) (client.Decision[deposited], error) {
			return client.Decision[deposited]{Events: []deposited{deposited(c)}}, nil
		},
		Fold: func(s account, e deposited) account {
			return account{Sum: s.Sum + factor*e.N, Notes: append(s.Notes[:len(s.Notes):len(s.Notes)], e.Note)}
		},
		Commands: client.Commands[deposit]{"Deposit": deposit{}}, Events: client.Events[deposited]{"Deposited": {0: deposited{}}},
	}
}

// serve attaches a handler until stop is called or the test ends.
func (c *cluster) serve(kind client.Kind) (stop func()) { return c.serveThrough(c.db, kind) }

func (c *cluster) serveThrough(db *client.Client, kind client.Kind) (stop func()) {
	c.t.Helper()
	return testcluster.Serve(c.t, db, client.Service{Name: "accounts", Kinds: []client.Kind{kind}})
}

func (c *cluster) deposit(key string, n int64, note string) {
	c.t.Helper()
	_, err := accounts(0, 0, 1).Send(c.t.Context(), c.db, key, deposit{n, note}, "")
	c.must(err)
}

type countedStates struct {
	maintain.States
	m *member
}

func (s countedStates) After(
	ctx context.Context, kind, key string, revision uint64, snapshot *event.State, version *uint32,
) (*event.State, error) {
	state, err := s.States.After(ctx, kind, key, revision, snapshot, version)
	got := s.intercept(key, statebatch.Result{State: state, Err: err})
	return got.State, got.Err
}

func (s countedStates) Read(ctx context.Context, b *statebatch.Batch) error {
	deliver := b.Deliver
	b.Deliver = func(i int, got statebatch.Result) error {
		if !strings.HasPrefix(fmt.Sprint(got.Err), "no handler is attached, and") {
			got = s.intercept(string(b.Events[i].Key), got)
		}
		if delay := time.Duration(s.m.stateDelay.Load()); delay > 0 {
			wait(delay)
			got.Took += delay
			if delay > b.Timeout {
				got.Err = errs.New(errs.Unavailable, "timed out")
			}
		}
		return deliver(i, got)
	}
	return s.States.Read(ctx, b)
}

// intercept counts a state, and applies the member's faults to it.
func (s countedStates) intercept(key string, got statebatch.Result) statebatch.Result {
	s.m.loads.Add(1)
	if err := s.m.stateFailure.Load(); err != nil && key == "bad" {
		return statebatch.Result{Err: *err}
	}
	return got
}

const balancesView = `{kind: view, name: balances, topic: account, with_state: true, columns: {sum: state.sum, notes: state.notes}}`

func TestBuildLoadsEachEntityOnce(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.serve(accounts(-1, 0, 1))
		for range 6 { // several batches
			for key := range 10 {
				c.put("account", fmt.Sprint(key), "Deposited", strings.Fields(strings.Repeat(`{"n":1} `, 60))...)
			}
		}
		c.apply(balancesView)
		n.want("balances", "select count(*), min(sum), max(revision) from balances", "10|360|360")
		if loads := n.loads.Load(); loads != 10 {
			t.Errorf("the build loaded %d states for 10 entities", loads)
		}
	})
}

func TestViewWithoutHandler(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView + "\n---\n{kind: view, name: deposits, topic: account, per_event: true, columns: {n: data.n}}")
		stop := c.serve(accounts(-1, 0, 1))
		c.deposit("ann", 1, "ann-secret")
		c.deposit("bob", 2, "bob-note")
		n.want("balances", "select key, sum from balances order by key", "ann|1", "bob|2")
		stop()
		c.put("account", "bob", "Deposited", `{"n":3}`)

		n.wantUnavailable("balances", "no handler is attached")
		n.want("deposits", "select sum(n) from deposits", "6")
		rows, _, err := n.query(t.Context(), view.Request{Views: []string{"balances", "deposits"}, Stale: true}, "select sum(sum) from balances")
		if err != nil || rows[0] != "3" {
			t.Errorf("a stale query returned %v, %v", rows, err)
		}
		c.Await("the view is reported", func() bool { return n.hasProblem(health.ViewStalled, "balances") })

		_, err = c.db.Erase(t.Context(), "account", []string{"ann"}, client.EraseOptions{Now: true})
		c.must(err)
		c.Await("the erasure is complete", func() bool { return c.erasureState("account", "ann") == "erased" })
		if found := n.filesContain("ann-secret", "bob-note"); len(found) == 0 || strings.Contains(fmt.Sprint(found), "ann") {
			t.Errorf("the files contain %q, want only the note of bob", found)
		}

		c.serve(accounts(-1, 0, 1))
		n.want("balances", "select key, sum from balances", "bob|5")
		c.Await("the problem has ended", func() bool { return !n.hasProblem(health.ViewStalled, "balances") })
	})
}

func TestSnapshotsNeedNoHandler(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		stop := c.serve(accounts(1, 0, 1))
		c.deposit("ann", 1, "a")
		c.deposit("ann", 2, "b")
		stop()
		c.apply("{kind: view, name: whole, topic: account, with_state: true}\n---\n{kind: view, name: notes, topic: account, with_state: true, split: state.notes}")
		c.members[0].want("whole", "select state from whole", `{"sum":3,"notes":["a","b"]}`)
		c.members[0].want("notes", "select item_index, item from notes order by 1", `0|"a"`, `1|"b"`)
	})
}

func TestChangedFold(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		stop := c.serve(accounts(-1, 1, 1))
		c.deposit("ann", 1, "")
		n.want("balances", "select sum from balances", "1")

		stop()
		stop = c.serve(accounts(-1, 2, 10))
		c.awaitReady()
		n.want("balances", "select sum from balances", "10")

		stop()
		c.serve(accounts(-1, 2, 100))
		wait(2 * time.Second)
		n.want("balances", "select sum from balances", "10")
		c.must(c.db.RebuildView(t.Context(), "balances"))
		c.awaitReady()
		n.want("balances", "select sum from balances", "100")
	})
}

// TestOldTableServesDuringBuild keeps a build from completing by making it need a handler.
func TestOldTableServesDuringBuild(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: balances, topic: account, columns: {n: data.n}, search: [n]}")
		c.put("account", "ann", "Deposited", `{"n":1}`)
		n.want("balances", "select n from balances", "1")

		c.apply(balancesView)
		c.put("account", "ann", "Deposited", `{"n":2}`)
		n.want("balances", "select n from balances", "2")
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		everything := func(_, _ string) bool { return true }
		if err := n.store.Resolve(ctx, "b.sum", everything, nil); err == nil || !strings.Contains(err.Error(), "no handler") {
			t.Errorf("waiting for the new column: %v", err)
		}
		c.must(n.store.Resolve(t.Context(), "sum", func(_, _ string) bool { return false }, nil))

		c.serve(accounts(-1, 0, 1))
		c.must(n.store.Resolve(t.Context(), "sum", everything, nil))
		n.want("balances", "select sum from balances", "3")
	})
}

// TestJoinWithSlowView appends faster than one state is computed, so the two views never meet by chance.
func TestJoinWithSlowView(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.serve(accounts(-1, 0, 1))
		c.apply(balancesView + "\n---\n{kind: view, name: debits, topic: debit, per_event: true}")
		var stop atomic.Bool
		var writer sync.WaitGroup
		defer writer.Wait()
		defer stop.Store(true)
		writer.Go(func() {
			for ; !stop.Load(); wait(90 * time.Millisecond) {
				if _, err := c.db.Commit(t.Context(), []client.Append{
					{Topic: "account", Key: "ann", Events: []client.Event{{Type: "Deposited", ContentType: "application/json", Data: []byte(`{"n":1}`)}}},
					{Topic: "debit", Key: "ann", Events: []client.Event{{Type: "Debited", Data: []byte("1")}}},
				}); err != nil {
					t.Error(err)
				}
			}
		})
		wait(2 * time.Second)
		c.awaitReady()
		n.stateDelay.Store(int64(730 * time.Millisecond))
		for range 5 {
			wait(2 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			rows, _, err := n.query(ctx, view.Request{Views: []string{"balances", "debits"}}, "select sum - (select count(*) from debits) from balances")
			if cancel(); err != nil || len(rows) != 1 || rows[0] != "0" {
				t.Fatalf("got %v, %v", rows, err)
			}
		}
	})
}

func TestCompactionWithLowDisk(t *testing.T) {
	t.Run("current", func(t *testing.T) { testCompactionWithLowDisk(t, false) })
	t.Run("behind", func(t *testing.T) { testCompactionWithLowDisk(t, true) })
}

func testCompactionWithLowDisk(t *testing.T, behind bool) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView + "\n---\n{kind: view, name: latest, topic: account, columns: {n: data.n}}")
		c.apply("{kind: view, name: folded, topic: account, columns: {n: {type: integer, initial: 0}}, " +
			"rules: [{types: [Deposited], create: true, set: {n: row.n + 1}}]}")
		c.serve(accounts(1, 1, 1))
		depositMany := func() {
			for range 5 {
				c.deposit("ann", 1, "")
			}
		}
		awaitIncomplete := func(name string) {
			c.Await("view "+name+" has lost its row, and warns", func() bool {
				c.skipped.Add(int64(time.Minute))
				stale := view.Request{Views: []string{name}, Stale: true}
				rows, warnings, err := n.query(t.Context(), stale, "select key from "+name)
				return err == nil && len(rows) == 0 && strings.Contains(fmt.Sprint(warnings), "is incomplete: only")
			})
		}
		depositMany()
		n.want("balances", "select sum from balances", "5")
		n.want("latest", "select key from latest", "ann")
		n.want("folded", "select key from folded", "ann")
		n.lowDisk.Store(true)
		wait(time.Second)
		sum := "5"
		if behind { // the compaction deletes every event that the stopped views have read
			depositMany()
			sum = "10"
		}

		c.apply("{kind: topic, name: account, keep: {state: account/1, after: 0s}}", client.Immediately())
		awaitIncomplete("folded")
		if behind {
			awaitIncomplete("latest")
			awaitIncomplete("balances")
		} else {
			n.want("latest", "select key from latest", "ann")
			n.want("balances", "select sum from balances", sum)
		}

		n.lowDisk.Store(false)
		n.want("folded", "select key from folded", "ann")
		n.want("balances", "select sum from balances", sum)
		n.want("latest", "select key from latest", "ann")
	})
}
