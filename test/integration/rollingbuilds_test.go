package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// buildTracker records which build of a service handled each key.
type buildTracker struct {
	mu       sync.Mutex
	last     map[string]string // the latest build for each key
	reverted []string          // keys that returned to an earlier build
	left     map[string]bool   // key and build pairs that were left
}

// record records a decision, and detects a key that moves back to an earlier build.
func (b *buildTracker) record(key, build string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if was := b.last[key]; was != "" && was != build {
		b.left[key+was] = true
	}
	if b.left[key+build] {
		b.reverted = append(b.reverted, key+" to "+build)
	}
	b.last[key] = build
}

func (b *buildTracker) build(name string) client.Service {
	a := account()
	decide := a.Decide
	a.Decide = func(s balance, c deposit, about *client.About) (client.Decision[deposited], error) {
		b.record(about.Key, name)
		return decide(s, c, about)
	}
	return client.Service{Name: "accounts", Build: name, Kinds: []client.Kind{a}}
}

// TestRollingBuilds replaces one handler build with another under load. Each key must move once, and no command may
// take effect twice. A build that cannot read the newer events is rejected on every node, with a list of those events.
func TestRollingBuilds(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		b := &buildTracker{last: map[string]string{}, left: map[string]bool{}}
		oldStop := attachService(t, c.Node("n1"), b.build("old"))
		c.awaitServed("account", 1)
		const entities = 32 // enough that each build owns some, although owners are random
		caller, round := c.Client(), 0
		rounds := func(n int) {
			for range n {
				round++
				deposits(t, caller, round, entities)
			}
		}
		rounds(2)
		attachService(t, c.Node("n2"), b.build("new"))
		c.awaitServed("account", 2)
		rounds(3)
		both := map[string]int{}
		for _, build := range b.last {
			both[build]++
		}
		if both["old"] == 0 || both["new"] == 0 {
			t.Errorf("keys per build: %v", both)
		}
		oldStop()
		c.awaitServed("account", 1)
		rounds(2)
		for key, build := range b.last {
			if build != "new" {
				t.Errorf("%s is still served by %s", key, build)
			}
		}
		if len(b.reverted) > 0 {
			t.Errorf("keys returned to an earlier build: %v", b.reverted)
		}
		checkEntity(t, caller, "a3", round)
		checkOldBuildRejected(t, c)
	})
}

// charged is the event that the newer build produces for a deposit.
type charged struct{ N, Fee int }

// TestMixedHandlerBuilds runs an old build alongside a newer one, which supports an extra command and writes an event
// version that the old build cannot read.
func TestMixedHandlerBuilds(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c := n.Client()
		newer := &client.Entity[balance, deposit, any]{
			Kind: "account",
			Decide: func(_ balance, c deposit, _ *client.About) (client.Decision[any], error) {
				return client.Decision[any]{Events: []any{charged{c.N, 1}}}, nil
			},
			Fold:     func(s balance, _ any) balance { return s },
			Commands: client.Commands[deposit]{"Deposit": deposit{}, "Charge": deposit{}},
			Events:   client.Events[any]{"Deposited": {0: deposited{}, 1: charged{}}},
		}
		attachService(t, n, client.Service{Name: "accounts", Build: "new", Kinds: []client.Kind{newer}})
		oldStop := attachService(t, n, client.Service{Name: "accounts", Build: "old", Kinds: []client.Kind{account()}})
		all := func(command string) {
			for i := range 10 {
				ask := client.Command{Kind: "account", Key: fmt.Sprint(i), Name: command, Payload: client.Payload{Data: []byte(`{"N":1}`)}}
				if _, err := c.Execute(testcluster.Context(t), ask); err != nil {
					t.Errorf("%s for %d: %v", command, i, err)
				}
			}
		}
		all("Charge")
		all("Deposit")
		oldStop()
		all("Charge")
	})
}

// checkOldBuildRejected appends an event in a version that only a newer build can read, and checks that every node
// rejects the old build.
func checkOldBuildRejected(t *testing.T, c *testCluster) {
	t.Helper()
	n1 := c.Client("n1")
	newer := client.Event{Type: "Deposited", SchemaVersion: 7, Data: []byte(`{"N":1}`), Metadata: map[string]string{"causation_id": "a newer build's command"}}
	if _, err := n1.Append(testcluster.Context(t), client.Append{Topic: "account", Key: "newer", Events: []client.Event{newer}}); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		s := client.Service{Name: "accounts", Build: "too-old", Kinds: []client.Kind{account()}}
		e := wantCode(t, c.Client(fmt.Sprint("n", i+1)).Serve(testcluster.Context(t), s), client.CodeUnsupported)
		if !strings.Contains(e.Message, "Deposited version 7") || !strings.Contains(e.Details["unreadable"], "Deposited version 7") || strings.Contains(e.Details["unreadable"], "version 0") {
			t.Errorf("n%d: %+v", i+1, e)
		}
	}
}
