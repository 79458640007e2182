package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/shard"
)

// TestRetentionInCluster writes many times a topic's retention limit while each node in turn is down, including the
// leader. Every node's log must end up within the limit, start at the same offset, and have the latest events in order.
func TestRetentionInCluster(t *testing.T) {
	names := []string{"n1", "n2", "n3"}
	// in the past, so that request deadlines do not expire
	c, now := newTestCluster(t, names...), clock.NewManual(time.Now().Add(-time.Hour))
	for _, name := range names {
		c.nodeOpts[name] = node.WithClock(now)
	}
	c.start(names...)
	c.waitUntil("the first shard has a leader", func() bool { return c.leader(1) != "" })
	db := clientOf(t, c.nodes["n1"], c.nodes["n2"], c.nodes["n3"])
	if _, _, err := db.Apply(testContext(t), []client.Declarations{{Text: []byte(countLimitedTopic)}}, client.Immediately()); err != nil {
		t.Fatal(err)
	}
	written := 0
	write := func(events int) (last client.Result) {
		t.Helper()
		for end := written + events; written < end; written += 50 {
			a := client.Append{Topic: "beats", Key: "pump"}
			for i := range 50 {
				a.Events = append(a.Events, client.Event{ID: fmt.Sprint(written + i + 1), Type: "Beat", Data: make([]byte, 1000)})
			}
			var err error
			if last, err = db.Append(testContext(t), a); err != nil {
				t.Fatal(err)
			}
		}
		now.Advance(2 * time.Minute)
		return last
	}
	const most = 12 << 20
	keeps := func(what string, all []string) {
		t.Helper()
		for _, name := range all {
			c.waitUntil(fmt.Sprintf("%s, %s is within its limit", what, name), func() bool {
				replica := c.host(name).Local(1)
				return replica != nil && replica.Status().LogBytes < most
			})
		}
	}
	for i, away := range []string{"", "n2", c.leader(1), "n1"} {
		up := names
		if away != "" {
			c.kill(away)
			up = nil
			for name := range c.nodes {
				up = append(up, name)
			}
		}
		write(8000)
		keeps(fmt.Sprintf("in round %d", i), up)
		if away != "" {
			c.start(away)
			db = clientOf(t, c.nodes["n1"], c.nodes["n2"], c.nodes["n3"])
		}
	}
	last := write(50)
	keeps("in the end", names)
	for _, name := range names {
		c.waitUntil(name+" has caught up", func() bool { // the replica is reopened when it fetches whole segments
			replica := c.host(name).Local(1)
			return replica != nil && replica.Status().LastOffset >= last.Streams[0].LastOffset
		})
	}
	c.waitUntil("all logs start at the same offset", func() bool {
		var cuts [3]shard.TrimPoint
		for i, name := range names {
			if replica := c.host(name).Local(1); replica != nil {
				cuts[i] = replica.TrimPoint()
			}
		}
		return cuts[0].Offset > 0 && cuts[0] == cuts[1] && cuts[1] == cuts[2]
	})
	var revision uint64
	c.waitUntil("retention does not overtake the read", func() bool {
		revision = 0
		for e, err := range db.Read(testContext(t), client.StreamScope("beats", "pump"), client.ReadOptions{}).All() {
			if client.CodeOf(err) == client.CodeTrimmed {
				return false
			} else if err != nil {
				t.Fatal(err)
			}
			if e.ID != fmt.Sprint(e.Revision) || revision > 0 && e.Revision != revision+1 {
				t.Fatalf("revision %d is followed by event %s at revision %d", revision, e.ID, e.Revision)
			}
			revision = e.Revision
		}
		return true
	})
	if revision != uint64(written) {
		t.Errorf("the stream ends at revision %d of %d", revision, written)
	}
}
