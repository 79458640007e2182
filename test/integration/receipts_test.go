package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCommandsAreDecidedOnce loses the progress of a subscription to entities after the deduplication window has passed.
// The subscription, the handler and the target's shard are on three nodes, so that receipts cross the network with
// commands, with commits and on their own.
func TestCommandsAreDecidedOnce(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, testCommandsAreDecidedOnce)
}

func testCommandsAreDecidedOnce(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	for _, n := range c.Nodes() {
		n.Config.Limits.IDWindow = time.Second
	}
	c.Start()
	c.addShards("n1", 2, 3)
	lead := func(shard uint32, name string) {
		c.Await(fmt.Sprintf("%s leads shard %d", name, shard), func() bool {
			return c.Host(name).TransferShard(testcluster.Context(t), shard, name) == nil && c.Leader(shard) == name
		})
	}
	lead(1, "n1")
	lead(2, "n2")
	group, conn := c.Host("n1").Meta(), c.Client("n1")
	for i, topic := range []string{"payments", "account"} {
		if _, err := group.EnsureTopic(testcluster.Context(t), topic, meta.Layout{Shards: []uint32{uint32(i + 1)}}); err != nil {
			t.Fatal(err)
		}
	}

	var mu sync.Mutex
	var decided []int
	kind := account()
	decide := kind.Decide
	kind.Decide = func(s balance, d deposit, about *client.About) (client.Decision[deposited], error) {
		mu.Lock()
		defer mu.Unlock()
		if decided = append(decided, d.N); d.N == 0 {
			return client.Decision[deposited]{}, nil
		}
		return decide(s, d, about)
	}
	attachService(t, c.Node("n3"), client.Service{Name: "accounts", Kinds: []client.Kind{kind}})
	pay := func(key string, amounts ...int) {
		for _, n := range amounts {
			e := client.Event{Type: "Paid", Data: fmt.Appendf(nil, `{"N":%d}`, n)}
			if _, err := conn.Append(testcluster.Context(t), client.Append{Topic: "payments", Key: key, Events: []client.Event{e}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	// expect waits until the subscription is idle, and checks the decisions since the last call and the balance.
	expect := func(when string, sum int, want ...int) {
		t.Helper()
		<-time.After(6 * time.Second)
		s, _, err := kind.State(testcluster.Context(t), conn, "account-ann")
		mu.Lock()
		defer mu.Unlock()
		if err != nil || s.Sum != sum || !slices.Equal(decided, want) {
			t.Fatalf("%s: the balance is %d (%v) after the decisions %v, want %d after %v", when, s.Sum, err, decided, sum, want)
		}
		decided = nil
	}

	c.appendN("n1", "before", 1)
	source := shardOf(c.Node("n1"), 1)
	_, begin, err := source.Head(testcluster.Context(t), []byte("payments"), nil)
	if err != nil {
		t.Fatal(err)
	}
	applySubscription(t, c.Node("n1"), "pay", `{"topic":"payments","from":"start","concurrency":1,"on_error":"park_event",
		"retry":{"attempts":1,"every":"1s"},"to":{"entity":{"kind":"account","key":"\"account-ann\"","command":"Deposit"}}}`)
	pay("payment-a", -50, 100)
	expect("first delivery", 100, -50, 100)
	if err := c.Node("n1").Internals().Subscriptions.Replay(testcluster.Context(t), "pay", subscription.HoldKey{}); err != nil {
		t.Fatal(err)
	}
	expect("replay of the parked event", 50, -50)
	pay("payment-b", 0)
	expect("acceptance without events", 50, 0)

	pause := func(on bool) {
		if err := group.Pause(testcluster.Context(t), resource.KindSubscription, "pay", on); err != nil {
			t.Fatal(err)
		}
	}
	pause(true)
	expect("pause", 50)
	r, _ := group.Resource(resource.KindSubscription, "pay")
	old := &event.Event{ID: "old", Type: "cursor.moved", Data: (&subscription.Checkpoint{Position: begin}).Encode()}
	if _, err := source.Append(testcluster.Context(t), event.NewSystem(event.Cursors, r.ID+"/0", event.Expect{Kind: event.Exists}, old, nil)); err != nil {
		t.Fatal(err)
	}
	lead(1, "n2")
	pause(false)
	pay("payment-b", 1)
	expect("redelivery by a new leader", 51, 1)

	from := runner.RestartOptions{From: event.Point{Kind: event.Start}}
	if _, err := c.Node("n2").Internals().Subscriptions.Restart(testcluster.Context(t), "pay", nil, from); err != nil {
		t.Fatal(err)
	}
	expect("restart", 102, -50, 100, 0, 1)

	receipts, err := shardOf(c.Node("n2"), 2).Read(testcluster.Context(t), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Inbox)})
	if err != nil {
		t.Fatal(err)
	}
	defer receipts.Close()
	var stored []byte
	for b, err := receipts.Next(testcluster.Context(t)); !errors.Is(err, io.EOF); b, err = receipts.Next(testcluster.Context(t)) {
		if err != nil {
			t.Fatal(err)
		}
		stored = append(stored, bytes.Join(b.Events, nil)...)
	}
	if len(stored) == 0 || slices.ContainsFunc([]string{"account-ann", "payment", `"N"`, "overdrawn"}, func(s string) bool { return bytes.Contains(stored, []byte(s)) }) {
		t.Errorf("the receipts are missing or contain user data: %q", stored)
	}
}
