package view_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// feedFaults slows down what a node's views read from its replicas.
type feedFaults struct {
	// stepDelay precedes each step of a runner.
	stepDelay time.Duration
	// lastRemoval is the newest removal record that can be read, or 0 for no limit.
	lastRemoval atomic.Uint64
	// onResponse is called before the views receive a response from another node.
	onResponse func(method string, body []byte)
	// lacksQuorum makes other nodes fail linearizable requests for the end of the log.
	lacksQuorum atomic.Bool
}

func (f *feedFaults) intercept(replicas []peer.Sender) []peer.Sender {
	for i, send := range replicas {
		replicas[i] = func(ctx context.Context, method string, request []byte) ([]byte, error) {
			if f.lacksQuorum.Load() && method == "views/end" && !bytes.Contains(request, []byte("stale")) {
				return nil, errors.New("no quorum")
			}
			body, err := send(ctx, method, request)
			if f.onResponse != nil {
				f.onResponse(method, body)
			}
			return body, err
		}
	}
	return replicas
}

type faultyReplica struct {
	feed.Replica
	*feedFaults
}

func (r faultyReplica) Grown() <-chan struct{} {
	wait(r.stepDelay)
	return r.Replica.Grown()
}

func (r faultyReplica) NextRemoval(after uint64) (event.Removal, uint64, error) {
	removal, upTo, err := r.Replica.NextRemoval(after)
	if last := r.lastRemoval.Load(); last > 0 && upTo > last {
		return event.Removal{}, after, errors.New("injected failure")
	}
	return removal, upTo, err
}

func (m *member) restartWith(faults *feedFaults) {
	m.Stop()
	m.Options = append(m.Options, node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
		host := *h
		others := func(shard uint32) []peer.Sender { return faults.intercept(h.Feed.Others(shard)) }
		host.Feed = &feed.Feed{Others: others, Local: func(shard uint32) feed.Replica {
			if r := h.Feed.Local(shard); r != nil {
				return faultyReplica{r, faults}
			}
			return nil
		}}
		return m.openViews(&host)
	}))
	m.Start()
}

// The third erasure repeats the list of the first, so a view that is behind receives the second one before either.
func TestReceiptWaitsForARepeatedList(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		faults := &feedFaults{}
		n.restartWith(faults)
		c.apply("{kind: view, name: v, topic: t, per_event: true}")
		first := c.put("t", "a", "Set", `"secret"`)
		third := c.put("t", "c", "Set", "3")
		c.put("t", "a", "Set", "0") // a stream's last event cannot be erased
		c.put("t", "c", "Set", "0")
		c.put("other", "seal", "Set", "0")
		c.eraseCompletely("other", "seal") // which seals the segment
		c.put("other", "b", "Set", "2")
		n.want("v", "select count(*) from v", "4")

		faults.lastRemoval.Store(1)
		c.must(c.eraseNow("t", "a", first))
		wait(5 * time.Second)
		c.eraseCompletely("other", "b")
		second, err := n.host.Feed.End(t.Context(), 1, false)
		c.must(err)
		c.must(c.eraseNow("t", "c", third))
		wait(5 * time.Second)
		faults.lastRemoval.Store(second.Removal)
		wait(time.Minute)
		if len(n.filesContain("secret")) > 0 && c.erasureState("t", "a") == "erased" {
			t.Error("the event is reported as erased, but the files of the views still contain it")
		}

		faults.lastRemoval.Store(0)
		n.want("v", "select count(*) from v", "2")
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "a") == "erased" })
	})
}

func TestQueriesProceedDuringContinuousErasures(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		const streams, interval = 200, 20 * time.Millisecond
		n := c.members[0]
		n.restartWith(&feedFaults{stepDelay: 2 * interval}) // so that every step of a runner finds a new removal
		c.apply("{kind: view, name: v, topic: t}\n---\n{kind: view, name: w, topic: t, history: true}")
		for i := range streams {
			c.put("t", fmt.Sprint(i), "Set", "1")
		}
		c.put("t", "kept", "Set", "1")
		c.awaitReady()

		var erasures sync.WaitGroup
		defer erasures.Wait()
		erasures.Go(func() {
			for i := range streams {
				if _, err := c.db.Erase(t.Context(), "t", []string{fmt.Sprint(i)}, client.EraseOptions{}); err != nil {
					t.Error(err)
				}
				wait(interval)
			}
		})
		wait(20 * interval)
		ctx, cancel := context.WithTimeout(t.Context(), streams*interval/2)
		defer cancel()
		const join = "select key from v join w using (key) where key in ('0', 'kept')"
		rows, _, err := n.query(ctx, view.Request{Views: []string{"v", "w"}}, join)
		if err != nil || fmt.Sprint(rows) != "[kept]" {
			t.Errorf("got %v, %v; want the row that was not erased", rows, err)
		}

		c.put("t", "late", "Set", "1")
		wait(time.Second) // no query waits meanwhile
		stale := view.Request{Views: []string{"v"}, Stale: true}
		rows, _, err = n.query(t.Context(), stale, "select key from v where key = 'late'")
		if err != nil || len(rows) != 1 {
			t.Errorf("got %v, %v; want the row that was added during the erasures", rows, err)
		}
	})
}

// A runner that defers a removal does not read its events either, so the table is in a state that the log never had.
func TestQueriesSeeNoPartOfADeferredRemoval(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		n.restartWith(&feedFaults{stepDelay: 200 * time.Millisecond})
		c.apply("{kind: view, name: v, topic: t, per_event: true}")
		read := c.put("t", "a", "Set", "1")
		c.put("other", "b", "Set", "1")
		c.awaitReady()
		c.must(c.eraseNow("other", "b"))
		wait(20 * time.Millisecond)
		n.want("v", "select count(*) from v", "1")

		unread := c.put("t", "a", "Set", "2")
		c.put("t", "a", "Set", "3")
		end, err := n.host.Feed.End(t.Context(), 1, false)
		c.must(err)
		c.must(c.eraseNow("t", "a", read, unread))
		after := position.List{{Shard: 1, History: end.History, Offset: end.Offset}}
		rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}, After: after}, "select revision from v")
		if err != nil || fmt.Sprint(rows) != "[3]" {
			t.Errorf("got %v, %v; want only the last event", rows, err)
		}
	})
}

// addRemoteView creates the view v of the topic t on shard 2, and returns a node without a replica of that shard.
func (c *cluster) addRemoteView() *member {
	_, err := c.db.AddShard(c.t.Context(), 1)
	c.must(err)
	c.awaitLeaders()
	c.apply("{kind: topic, name: t, shards: [2]}\n---\n{kind: view, name: v, topic: t, per_event: true}")
	c.awaitReady()
	return c.members[slices.IndexFunc(c.members, func(m *member) bool { return m.host.Feed.Local(2) == nil })]
}

func TestRemoteViewAppliesCommittedEventsWithoutAQuorum(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		n := c.addRemoteView()
		faults := &feedFaults{}
		n.restartWith(faults)
		c.awaitLeaders()
		c.put("t", "a", "Set", "1")
		n.want("v", "select count(*) from v", "1")

		faults.lacksQuorum.Store(true)
		c.put("t", "a", "Set", "2")
		wait(10 * time.Second)
		rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}, Stale: true}, "select count(*) from v")
		if err != nil || fmt.Sprint(rows) != "[2]" {
			t.Errorf("got %v, %v; want both events", rows, err)
		}
	})
}

// The removal happens after a node without a replica has requested the end of the log, and before it reads the events.
func TestQueriesSeeNoPartOfARemovalDuringARemoteRead(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		n := c.addRemoteView()
		read := c.put("t", "a", "Set", "1")
		before, err := n.host.Feed.End(t.Context(), 2, false)
		c.must(err)

		erased, resume := context.WithCancel(t.Context())
		defer resume()
		n.restartWith(&feedFaults{onResponse: func(method string, body []byte) {
			var end feed.Mark
			if method == "views/removals" {
				wait(time.Second)
			} else if json.Unmarshal(body, &end) == nil && end.Offset > before.Offset {
				<-erased.Done()
			}
		}})
		c.awaitLeaders()
		n.want("v", "select revision from v", "1")

		unread := c.put("t", "a", "Set", "2")
		c.put("t", "a", "Set", "3")
		wait(time.Second)
		c.must(c.eraseNow("t", "a", read, unread))
		resume()
		after := position.List{{Shard: 2, History: before.History, Offset: before.Offset + 2}}
		rows, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}, After: after}, "select revision from v")
		if err != nil || fmt.Sprint(rows) != "[3]" {
			t.Errorf("got %v, %v; want only the last event", rows, err)
		}
	})
}
