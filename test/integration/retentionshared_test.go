package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// order appends an event to orders, a topic without a retention policy.
func (k *retentionFixture) order() {
	k.t.Helper()
	if _, err := k.db.Append(testcluster.Context(k.t), client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "Placed"}}}); err != nil {
		k.t.Fatal(err)
	}
}

// awaitEventCount waits until a topic has the given number of events.
func (k *retentionFixture) awaitEventCount(topic string, events uint64) {
	k.t.Helper()
	testkit.Eventually(k.t, fmt.Sprintf("%s has %d events", topic, events), func() bool {
		found, err := k.db.Topic(testcluster.Context(k.t), topic)
		return err == nil && found.Events == events
	})
}

// TestRetentionOnSharedShard expires events that follow an event that is kept forever. A paused reader of other topics
// must neither block that nor stop, and readers that start afterwards must receive the remaining events.
func TestRetentionOnSharedShard(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		k.order()
		k.apply(`{kind: subscription, name: table, topics: ["o*"], from: start, to: {postgres: {url: "postgres://x/y", table: beats}}}`)
		testkit.Eventually(t, "the table has the first order", func() bool { return k.table.has(1) })
		k.pause()
		k.write(0, 9000)
		k.order()
		k.now.Advance(2 * time.Minute)
		k.apply(countLimitedTopic, client.Immediately())
		testkit.Eventually(t, "expired events are deleted", func() bool { return k.topic().Events < 9000 })
		k.apply("{kind: topic, name: beats}") // nothing more expires
		k.resume()
		testkit.Eventually(t, "the table has both orders", func() bool { return k.table.has(2) })

		k.apply(`{kind: source, name: copy, topic: copy, events: {topics: [orders, beats], where: 'type == "Placed"'}}`)
		k.apply(`{kind: subscription, name: all, topics: [orders, beats], from: start}`)
		k.apply(`{kind: subscription, name: one, topic: beats, from: start}`)
		k.awaitEventCount("copy", 2)
		k.n.Stop()
		k.start().order()
		k.awaitEventCount("copy", 3)
		for _, name := range []string{"all", "one"} {
			testkit.Eventually(t, name+" has events for its consumers", func() bool {
				lanes, err := k.db.SubscriptionLanes(testcluster.Context(t), name)
				return err == nil && len(lanes) == 1 && lanes[0].State != "stopped" && !lanes[0].WaitingSince.IsZero()
			})
		}
	})
}

// TestRetentionHoldExpiresOnSharedShard checks that a subscription to several topics stops if it has lost events, and
// continues after a restart.
func TestRetentionHoldExpiresOnSharedShard(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		k.order()
		k.write(0, 50)
		k.apply(`{kind: subscription, name: table, topics: ["b*"], from: start, to: {postgres: {url: "postgres://x/y", table: beats}}}`)
		testkit.Eventually(t, "the table has the first events", func() bool { return k.table.has(50) })
		k.pause()
		k.checkHoldExpires(50)
	})
}

// TestSharedShardInCluster checks that all replicas of a shared shard free the space and keep the same events.
func TestSharedShardInCluster(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3"}
		c := newTestCluster(t, names...)
		now := &pastClock{}
		c.Options = []node.Option{node.WithClock(now)}
		c.Start()
		k := &retentionFixture{t: t, db: c.Client()}
		k.order()
		k.write(0, 9000)
		for _, name := range names { // the leader does not rewrite segments that a follower still needs
			c.Await(name+" has caught up", func() bool {
				replica := c.Host(name).Local(1)
				return replica != nil && replica.Status().LastOffset > 9000
			})
		}
		now.Advance(2 * time.Minute)
		k.apply(countLimitedTopic, client.Immediately())
		c.Await("all replicas have rewritten the first segment and agree", func() bool {
			counts := map[[2]uint64]bool{}
			for _, name := range names {
				replica := c.Host(name).Local(1)
				if replica == nil || replica.Segments()[0].Bytes > 1<<20 {
					return false
				}
				events, err := replica.TopicEvents([]byte("beats"))
				if err != nil || events < 4000 || events >= 9000 {
					return false
				}
				counts[[2]uint64{events, replica.ExpiredUpTo("beats")}] = true
			}
			return len(counts) == 1
		})
		k.awaitEventCount("orders", 1)
	})
}
