package view_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// stateRequests counts the requests for states between the nodes.
type stateRequests struct {
	batches, singles atomic.Int64
	// tooLarge makes owners refuse batches for their size, and blocked makes them unavailable.
	tooLarge, blocked atomic.Bool
}

func (r *stateRequests) admit(method string) error {
	switch {
	case strings.HasSuffix(method, "_state"):
		r.singles.Add(1)
	case method != "entity.states":
	case r.tooLarge.Load():
		return errs.New(errs.TooLarge, "too large")
	case r.blocked.Load():
		return errs.New(errs.Unavailable, "blocked")
	default:
		r.batches.Add(1)
	}
	return nil
}

// wantEverywhere checks a statement that reads the view balances on all nodes.
func (c *cluster) wantEverywhere(sql string, want ...string) {
	c.t.Helper()
	for _, m := range c.members {
		m.want("balances", sql, want...)
	}
}

// depositAll deposits n for each key: with a command if there is one, and otherwise in a transaction.
func (c *cluster) depositAll(db *client.Client, n int64, keys ...string) {
	id := client.NewID()
	var commands []client.Command
	for _, key := range keys {
		payload := client.Payload{ContentType: "application/json", Data: fmt.Appendf(nil, `{"n":%d}`, n)}
		commands = append(commands, client.Command{Kind: "account", Key: key, Name: "Deposit", Payload: payload})
	}
	err := c.retry(func() (err error) {
		if len(keys) > 1 {
			_, err = db.Transact(c.t.Context(), client.Transaction{ID: id, Commands: commands})
			return err
		}
		commands[0].ID = id
		_, err = db.Execute(c.t.Context(), commands[0])
		return err
	})
	if err != nil {
		c.t.Error(err)
	}
}

// subscribeToSums counts the events of a subscription whose states have their revision as the sum.
func (c *cluster) subscribeToSums() *atomic.Int64 {
	c.apply("{kind: subscription, name: sums, topic: account, with_state: true, from: start}")
	var delivered atomic.Int64
	var consumer sync.WaitGroup
	c.t.Cleanup(consumer.Wait)
	consumer.Go(func() {
		_ = c.db.Subscribe(c.t.Context(), "sums", func(_ context.Context, d *client.Delivery) error {
			var s account
			if err := d.State.Into(&s); err != nil || s.Sum != int64(d.Revision) {
				c.t.Errorf("%s has the sum %d, want %d: %v", d.Key, s.Sum, d.Revision, err)
			}
			delivered.Add(1)
			return nil
		}, client.SubscribeOptions{})
	})
	return &delivered
}

func TestReadersOfDecidedStatesCauseNoFolds(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const writers, rounds, eventsPerWriter = 18, 4, 8
		c.PinLeader(1)
		kind := accounts(9, 1, 1)
		kind.Decide = func(_ account, d deposit, _ *client.About) (client.Decision[deposited], error) {
			return client.Decision[deposited]{Events: []deposited{deposited(d), deposited(d)}}, nil
		}
		folds := countFolds(kind, 0)
		stop := c.serve(kind)
		c.apply(balancesView)
		delivered := c.subscribeToSums()
		var coordinators []*client.Client
		for _, m := range c.members {
			coordinators = append(coordinators, m.PinnedClient())
		}
		var total int64
		round := func() {
			var all sync.WaitGroup
			for i := range writers {
				all.Go(func() {
					db, a, b := coordinators[i%3], fmt.Sprint("a", i), fmt.Sprint("b", i)
					c.depositAll(db, 1, b)
					c.depositAll(db, 1, a, b, a)
				})
			}
			all.Wait()
			total += writers * eventsPerWriter
			c.wantEverywhere("select sum(sum) from balances", fmt.Sprint(total))
			c.Await("the subscription has all events", func() bool { return delivered.Load() >= total })
		}
		for _, sessions := range []string{"from events", "from snapshots"} {
			wait(16 * time.Second) // the audit of a new handler folds events too
			round()                // creates the demand
			round()                // verifies the sessions
			folds.Store(0)
			for range rounds {
				round()
			}
			if got, want := folds.Load(), int64(rounds*writers*eventsPerWriter); got != want {
				t.Errorf("sessions %s: %d events were folded, want only the %d that were decided", sessions, got, want)
			}
			stop()
			stop = c.serve(kind)
		}
	})
}

func TestMissesAreBatched(t *testing.T) {
	const entities = 120
	for _, test := range []struct {
		name       string
		stateBytes int
		tooLarge   bool
		batches    int64
		singles    int64
	}{
		{name: "small states", batches: 2},
		{name: "large states", stateBytes: 40 << 10, batches: 6},
		{name: "refused batches", tooLarge: true, singles: 2 * entities},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				c.PinLeader(1)
				c.requests.tooLarge.Store(test.tooLarge)
				kind := accounts(0, 0, 1)
				kind.Fold = func(_ account, e deposited) account {
					if e.N == 7 {
						panic("unlucky")
					}
					return account{Sum: e.N, Notes: []string{strings.Repeat("x", test.stateBytes)}}
				}
				c.serve(kind)
				for key := range entities {
					c.put("account", fmt.Sprint(key), "Deposited", fmt.Sprintf(`{"n":%d}`, key))
				}
				wait(2 * time.Second)
				c.apply("{kind: view, name: balances, topic: account, with_state: true, columns: {sum: state.sum}}")
				c.wantEverywhere("select count(*) from balances where sum = cast(key as integer)", fmt.Sprint(entities-1))
				c.wantEverywhere("select key from balances where _error like '%unlucky%'", "7")
				batches, singles := c.requests.batches.Load(), c.requests.singles.Load()
				const retries = 2 // each node computes the failed row once more
				const samples = 5 // the apply reads these states singly, and may run on a follower
				isNear := func(got, want, extra int64) bool { return want <= got && got <= want+extra }
				if !isNear(batches, test.batches, retries) || !isNear(singles, test.singles, retries+samples) {
					t.Errorf("%d batches and %d single requests, want %+v", batches, singles, test)
				}
			})
		})
	}
}

// The entities take no snapshots, so every state needs a fold, as for a view that has fallen behind the buffer.
func TestViewCatchesUpDuringWrites(t *testing.T) {
	for _, test := range []struct {
		name               string
		concurrency, queue uint32
	}{
		{name: "default limits"},
		{name: "handler at capacity", concurrency: 2},
		{name: "short queue", queue: 2 * catchUpWriters},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCluster(t, 3, func(_ *testing.T, c *cluster) {
				kind := accounts(-1, 0, 1)
				kind.Concurrency = test.concurrency
				kind.Queue = test.queue
				countFolds(kind, 10*time.Millisecond)
				c.serve(kind)
				c.catchUpDuringWrites()
			})
		})
	}
}

const catchUpWriters = 24

// catchUpDuringWrites lets the followers' views fall behind, and checks that they catch up while no command fails.
func (c *cluster) catchUpDuringWrites() {
	const backlog, limit = 400, 2400
	c.depositAll(c.db, 1, "first")
	c.apply(balancesView)
	c.awaitReady()
	c.requests.blocked.Store(true)
	var written atomic.Int64
	var stop atomic.Bool
	var all sync.WaitGroup
	defer all.Wait()
	defer stop.Store(true)
	for range catchUpWriters {
		all.Go(func() {
			for !stop.Load() && written.Load() <= limit {
				_, err := accounts(0, 0, 1).Send(c.t.Context(), c.db, fmt.Sprint(written.Add(1)), deposit{N: 1}, "")
				if err != nil {
					c.t.Error(err)
					return
				}
			}
		})
	}
	c.Await("there is a backlog", func() bool { return written.Load() > backlog })
	c.requests.blocked.Store(false)
	for lag := int64(backlog); lag > backlog/2; {
		before := written.Load()
		c.wantEverywhere("select max(sum) from balances", "1")
		lag = (written.Load() - before) / int64(len(c.members))
		if written.Load() > limit {
			c.t.Fatalf("the views have not caught up after %d commands", limit)
		}
	}
}

// The new streams reach the revisions of the deleted ones, whose sessions the handler still has.
func TestStatesOfRecreatedTopic(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const sql = "select key, sum from balances order by key"
		c.serve(accounts(0, 0, 1))
		c.apply(balancesView)
		for i := 1; i <= 3; i++ {
			c.depositAll(c.db, 100, "appended", "decided")
			c.wantEverywhere(sql, fmt.Sprint("appended|", 100*i), fmt.Sprint("decided|", 100*i))
		}
		_, err := c.db.DeleteTopicWithEvents(t.Context(), "account", false)
		c.must(err)
		c.wantEverywhere(sql)
		c.Await("the topic can be created", func() bool {
			_, err := c.db.CreateTopic(t.Context(), "account")
			return err == nil
		})
		for range 3 {
			c.put("account", "appended", "Deposited", `{"n":1}`)
			c.depositAll(c.db, 1, "decided")
		}
		c.wantEverywhere(sql, "appended|3", "decided|3")
		c.depositAll(c.db, 1, "appended")
		c.depositAll(c.db, 1, "decided")
		c.wantEverywhere(sql, "appended|4", "decided|4")
	})
}

// sumModel has the plain fold of each entity's events.
type sumModel struct {
	*cluster
	random *rand.Rand
	sums   map[string]int64
}

func (m *sumModel) key() string { return fmt.Sprint("k", m.random.IntN(5)) }

// write runs concurrent commands and transactions. One of them fails after its first decision.
func (m *sumModel) write() {
	var all sync.WaitGroup
	defer all.Wait()
	for range 4 {
		n := m.random.Int64N(1000)
		keys := []string{m.key(), m.key(), m.key()}[m.random.IntN(3):]
		for _, key := range keys {
			m.sums[key] += n
		}
		all.Go(func() { m.depositAll(m.db, n, keys...) })
	}
	decided, err := accounts(0, 0, 1).Command(m.key(), deposit{N: 1})
	m.must(err)
	conflicting := decided
	conflicting.Key = "missing"
	conflicting.Expect = client.Revision(1)
	if _, err := m.db.Transact(m.t.Context(), client.Transaction{Commands: []client.Command{decided, conflicting}}); err == nil {
		m.t.Error("a transaction succeeded, want a conflict")
	}
}

func (m *sumModel) disturb() {
	key := m.key()
	_, exists := m.sums[key]
	switch choice := m.random.IntN(8); {
	case choice == 0: // a transfer may be refused while another is in progress
		_ = m.db.TransferShard(m.t.Context(), 1, m.members[m.random.IntN(3)].Name)
	case choice == 1:
		m.requests.tooLarge.Store(m.random.IntN(3) == 0)
	case choice == 2 && exists:
		m.must(m.eraseNow("account", key))
		delete(m.sums, key)
	case choice == 3 && exists: // the next decision conflicts
		m.put("account", key, "Deposited", `{"n":5}`)
		m.sums[key] += 5
	}
}

func TestStatesMatchPlainFold(t *testing.T) {
	for seed := range uint64(2) {
		withCluster(t, 3, func(t *testing.T, c *cluster) {
			t.Log("seed", seed)
			m := &sumModel{c, rand.New(rand.NewPCG(seed, 0)), map[string]int64{}}
			for i, version := range []uint32{1, 2} {
				c.serveThrough(c.members[i].PinnedClient(), accounts(7, version, int64(version)))
				c.apply(fmt.Sprintf("{kind: view, name: v%d, topic: account, with_state: true, state_version: %[1]d, "+
					"history: %t, columns: {sum: state.sum}}", version, uint64(i) == seed%2))
			}
			for range 30 {
				m.write()
				m.disturb()
				for _, version := range []int64{1, 2} {
					var want []string
					for _, key := range slices.Sorted(maps.Keys(m.sums)) {
						want = append(want, fmt.Sprintf("%s|%d", key, version*m.sums[key]))
					}
					name := fmt.Sprint("v", version)
					c.members[m.random.IntN(3)].want(name, "select key, sum from "+name+" order by key", want...)
				}
			}
		})
	}
}
