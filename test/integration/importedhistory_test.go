package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// importedHistory returns an append that imports the tail of an entity's history: events from revision 57 on, each with
// its state.
func importedHistory(t *testing.T, key string, events int) client.Append {
	t.Helper()
	a := client.Append{Topic: "stock", Key: key, FirstRevision: 57}
	for i := range events {
		e, err := stocks("stock", 0).WriteEvent(moved{By: 1})
		if err != nil {
			t.Fatal(err)
		}
		state, err := stocks("stock", 0).WriteState(stock{Sum: 1000 + i})
		if err != nil {
			t.Fatal(err)
		}
		a.Events, a.States = append(a.Events, e), append(a.States, state)
	}
	return a
}

// Entities are imported without their older events, and a handler continues them. It verifies the imported snapshots,
// and never requests earlier events.
func TestEntitiesContinueFromImportedHistory(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c := n.Client()
		for key, states := range map[string]int{"every": 3, "first": 1} {
			a := importedHistory(t, key, 3)
			a.Events, a.States = a.Events[:states], a.States[:states]
			if r, err := c.Append(testcluster.Context(t), a); err != nil || r.Streams[0].FirstRevision != 57 {
				t.Fatalf("%+v, %v", r, err)
			}
			for range 3 - states {
				if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "stock", Key: key, Expect: client.Exists(), Events: importedHistory(t, key, 1).Events}); err != nil {
					t.Fatal(err)
				}
			}
		}
		handler := stocks("stock", 0)
		handler.CheckReplay = true
		attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{handler}})
		for _, key := range []string{"every", "first"} {
			for i := range 3 {
				s, at, err := handler.State(testcluster.Context(t), c, key, client.AtRevision(uint64(57+i)))
				if err != nil || s.Sum != 1000+i || at != uint64(57+i) {
					t.Errorf("%s at %d: %+v, %d, %v", key, 57+i, s, at, err)
				}
			}
			_, _, err := handler.State(testcluster.Context(t), c, key, client.AtRevision(56))
			if client.CodeOf(err) != client.CodeNotFound || !strings.Contains(err.Error(), "starts at revision 57") {
				t.Errorf("%s: below its first revision: %v", key, err)
			}
			o, err := handler.Send(testcluster.Context(t), c, key, moves{By: []int{5, 5}}, "")
			if err != nil || o.Revision != 61 {
				t.Errorf("%s: %+v, %v", key, o, err)
			}
			if s, at, err := handler.State(testcluster.Context(t), c, key); err != nil || s.Sum != 1012 || at != 61 {
				t.Errorf("%s: %+v, %d, %v", key, s, at, err)
			}
		}
		if _, err := c.Append(testcluster.Context(t), importedHistory(t, "every", 1)); client.CodeOf(err) != client.CodeConflict {
			t.Errorf("a second import of the same stream: %v", err)
		}
		checkImportedStates(t, n, c)
	})
}

// TestImportHistoryOfCachedEntity imports the history of an entity that its handler has cached as empty.
func TestImportHistoryOfCachedEntity(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c, handler := n.Client(), stocks("stock", 0)
		attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{handler}})
		for _, key := range []string{"asked", "told"} {
			if o, err := handler.Send(testcluster.Context(t), c, key, moves{}, ""); err != nil || o.Revision != 0 {
				t.Fatalf("%s: %+v, %v", key, o, err)
			}
			if _, err := c.Append(testcluster.Context(t), importedHistory(t, key, 3)); err != nil {
				t.Fatal(err)
			}
		}
		if s, at, err := handler.State(testcluster.Context(t), c, "asked"); err != nil || s.Sum != 1002 || at != 59 {
			t.Errorf("%+v at %d, %v", s, at, err)
		}
		if _, err := handler.Send(testcluster.Context(t), c, "told", moves{By: []int{5}}, ""); err != nil {
			t.Fatal(err)
		}
		if s, at, err := handler.State(testcluster.Context(t), c, "told"); err != nil || s.Sum != 1007 || at != 60 {
			t.Errorf("%+v at %d, %v", s, at, err)
		}
	})
}

// A handler that cannot read the snapshot at the start of an imported history must fail, instead of computing a state
// from the remaining events.
func TestImportedHistoryWithUnreadableSnapshot(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c, handler := n.Client(), stocks("stock", 0)
		if _, err := c.Append(testcluster.Context(t), importedHistory(t, "a", 3)); err != nil {
			t.Fatal(err)
		}
		handler.StateVersion = 2
		stop := attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{handler}})
		_, _, err := handler.State(testcluster.Context(t), c, "a")
		if client.CodeOf(err) != client.CodeInternal || !strings.Contains(err.Error(), "cannot decode state version 0") {
			t.Errorf("a state of another version: %v", err)
		}
		stop()
		handler = stocks("stock", 0)
		handler.StateVersion = 2
		handler.OldStates = map[uint32]func([]byte) (stock, error){0: func(data []byte) (s stock, err error) {
			err = json.Unmarshal(data, &s)
			return s, err
		}}
		attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{handler}})
		if s, _, err := handler.State(testcluster.Context(t), c, "a"); err != nil || s.Sum != 1002 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

// checkImportedStates checks that a subscription and a reader receive the imported states, which no handler could
// compute.
func checkImportedStates(t *testing.T, n *testcluster.Node, c *client.Client) {
	t.Helper()
	applySubscription(t, n, "stocks", `{"topic":"stock","from":"start","with_state":true,"where":"key == \"every\""}`)
	want := []string{`57 {"Sum":1000}`, `58 {"Sum":1001}`, `59 {"Sum":1002}`}
	ctx, enough := context.WithCancel(testcluster.Context(t))
	var got []string
	err := c.Subscribe(ctx, "stocks", func(_ context.Context, d *client.Delivery) error {
		if got = append(got, fmt.Sprintf("%d %s", d.Revision, d.State.Data)); len(got) == len(want) {
			enough()
		}
		return nil
	}, client.SubscribeOptions{})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("delivered: %s, %v", got, err)
	}
	got = nil
	r := c.Read(testcluster.Context(t), client.StreamScope("stock", "every"), client.ReadOptions{WithStates: true, Limit: 3})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil || e.State == nil || e.Begins != (e.Revision == 57) {
			t.Fatalf("%+v, %v", e, err)
		}
		got = append(got, fmt.Sprintf("%d %s", e.Revision, e.State.Data))
	}
	if !slices.Equal(got, want) {
		t.Errorf("read: %s", got)
	}
}

// Any node accepts an imported history, and the others can read it.
func TestHistoryImportInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		for _, n := range c.Running() {
			if r, err := n.PinnedClient().Append(testcluster.Context(t), importedHistory(t, "of "+n.Name, 2)); err != nil || r.Streams[0].LastRevision != 58 {
				t.Errorf("through %s: %+v, %v", n.Name, r, err)
			}
		}
		for _, n := range c.Running() {
			for _, member := range c.Running() {
				r := n.PinnedClient().Read(testcluster.Context(t), client.StreamScope("stock", "of "+member.Name), client.ReadOptions{WithStates: true})
				e, err := r.Next()
				if err != nil || e.Revision != 57 || !e.Begins || e.State == nil || string(e.State.Data) != `{"Sum":1000}` {
					t.Errorf("appended through %s, read from %s: %+v, %v", member.Name, n.Name, e, err)
				}
				_ = r.Close()
			}
		}
	})
}
