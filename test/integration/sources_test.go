package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeUpstream is an in-memory upstream. It holds its transactions and the number that have been confirmed.
type fakeUpstream struct {
	mu        sync.Mutex
	txs       [][]source.Event
	forgotten int
	appended  chan struct{}
	removed   bool
	fail      error
}

func newFakeUpstream() *fakeUpstream { return &fakeUpstream{appended: make(chan struct{})} }

func (l *fakeUpstream) commit(events ...source.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.txs = append(l.txs, events)
	close(l.appended)
	l.appended = make(chan struct{})
}

func (l *fakeUpstream) confirmed() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.forgotten
}

func (l *fakeUpstream) sources() node.Option {
	return node.WithSources(map[string]source.Factory{"postgres": func(source.Environment, *resource.Source) (source.Connector, error) { return l, nil }})
}

type upstreamCursor struct {
	At int `json:"at"`
}

func (l *fakeUpstream) Open(_ context.Context, at source.Checkpoint) (source.Feed, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var c upstreamCursor
	if len(at) > 0 {
		if err := json.Unmarshal(at, &c); err != nil {
			return nil, err
		}
	}
	if c.At < l.forgotten {
		return nil, &source.GapError{Message: fmt.Sprintf("the facts from %d to %d are gone", c.At, l.forgotten), Resyncable: true}
	}
	l.forgotten = c.At // a leader can lose its term between a commit and the confirmation
	return &upstreamFeed{fakeUpstream: l, began: c.At, at: c.At}, l.fail
}

func (l *fakeUpstream) Remove(context.Context, source.Checkpoint) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fail != nil {
		return l.fail
	}
	l.removed = true
	return nil
}

type upstreamFeed struct {
	*fakeUpstream
	began, at int
}

func (f *upstreamFeed) Next(ctx context.Context) (source.Batch, error) {
	for {
		f.mu.Lock()
		more := f.appended
		if f.at < len(f.txs) {
			f.at++
			b := source.Batch{Number: uint64(f.at - f.began), Events: f.txs[f.at-1], Patch: fmt.Appendf(nil, `{"at":%d}`, f.at)}
			f.mu.Unlock()
			return b, nil
		}
		f.mu.Unlock()
		select {
		case <-more:
		case <-ctx.Done():
			return source.Batch{}, ctx.Err()
		}
	}
}

func (f *upstreamFeed) Confirm(number uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.forgotten = max(f.forgotten, f.began+int(number)) // a previous leader may confirm late
}

func (f *upstreamFeed) Status() source.FeedStatus { return source.FeedStatus{Phase: "streaming"} }

func (f *upstreamFeed) Close() {}

func applyText(t *testing.T, n *testcluster.Node, text string) error {
	t.Helper()
	c := n.Client()
	defer c.Close()
	_, _, err := c.Apply(t.Context(), []client.Declarations{{Name: "shop.yaml", Text: []byte(text)}})
	return err
}

const shop = `
kind: source
name: shop
topic: "shop.{table}"
postgres: {url: "postgres://x/y", tables: [public.orders]}
`

// TestIngestion ingests transactions across a restart. Each must become one commit, exactly once and in order.
func TestIngestion(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c, upstream := testcluster.DefaultConfig(t), newFakeUpstream()
		n := start(t, c, upstream.sources())
		if err := applyText(t, n, shop); err != nil {
			t.Fatal(err)
		}
		tx := func(i int) []source.Event {
			one := source.Event{Topic: "shop.orders", Key: fmt.Sprint(i % 7), Type: "RowInserted", Data: fmt.Appendf(nil, `{"n":%d}`, i)}
			other := one
			other.Topic, other.Key = "shop.lines", "x"
			return []source.Event{one, other}
		}
		const each = 300
		for i := range each {
			upstream.commit(tx(i)...)
		}
		testkit.Eventually(t, "all transactions are confirmed", func() bool { return upstream.confirmed() == each })
		n.Crash()
		n.Start()
		for i := range each {
			upstream.commit(tx(each + i)...)
		}
		testkit.Eventually(t, "all transactions are confirmed", func() bool { return upstream.confirmed() == 2*each })
		reader := n.Client()
		defer reader.Close()
		events, _ := readAll(t, reader, "shop.lines", 1, client.ReadOptions{})
		for i, e := range events {
			if want := fmt.Sprintf(`{"n":%d}`, i); string(e.Data) != want || e.Source != "shop" {
				t.Fatalf("event %d of %s is %s, want %s", i, e.Source, e.Data, want)
			}
		}
		if len(events) != 2*each {
			t.Errorf("there are %d events", len(events))
		}
	})
}

// A change that cannot be stored becomes a gesta.refused event, and the source continues.
func TestUnstorableChangesAreRecorded(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		upstream := newFakeUpstream()
		n := testcluster.StartNode(t, upstream.sources())
		if err := applyText(t, n, shop); err != nil {
			t.Fatal(err)
		}
		large := source.Event{Topic: "shop.orders", Key: "1", Type: "RowInserted", Data: make([]byte, n.Internals().Config.Limits.EventBytes+1)}
		small := source.Event{Topic: "shop.orders", Key: strings.Repeat("k", 5000), Type: "RowInserted", Data: []byte(`{}`)}
		fine := source.Event{Topic: "shop.orders", Key: "2", Type: "RowInserted", Data: []byte(`{}`), ID: "a"}
		again := fine
		again.Data = []byte(`{"another":1}`)
		upstream.commit(large, small, fine)
		upstream.commit(again)
		testkit.Eventually(t, "all transactions are confirmed", func() bool { return upstream.confirmed() == 2 })
		reader := n.Client()
		defer reader.Close()
		events, _ := readAll(t, reader, "shop.orders", 1, client.ReadOptions{})
		var types []string
		for _, e := range events {
			types = append(types, e.Type)
		}
		if got := strings.Join(types, " "); got != "gesta.refused gesta.refused RowInserted RowInserted" || !strings.Contains(string(events[0].Data), "event_bytes") {
			t.Errorf("%s: %s", got, events[0].Data)
		}
	})
}

// A node that starts paused, such as a restored copy, must not take over the original's source.
func TestPausedNodePausesSources(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c, upstream := testcluster.DefaultConfig(t), newFakeUpstream()
		n := start(t, c, upstream.sources())
		if err := applyText(t, n, shop); err != nil {
			t.Fatal(err)
		}
		n.Stop()
		c.Paused = true
		n = start(t, c, upstream.sources())
		if r, _ := n.Host().Meta().Resource(resource.KindSource, "shop"); !r.Paused {
			t.Error("the source is not paused")
		}
	})
}

// The preflight check rejects an invalid source, and leaves no topic behind.
func TestSourcePreflight(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		upstream := newFakeUpstream()
		n := testcluster.StartNode(t, upstream.sources())
		err := applyText(t, n, strings.ReplaceAll(shop, "public.orders", "a.orders, b.orders"))
		if err == nil || !strings.Contains(err.Error(), "{schema}") {
			t.Error(err)
		}
		err = applyText(t, n, "{kind: source, name: a, topic: b, events: {topic: c, where: 1 +}}")
		if err == nil || !strings.Contains(err.Error(), "events.where") {
			t.Error(err)
		}
		if _, made := n.Host().Meta().Topic("b"); made {
			t.Error("a rejected source left a topic behind")
		}
	})
}

// A source continues on the next leader after a failover, and any node can pause and resume it.
func TestSourceSurvivesFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, upstream := newTestCluster(t, "n1", "n2", "n3"), newFakeUpstream()
		c.Options = []node.Option{upstream.sources()}
		c.Start()
		if err := applyText(t, c.Node("n1"), shop); err != nil {
			t.Fatal(err)
		}
		happen := func(n int) {
			for range n {
				upstream.commit(source.Event{Topic: "shop.orders", Key: "1", Type: "RowUpdated", Data: fmt.Appendf(nil, `{"n":%d}`, len(upstream.txs))})
			}
		}
		const each = 200
		happen(each)
		c.Await("some transactions are ingested", func() bool { return upstream.confirmed() > each/4 })
		c.Crash(c.Leader(1))
		happen(each)
		c.Await("all transactions are confirmed", func() bool { return upstream.confirmed() == 2*each })
		var reader *client.Client
		for _, n := range c.Running() {
			reader = n.PinnedClient() // one of them is not the leader
			c.Await("the source is running", func() bool {
				all, err := reader.Sources(t.Context(), "shop")
				return err == nil && len(all) == 1 && all[0].State == source.Running
			})
			if err := reader.PauseSource(t.Context(), "shop", false); err != nil {
				t.Error(err)
			}
			happen(1)
			if err := reader.ResumeSource(t.Context(), "shop", false); err != nil {
				t.Error(err)
			}
		}
		c.Await("the transactions from the pauses are confirmed", func() bool { return upstream.confirmed() == 2*each+len(c.Running()) })
		events, _ := readAll(t, reader, "shop.orders", 1, client.ReadOptions{})
		for i, e := range events {
			if want := fmt.Sprintf(`{"n":%d}`, i); string(e.Data) != want {
				t.Fatalf("event %d is %s, want %s", i, e.Data, want)
			}
		}
		if len(events) != 2*each+len(c.Running()) {
			t.Errorf("there are %d events", len(events))
		}
	})
}
