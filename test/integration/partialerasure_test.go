package integration

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// erasingClient writes, derives and erases streams, and fails the test on any error.
type erasingClient struct {
	t    *testing.T
	node *testcluster.Node
	db   *client.Client
}

func newErasingClient(t *testing.T, n *testcluster.Node) *erasingClient {
	return &erasingClient{t, n, n.Client()}
}

func (x *erasingClient) check(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *erasingClient) put(topic, key string, n int) {
	x.t.Helper()
	events := slices.Repeat([]client.Event{{Type: "Seen"}}, n)
	_, err := x.db.Append(x.t.Context(), client.Append{Topic: topic, Key: key, Events: events})
	x.check(err)
}

// derive applies a source that is named after its output, and waits until that has the given number of events.
func (x *erasingClient) derive(topic, inputs string, events uint64) {
	x.t.Helper()
	text := fmt.Appendf(nil, "{kind: source, name: %s, topic: %[1]s, events: {topics: [%s]}}", topic, inputs)
	_, _, err := x.db.Apply(x.t.Context(), []client.Declarations{{Name: "source.yaml", Text: text}})
	x.check(err)
	x.node.Await("the events are derived", func() bool {
		got, err := x.db.Topic(x.t.Context(), topic)
		return err == nil && got.Events == events
	})
}

// erase erases the stream people/ann.
func (x *erasingClient) erase(now bool) client.Erasure {
	x.t.Helper()
	all, err := x.db.Erase(x.t.Context(), "people", []string{"ann"}, client.EraseOptions{Now: now})
	x.check(err)
	return all[0]
}

// receipt returns the receipt for the stream ann of a topic, or the zero value.
func (x *erasingClient) receipt(topic string) (last client.Erasure) {
	x.t.Helper()
	for e, err := range x.db.Erasures(x.t.Context(), topic, "ann") {
		x.check(err)
		last = e
	}
	return last
}

func (x *erasingClient) awaitErased(topic string) {
	x.t.Helper()
	x.node.Await("the stream is erased in "+topic, func() bool { return x.receipt(topic).State == "erased" })
}

func namesHolder(e client.Erasure, name string) bool {
	return slices.ContainsFunc(e.Holders, func(h client.ErasureHolder) bool { return h.Name == name })
}

// TestReceiptAwaitsFollowerWithDeletedEvents erases a deleted stream whose events only a follower still has on disk.
func TestReceiptAwaitsFollowerWithDeletedEvents(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() {
			n.Config.Limits.IDWindow = time.Second
		}
		c.Start()
		c.AwaitVoters(1, "n1", "n2", "n3")
		leader := c.PinLeader(1)
		follower := "n1"
		if leader == follower {
			follower = "n2"
		}
		hasEvents := func(name string) bool {
			stored, err := c.Host(name).Local(1).StoredExtent(shard.Span{Topic: []byte("people"), Key: []byte("ann"), End: 21})
			return err != nil || stored.Events > 0
		}
		var released atomic.Bool
		c.Host(follower).Local(1).DelayRemovals(func(uint64) bool { return !released.Load() })
		x := newErasingClient(t, c.Node(leader))
		x.put("people", "ann", 20)
		_, err := x.db.DeleteStream(t.Context(), "people", "ann", false)
		x.check(err)
		c.Await("the leader rewrites its file", func() bool {
			<-time.After(2 * time.Second)
			x.check(c.Host(leader).Local(1).Remove(t.Context(), func(*event.Removal) error { return nil })) // seals it
			return !hasEvents(leader)
		})
		x.erase(true)
		<-time.After(5 * time.Second)
		if e := x.receipt("people"); e.State != "removed" || !namesHolder(e, follower) {
			t.Fatalf("while %s has the events, the receipt is %+v", follower, e)
		}
		released.Store(true)
		x.awaitErased("people")
		if hasEvents(follower) {
			t.Error("the follower still has the events")
		}
	})
}

// TestCopyInMiddleOfFormerTopic erases a copy whose topic begins and ends with another input's events or their tombstones.
func TestCopyInMiddleOfFormerTopic(t *testing.T) {
	for _, tombstones := range []bool{false, true} {
		testcluster.Run(t, func(t *testing.T) {
			x := newErasingClient(t, testcluster.StartNode(t))
			addOthers := func(prefix string) {
				for i := range 10 {
					key := fmt.Sprint(prefix, i)
					x.put("firms", key, 1)
					if tombstones {
						_, err := x.db.DeleteStream(t.Context(), "firms", key, false)
						x.check(err)
					}
				}
			}
			addOthers("early")
			x.put("people", "ann", 1)
			addOthers("late")
			x.derive("former", "people, firms", 21)
			x.check(x.db.DeleteResource(t.Context(), "source", "former"))
			if e := x.erase(true); !namesHolder(e, "former") {
				t.Fatalf("tombstones %t: the response is %+v", tombstones, e)
			}
			x.awaitErased("former")
		})
	}
}

// TestRepeatedErasureReachesFormerCopies repeats an erasure with Now when a former derived topic has only its tombstone.
func TestRepeatedErasureReachesFormerCopies(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newErasingClient(t, testcluster.StartNode(t))
		x.put("people", "ann", 1)
		x.derive("former", "people", 1)
		x.derive("second", "former", 1)
		x.check(x.db.DeleteResource(t.Context(), "source", "former"))
		x.erase(false)
		x.erase(true)
		for _, topic := range []string{"former", "second"} {
			if e := x.receipt(topic); e.Due.IsZero() || e.Due.After(time.Now()) {
				t.Fatalf("the receipt is %+v", e)
			}
			x.awaitErased(topic)
		}
	})
}

// TestErasureNamesOmittedCopies checks the response for a copy that is spared, and for one that cannot be erased at once.
func TestErasureNamesOmittedCopies(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		x := newErasingClient(t, testcluster.StartNode(t))
		x.put("people", "ann", 1)
		x.put("firms", "ann", 1)
		x.derive("mixed", "people, firms", 2)
		x.derive("paused", "people", 1)
		x.derive("current", "people", 1)
		x.check(x.db.DeleteResource(t.Context(), "source", "mixed"))
		x.check(x.db.PauseSource(t.Context(), "paused", false))
		if e := x.erase(true); !namesHolder(e, "mixed") || !namesHolder(e, "paused") || namesHolder(e, "current") {
			t.Errorf("the response names %+v", e.Holders)
		}
	})
}
