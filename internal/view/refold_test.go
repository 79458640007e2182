package view_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/apipb"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
)

func (c *cluster) rebuild(name string) {
	c.t.Helper()
	c.must(c.db.RebuildView(c.t.Context(), name))
	c.awaitReady()
}

func (c *cluster) wantStatusWarning(name, text string) {
	c.t.Helper()
	if warnings := c.status(name).Warnings; !strings.Contains(fmt.Sprint(warnings), text) {
		c.t.Errorf("the status of %s has the warnings %q, want %q", name, warnings, text)
	}
}

// depositWithGap makes an entity with the sum 3 that only its snapshot can provide.
func (c *cluster) depositWithGap(key string) {
	c.deposit(key, 1, "")
	for range 20 { // the gap is not in the first part of a load
		c.put("account", key, "Deposited", `{"n":0,"padding":"`+strings.Repeat("x", 60<<10)+`"}`)
	}
	id := c.put("account", key, "Deposited", `{"n":1}`)
	c.deposit(key, 1, "")
	c.must(c.eraseNow("account", key, id))
}

func TestRebuildFindsStaleSnapshots(t *testing.T) {
	for _, snapshotEvery := range []int{1, 2} { // with 2, the last event has no snapshot
		withCluster(t, 1, func(t *testing.T, c *cluster) {
			n := c.members[0]
			c.apply(balancesView)
			stop := c.serve(accounts(snapshotEvery, 0, 1))
			for range 3 {
				c.deposit("ann", 1, "")
			}
			c.rebuild("balances")
			n.wantSums("balances", "", "3")

			stop()
			stop = c.serve(accounts(snapshotEvery, 0, 10))
			c.rebuild("balances")
			const remedy = "increase the state version"
			n.wantSums("balances", remedy, "30")
			n.awaitProblem(health.StaleSnapshots, "account", true)

			c.deposit("ann", 1, "") // its snapshot has the sum 13 or 22
			n.wantSums("balances", remedy, "40")
			c.apply(strings.Replace(balancesView, "notes:", "texts:", 1))
			c.awaitReady()
			n.wantSums("balances", remedy, "40")

			stop()
			c.serve(accounts(snapshotEvery, 1, 10))
			c.awaitReady()
			n.wantSums("balances", "", "40")
			n.awaitProblem(health.StaleSnapshots, "account", false)
		})
	}
}

func TestRebuildFallsBackOnSnapshots(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		stop := c.serve(accounts(1, 0, 1))
		c.deposit("ann", 1, "")
		c.depositWithGap("bob")
		stop()
		c.rebuild("balances")
		n.wantSums("balances", "", "1", "3")
		c.wantStatusWarning("balances", "no handler was attached")

		c.serve(accounts(1, 0, 10))
		c.awaitReady()
		n.wantSums("balances", "increase the state version", "10", "3")
		c.wantStatusWarning("balances", "events have been deleted")
	})
}

func TestBadEventAffectsOnlyItsEntity(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		_, err := c.db.AddShard(t.Context(), 1)
		c.must(err)
		c.awaitLeaders()
		c.apply("{kind: topic, name: account, shards: [1, 2]}\n---\n" + balancesView)
		stop := c.serve(accounts(1, 0, 1))
		for key := range 70 { // more than one step of retries
			c.put("account", fmt.Sprintf("k%02d", key), "Depositted", `{"n":1}`)
		}
		c.put("account", "bob", "Deposited", `{"n":"malformed"}`)
		c.deposit("ann", 5, "")
		const totals = "select count(*), count(_error), sum(sum) from balances"
		began := time.Now()
		n.want("balances", totals, "72|71|5")
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the bad events delayed the query by %s of virtual time", took)
		}
		n.want("balances", "select _error like '%account/k00%Depositted%' from balances where key = 'k00'", "1")
		if keys := c.status("balances").ErrorKeys; len(keys) != 20 || keys[0] != "bob" {
			t.Errorf("the status names the keys %q", keys)
		}

		stop()
		tolerant := accounts(1, 0, 1)
		tolerant.Ignored = map[string][]uint32{"Depositted": nil}
		c.serve(tolerant)
		c.Await("the rows are computed again", func() bool { return slices.Equal(c.status("balances").ErrorKeys, []string{"bob"}) })
		n.want("balances", totals, "72|1|5")
		wait(time.Second)
		loads := n.loads.Load()
		wait(time.Minute)
		if n.loads.Load() != loads {
			t.Error("a row is retried although the handlers are unchanged")
		}
	})
}

func TestAnotherBuildRepairsFailedRows(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		c.serve(accounts(1, 0, 1))
		for i, failure := range []error{
			errs.New(errs.TooLarge, "the state is too large"),
			errs.New(errs.Internal, "the result has no state").With("reason", "handler_fault"),
			errs.New(errs.Internal, "the snapshot does not match").With("reason", "replay"),
			errs.New(errs.Unavailable, "the entity is quarantined").With("reason", "circuit_breaker"),
		} {
			n.stateFailure.Store(&failure)
			c.deposit("bad", 1, "")
			c.deposit("good", 1, "")
			sum := fmt.Sprint(i + 1)
			n.wantSums("balances", "in 1 of the rows", "<nil>", sum)
			wait(time.Second)

			n.stateFailure.Store(nil)
			c.serve(accounts(1, 0, 1))
			wait(time.Second)
			n.wantSums("balances", "", sum, sum)
		}
	})
}

// The state's descriptors are known to only one of the nodes.
func TestRebuildOfProtobufStates(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		serve := func(mark string) (stop func()) {
			return c.serve(&client.Entity[*apipb.Mixin, deposit, deposited]{
				Kind: "account", SnapshotEvery: 2, Commands: accounts(0, 0, 1).Commands, Events: accounts(0, 0, 1).Events,
				Decide: func(*apipb.Mixin, deposit, *client.About) (client.Decision[deposited], error) {
					return client.Decision[deposited]{Events: []deposited{{}}}, nil
				},
				Fold: func(s *apipb.Mixin, _ deposited) *apipb.Mixin { return &apipb.Mixin{Name: s.Name + mark} },
			})
		}
		check := func(warning, sum string) {
			wait(5 * time.Second)
			c.rebuild("marks")
			for _, n := range c.members {
				n.wantSums("marks", warning, sum)
			}
		}
		c.apply("{kind: view, name: marks, topic: account, with_state: true, columns: {sum: state.name}}")
		stop := serve("x")
		for range 3 {
			c.deposit("ann", 1, "")
		}
		check("", "xxx")
		stop()
		serve("y")
		check("increase the state version", "yyy")
	})
}

func TestNewVersionAfterErasedEvent(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		stop := c.serve(accounts(1, 0, 1))
		c.deposit("ann", 1, "")
		c.depositWithGap("bob")
		stop()
		stop = c.serve(accounts(1, 1, 10))
		c.awaitReady()
		n.wantSums("balances", "in 1 of the rows", "10", "<nil>")
		if _, err := accounts(0, 0, 1).Send(t.Context(), c.db, "bob", deposit{}, ""); client.CodeOf(err) != client.CodeTrimmed {
			t.Errorf("a command returned %v, want trimmed", err)
		}

		stop()
		converting := accounts(1, 1, 10)
		converting.OldStates = map[uint32]func([]byte) (account, error){0: func(data []byte) (a account, err error) {
			err = json.Unmarshal(data, &a)
			a.Sum *= 10
			return a, err
		}}
		c.serve(converting)
		c.Await("the row is computed again", func() bool { return c.status("balances").ErrorRows == 0 })
		n.wantSums("balances", "", "10", "30")
	})
}

func TestRefold(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		n.Stop()
		n.Config.Refold = true
		clustered := n.Config
		clustered.Cluster.PeerListen = "127.0.0.1:7090"
		if err := clustered.Validate(); err == nil || errs.As(err).Details["field"] != "refold" {
			t.Errorf("refold in a cluster: %v", err)
		}
		n.Config.Cluster = node.ClusterConfig{NodeID: n.Config.Cluster.NodeID, Replication: n.Config.Cluster.Replication}
		n.Start()
		c.apply(balancesView + "\n---\n" + pinnedView(0))
		c.serve(accounts(1, 0, 1))
		keys := []string{"a", "b", "c", "d"}
		for _, key := range keys {
			c.deposit(key, 1, "")
		}
		c.depositWithGap("e")
		wantFactor := func(factor int64) {
			t.Helper()
			sum := fmt.Sprint(factor)
			n.wantSums("balances", "", sum, sum, sum, sum, "3")
			n.wantSums("v0", "", sum, sum, sum, sum, "3")
			for _, key := range keys {
				if state, _, err := accounts(1, 0, 1).State(t.Context(), c.db, key); err != nil || state.Sum != factor {
					t.Errorf("%s has the state %v, %v; want the sum %d", key, state, err, factor)
				}
			}
		}
		wantFactor(1)
		c.serve(accounts(1, 0, 10)) // the earlier processes stay attached
		wantFactor(10)
		stop := c.serve(accounts(1, 0, 100))
		wantFactor(100)
		stop()
		wantFactor(10)

		renamed := accounts(1, 0, 1)
		renamed.Events = client.Events[deposited]{"Paid": {0: deposited{}}}
		c.serve(renamed)
		n.want("balances", "select count(_error) from balances where key != 'e'", "4")
	})
}

func TestRebuildDistinguishesConversionsFromChangedFolds(t *testing.T) {
	converting := func(factor int64) client.Kind {
		kind := accounts(1, 2, factor)
		kind.OldStates = map[uint32]func([]byte) (account, error){1: func([]byte) (account, error) { return account{}, nil }}
		return kind
	}
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		withHandler := c.members[0]
		stop := c.serve(accounts(1, 1, 1))
		c.deposit("ann", 1, "")
		stop()
		stop = c.serveThrough(withHandler.PinnedClient(), converting(1))
		c.deposit("ann", 1, "")
		c.apply(balancesView)
		c.rebuild("balances")
		wait(2 * time.Second)
		for _, n := range c.members {
			n.wantSums("balances", "differ from the fold", "2")
			if n.hasProblem(health.StaleSnapshots, "account") {
				t.Error("a conversion is reported as stale_snapshots, want no problem")
			}
		}
		stop()
		c.serveThrough(withHandler.PinnedClient(), converting(10))
		c.rebuild("balances")
		withHandler.awaitProblem(health.StaleSnapshots, "account", true)
	})
}
