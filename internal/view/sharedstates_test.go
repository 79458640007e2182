package view_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// countFolds makes a kind count the events that it folds, each of which takes the given time.
func countFolds(kind *client.Entity[account, deposit, deposited], delay time.Duration) *atomic.Int64 {
	var folds atomic.Int64
	fold := kind.Fold
	kind.Fold = func(s account, e deposited) account {
		folds.Add(1)
		wait(delay)
		return fold(s, e)
	}
	return &folds
}

func TestViewsOfAllNodesShareFolds(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const entities = 100
		kind := accounts(0, 0, 1)
		folds := countFolds(kind, 5*time.Millisecond)
		c.serve(kind)
		for key := range entities {
			c.put("account", fmt.Sprint(key), "Deposited", `{"n":2}`)
		}
		c.apply(balancesView + "\n---\n" + strings.Replace(balancesView, "balances", "copies", 1))
		for _, m := range c.members {
			m.want("balances", "select sum(sum) from balances", "200")
			m.want("copies", "select sum(sum) from copies", "200")
		}
		if n := folds.Load(); n > entities*3/2 { // an audit repeats a few
			t.Errorf("six tables caused %d folds of %d entities", n, entities)
		}
	})
}

// The view gets the states of commands without further folds, but not from a session that builds on a stale snapshot.
func TestViewUsesDecidedStates(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		kind := accounts(45, 1, 1)
		folds := countFolds(kind, 0)
		stop := c.serve(kind)
		repeated := 0
		for sum := 1; sum <= 45; sum++ {
			before := folds.Load()
			c.deposit("ann", 1, "")
			n.want("balances", "select sum from balances", fmt.Sprint(sum))
			if folds.Load() > before+1 {
				repeated++
			}
		}
		if repeated > 2 { // the first read, and an audit
			t.Errorf("the states of %d of 45 commands were folded again", repeated)
		}

		c.put("account", "ann", "Deposited", `{"n":100}`) // the next decision conflicts
		c.deposit("ann", 1, "")
		n.want("balances", "select sum from balances", "146")

		stop()
		c.serve(accounts(45, 1, 10))
		for sum := 147; sum < 151; sum++ {
			c.deposit("ann", 1, "")
			n.want("balances", "select sum from balances", fmt.Sprint(10*sum))
		}
	})
}

func TestFoldKeepsSessionOfHandler(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(balancesView)
		kind := accounts(-1, 0, 1)
		folds := countFolds(kind, 0)
		c.serve(kind)
		for sum := 1; sum <= 10; sum++ {
			c.deposit("ann", 1, "")
			c.members[0].want("balances", "select sum from balances", fmt.Sprint(sum))
		}
		if n := folds.Load(); n != 20 {
			t.Errorf("10 events were folded %d times, want once for each command and once for the view", n)
		}
	})
}

// fragileState panics when it is encoded with a negative sum.
type fragileState struct{ Sum int64 }

func (s fragileState) MarshalJSON() ([]byte, error) {
	if s.Sum < 0 {
		panic("negative sum")
	}
	return fmt.Appendf(nil, `{"sum":%d}`, s.Sum), nil
}

func TestStateForViewDoesNotFailCommand(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(balancesView)
		plain := accounts(0, 0, 1)
		c.serve(&client.Entity[fragileState, deposit, deposited]{
			Kind: plain.Kind, Commands: plain.Commands, Events: plain.Events,
			Decide: func(_ fragileState, d deposit, about *client.About) (client.Decision[deposited], error) {
				return plain.Decide(account{}, d, about)
			},
			Fold: func(s fragileState, e deposited) fragileState { return fragileState{s.Sum + e.N} },
		})
		c.deposit("ann", 1, "")
		c.members[0].want("balances", "select sum from balances", "1")
		c.deposit("ann", -2, "")
		c.members[0].want("balances", "select revision from balances where _error is not null", "2")
	})
}
