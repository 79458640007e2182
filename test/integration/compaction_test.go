package integration

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCompaction checks that compaction can be enabled for a new topic, but not for one that has keyless events or a
// handler. Superseded events are then deleted, and no handler can attach to the kind.
func TestCompaction(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		now := clock.NewManual(time.Now())
		n := testcluster.StartNode(t, node.WithClock(now))
		db := n.Client()
		declare := func(topic string) error {
			text := "kind: topic\nname: " + topic + "\nkeep: {newest: true, after: 0s}\n"
			_, _, err := db.Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(text)}}, client.Immediately())
			return err
		}
		put := func(topic, key string) {
			t.Helper()
			if _, err := db.Append(testcluster.Context(t), client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: "Price", Data: make([]byte, 5000)}}}); err != nil {
				t.Fatal(err)
			}
		}
		put("plain", "")
		of := stocks("stock", 1)
		stop := attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{of}})
		if _, err := of.Send(testcluster.Context(t), db, "a", moves{By: []int{1, 2, 3}}, ""); err != nil {
			t.Fatal(err)
		}
		for topic, reason := range map[string]string{"plain": "events without a key", "stock": "handler"} {
			if err := declare(topic); client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), reason) {
				t.Errorf("topic %s: %v", topic, err)
			}
		}

		sum := func(o ...client.StateOption) int {
			t.Helper()
			s, err := db.State(testcluster.Context(t), "stock", "a", o...)
			var got stock
			if err == nil {
				err = json.Unmarshal(s.Data, &got)
			}
			if err != nil {
				t.Fatal(err)
			}
			return got.Sum
		}
		if got := sum(client.FromEvents()); got != 6 {
			t.Errorf("the events fold to %d", got)
		}
		stop()
		changed := stocks("stock", 1)
		changed.Fold = func(s stock, e moved) stock { s.Sum += 10 * e.By; return s }
		attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{changed}})
		if got := sum(client.FromEvents(), client.AtRevision(2)); got != 30 {
			t.Errorf("with another fold, the events fold to %d", got)
		}

		if err := declare("prices"); err != nil {
			t.Fatal(err)
		}
		for range 300 {
			put("prices", "a")
			put("prices", "b")
		}
		testkit.Eventually(t, "only the latest events remain", func() bool {
			now.Advance(2 * time.Minute)
			found, err := db.Topic(testcluster.Context(t), "prices")
			if err != nil {
				t.Fatal(err)
			}
			return found.Events < 300
		})
		err := n.Client().Serve(testcluster.Context(t), client.Service{Name: "prices", Kinds: []client.Kind{stocks("prices", 1)}})
		if client.CodeOf(err) != client.CodeUnsupported || !strings.Contains(err.Error(), "topic prices is compacted to the newest event") {
			t.Errorf("a handler for a compacted topic: %v", err)
		}
	})
}
