//go:build unix

package sdk

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// testEntitiesFollowLeader starts a handler with one address, and moves the leadership to each node under load. No command may
// fail, the entities must follow, and the process must count once.
func testEntitiesFollowLeader(t *testing.T, c *cluster, s sdk) {
	c.awaitHandlers(t, 0) // the previous SDK's process has left
	d := s.startDriver(t)
	_, err := d.Do(t.Context(), "bank", map[string]any{"op": "connect", "addrs": c.Addrs()[:1]})
	if err == nil {
		_, err = d.Start("bank", map[string]any{"op": "serve", "service": "bank"})
	}
	if err != nil {
		t.Fatal(err)
	}
	c.awaitHandlers(t, 1)

	var revision atomic.Uint64
	send := func(name, data string) {
		payload := client.Payload{ContentType: "application/json", Data: []byte(data)}
		o, err := c.db.Execute(t.Context(), client.Command{Kind: "account", Key: s.name, Name: name, Payload: payload})
		if want := revision.Add(1); err != nil || o.Revision != want {
			t.Errorf("%s returned revision %d (%v), want %d", name, o.Revision, err, want)
		}
	}
	send("Open", `{"owner": "Ann", "limit": 100}`)
	var stop atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer stop.Store(true)
	load.Go(func() {
		for !stop.Load() && !t.Failed() {
			send("Deposit", `{"amount": 1}`)
		}
	})
	for _, n := range c.Nodes() {
		c.transferTo(t, n)
		decided := func() float64 { return testkit.Metric(t, n.HTTP, "gesta_command_seconds_count") }
		target := decided() + 20
		testkit.Eventually(t, n.ID+" decides the commands", func() bool { return t.Failed() || decided() >= target })
	}
	c.awaitHandlers(t, 1)
}

// transferTo makes a node the leader of the first shard.
func (c *cluster) transferTo(t *testing.T, n *localcluster.Node) {
	t.Helper()
	testkit.Eventually(t, n.ID+" leads", func() bool {
		return c.db.TransferShard(t.Context(), 1, n.ID) == nil && c.leader(t).ID == n.ID
	})
}

// awaitHandlers waits until the list of handlers and the sum of the nodes' metrics have a number of processes.
func (c *cluster) awaitHandlers(t *testing.T, want int) {
	t.Helper()
	testkit.Eventually(t, fmt.Sprint(want, " handlers are attached"), func() bool {
		var listed, counted int
		kinds, _, err := c.db.Kinds(t.Context(), "account")
		for _, kind := range kinds {
			listed += len(kind.Handlers)
		}
		for _, n := range c.Nodes() {
			counted += int(testkit.Metric(t, n.HTTP, "gesta_handlers"))
		}
		return err == nil && listed == want && counted == want
	})
}
