package integration

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

const copySumSpec = ", upsert: {id: key}, columns: {name: string(int(state.Sum))}"

// serveStocks attaches a build whose sums are multiplied by its state version.
func (x *recoveryFixture) serveStocks(version uint32) (stop func()) {
	kind := stocks("stock", 1)
	kind.StateVersion = version
	kind.Fold = func(s stock, e moved) stock {
		s.Sum += int(version) * e.By
		return s
	}
	return attachService(x.t, x.n, client.Service{Name: "stocks", Kinds: []client.Kind{kind}})
}

// moveStocks adds 1 to each entity, and waits until the subscriptions have delivered that.
func (x *recoveryFixture) moveStocks(keys []string, subscriptions ...string) {
	x.t.Helper()
	for _, key := range keys {
		outcome, err := stocks("stock", 1).Send(x.t.Context(), x.db, key, moves{By: []int{1}}, "")
		x.check(err)
		for _, name := range subscriptions {
			x.check(x.db.WaitForSubscription(testcluster.Context(x.t), name, outcome.Position))
		}
	}
}

// awaitProblems waits until exactly the given subjects have a problem with the code.
func (x *recoveryFixture) awaitProblems(code string, subjects ...string) {
	x.t.Helper()
	x.n.Await("the subjects of "+code+" are as expected", func() bool {
		var got []string
		for _, p := range x.n.Internals().Health.Problems() {
			if string(p.Code) == code {
				got = append(got, p.Subject)
			}
		}
		return slices.Equal(got, subjects)
	})
}

func TestSubscriptionsUseOneStateVersion(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newRecoveryFixture(t)
		stopFirst := x.serveStocks(1)
		stopSecond := x.serveStocks(2)
		x.apply(sqliteTable("highest", "stock", ", with_state: true", copySumSpec))
		x.apply(sqliteTable("pinned", "stock", ", with_state: true, state_version: 1", copySumSpec))
		x.moveStocks([]string{"a", "b", "c", "d"}, "highest", "pinned")
		x.expectRows("highest", "a=2 b=2 c=2 d=2")
		x.expectRows("pinned", "a=1 b=1 c=1 d=1")

		stopFirst()
		x.moveStocks([]string{"a"}, "highest")
		x.awaitProblems("no_fitting_build", "stock")
		x.expectRows("pinned", "a=1 b=1 c=1 d=1")

		stopSecond()
		x.n.Crash()
		x.start()
		x.serveStocks(1)
		x.awaitProblems("subscription_rolled_back", "highest")
		x.moveStocks([]string{"b"}, "highest", "pinned")
		x.awaitProblems("no_fitting_build")
		x.expectRows("pinned", "a=2 b=2 c=1 d=1")
		x.rebuild("highest")
		x.moveStocks([]string{"c"}, "highest")
		x.expectRows("highest", "a=2 b=2 c=2 d=1")
		x.awaitProblems("subscription_rolled_back")
	})
}

func TestUnreadableEventFollowsErrorPolicy(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newRecoveryFixture(t)
		x.serveStocks(1)
		const options = ", with_state: true, retry: {attempts: 2, every: 1s}, on_error: "
		x.apply(sqliteTable("parks", "stock", options+"park", copySumSpec))
		x.apply(sqliteTable("stops", "stock", options+"stop", copySumSpec))
		_, err := x.db.Append(t.Context(), client.Append{Topic: "stock", Key: "a", Events: []client.Event{{Type: "Mooved"}}})
		x.check(err)
		x.awaitProblems("subscription_parked", "parks")
		x.awaitProblems("subscription_stopped", "stops")

		x.moveStocks([]string{"b"})
		x.n.Settle()
		x.expectRows("parks", "b=1")
		lanes, err := x.db.SubscriptionLanes(t.Context(), "parks")
		x.check(err)
		if held := lanes[0].Held; len(held) != 1 || held[0].Key != "a" {
			t.Errorf("the parked streams are %+v", held)
		}
	})
}

func TestSubscriptionWithoutHandlerAvoidsOlderSnapshots(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newRecoveryFixture(t)
		stopFirst := x.serveStocks(1)
		x.moveStocks([]string{"a"})
		stopSecond := x.serveStocks(2)
		x.apply(sqliteTable("sums", "stock", ", with_state: true", copySumSpec))
		x.moveStocks([]string{"b"}, "sums")
		x.n.Settle()
		x.check(x.db.PauseSubscription(t.Context(), "sums"))
		stopSecond()
		x.moveStocks([]string{"c"}) // a backlog with a snapshot of version 1
		stopFirst()

		x.n.Crash()
		x.start()
		x.resume("sums")
		x.n.Settle()
		x.expectRows("sums", "a=2 b=2")
		x.serveStocks(2)
		x.moveStocks([]string{"d"}, "sums")
		x.expectRows("sums", "a=2 b=2 c=2 d=2")
	})
}
