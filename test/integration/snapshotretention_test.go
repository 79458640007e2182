package integration

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Retention deletes the events before a snapshot of an entity that has 100,000 events. The entity must load from that
// snapshot for commands (with a new handler and after a restart), state queries and a subscription with states. Earlier
// revisions are trimmed, and a handler that cannot read the snapshot is rejected.
func TestSnapshotBasedRetention(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		const commands, each = 400, 250
		now, c := clock.NewManual(time.Now()), testcluster.DefaultConfig(t)
		c.Limits.CommitEvents = each
		n := start(t, c, node.WithClock(now))
		db, of := n.Client(), stocks("stock", 100)
		service := client.Service{Name: "stocks", Kinds: []client.Kind{of}}
		stop := attachService(t, n, service)
		by, sum := make([]int, each), 0
		for i := range by {
			by[i] = i
			sum += i
		}
		for range commands {
			if _, err := of.Send(testcluster.Context(t), db, "a", moves{By: by}, ""); err != nil {
				t.Fatal(err)
			}
		}
		stop()
		testkit.Eventually(t, "all full segments are sealed", func() bool { // otherwise, compaction takes two rounds
			s := n.Host().Local(1)
			stats, err := s.SegmentStats() // merges the unsealed segments into one part
			return err == nil && len(stats) == len(s.Segments())
		})
		now.Advance(2 * time.Minute)
		rule := []client.Declarations{{Text: []byte("kind: topic\nname: stock\nkeep: {state: stock/0, after: 0s}\n")}}
		if _, _, err := db.Apply(testcluster.Context(t), rule, client.Immediately()); err != nil {
			t.Fatal(err)
		}
		first := func() uint64 {
			r := db.Read(testcluster.Context(t), client.StreamScope("stock", "a"), client.ReadOptions{Limit: 1})
			defer r.Close()
			e, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			return e.Revision
		}
		testkit.Eventually(t, "events covered by a snapshot are deleted", func() bool { return first() > commands*each/2 })
		begins := first()

		check := func(n *testcluster.Node, revision uint64) {
			t.Helper()
			db := n.Client()
			want := func(s client.StateResult, err error, sum int) {
				t.Helper()
				var got stock
				if err == nil {
					err = json.Unmarshal(s.Data, &got)
				}
				if err != nil || got.Sum != sum {
					t.Errorf("the sum is %d, want %d: %v", got.Sum, sum, err)
				}
			}
			s, err := db.State(testcluster.Context(t), "stock", "a")
			want(s, err, sum*int(revision/each))
			s, err = db.State(testcluster.Context(t), "stock", "a", client.AtRevision(begins))
			want(s, err, sum*int(begins/each))
			s, err = db.State(testcluster.Context(t), "stock", "a", client.AtRevision(begins+3))
			want(s, err, sum*int(begins/each)+3)
			for _, o := range [][]client.StateOption{{client.AtRevision(begins - 1)}, {client.AtRevision(5)}, {client.FromEvents()}} {
				if _, err := db.State(testcluster.Context(t), "stock", "a", o...); client.CodeOf(err) != client.CodeTrimmed || !strings.Contains(err.Error(), "revision") {
					t.Errorf("a state before the snapshot: %v", err)
				}
			}
		}
		stop = attachService(t, n, service)
		check(n, commands*each)
		if _, err := of.Send(testcluster.Context(t), db, "a", moves{By: by}, ""); err != nil {
			t.Fatal(err)
		}
		stop()
		n.Stop()

		n.Start()
		attachService(t, n, service)
		check(n, (commands+1)*each)
		received := make(chan string, 1)
		applySubscription(t, n, "stocks", `{"topic":"stock","from":"start","with_state":true}`)
		subscribe(t, n.Client(), "stocks", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			select {
			case received <- strconv.FormatUint(d.Revision, 10) + " " + string(d.State.Data):
			default:
			}
			return nil
		})
		if got, want := <-received, strconv.FormatUint(begins, 10)+` {"Sum":`+strconv.Itoa(sum*int(begins/each))+"}"; got != want {
			t.Errorf("the subscription starts with %s, want %s", got, want)
		}
		newer := stocks("stock", 100)
		newer.StateVersion = 1
		err := n.Client().Serve(testcluster.Context(t), client.Service{Name: "stocks", Build: "next", Kinds: []client.Kind{newer}})
		if client.CodeOf(err) != client.CodeUnsupported || !strings.Contains(err.Error(), "topic stock is compacted to snapshots of type stock/0") {
			t.Errorf("a handler that cannot read the snapshot: %v", err)
		}
	})
}
