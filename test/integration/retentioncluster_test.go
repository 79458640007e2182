package integration

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// pastClock runs an hour behind, so that a test can advance it without passing the deadlines of requests.
type pastClock struct{ advanced atomic.Int64 }

func (c *pastClock) Now() time.Time {
	return time.Now().Add(time.Duration(c.advanced.Load()) - time.Hour)
}

func (c *pastClock) Advance(d time.Duration) { c.advanced.Add(int64(d)) }

// TestRetentionInCluster writes many times a topic's retention limit while each node in turn is down, including the
// leader. Every node's log must end up within the limit, start at the same offset, and have the latest events in order.
func TestRetentionInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3"}
		c := newTestCluster(t, names...)
		now := &pastClock{}
		c.Options = []node.Option{node.WithClock(now)}
		c.Start()
		db := c.Client()
		if _, _, err := db.Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(countLimitedTopic)}}, client.Immediately()); err != nil {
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
				if last, err = db.Append(testcluster.Context(t), a); err != nil {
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
				c.Await(fmt.Sprintf("%s, %s is within its limit", what, name), func() bool {
					replica := c.Host(name).Local(1)
					return replica != nil && replica.Status().LogBytes < most
				})
			}
		}
		for i, away := range []string{"", "n2", c.Leader(1), "n1"} {
			up := names
			if away != "" {
				c.Crash(away)
				up = c.runningNames()
			}
			write(8000)
			keeps(fmt.Sprintf("in round %d", i), up)
			if away != "" {
				c.Start(away)
			}
		}
		last := write(50)
		keeps("in the end", names)
		for _, name := range names {
			c.Await(name+" has caught up", func() bool { // the replica is reopened when it fetches whole segments
				replica := c.Host(name).Local(1)
				return replica != nil && replica.Status().LastOffset >= last.Streams[0].LastOffset
			})
		}
		c.Await("all logs start at the same offset", func() bool {
			var cuts [3]shard.TrimPoint
			for i, name := range names {
				if replica := c.Host(name).Local(1); replica != nil {
					cuts[i] = replica.TrimPoint()
				}
			}
			return cuts[0].Offset > 0 && cuts[0] == cuts[1] && cuts[1] == cuts[2]
		})
		var revision uint64
		c.Await("retention does not overtake the read", func() bool {
			revision = 0
			for e, err := range db.Read(testcluster.Context(t), client.StreamScope("beats", "pump"), client.ReadOptions{}).All() {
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
	})
}
