package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// An apply on one node must report a preflight failure on another node, and name that node. A SQLite sink is checked
// only on the node that stores its file.
func TestPreflightRunsOnEveryNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() {
			n.Options = []node.Option{node.WithSinks(map[string]subscription.Factory{
				"http": func(*resource.Subscription) (subscription.OpenedSink, error) {
					if n.Name == "n2" {
						return subscription.OpenedSink{}, errs.New(errs.NotFound, "the secret mail is not on this node")
					}
					return subscription.OpenedSink{Sink: silentSink{}}, nil
				},
				"sqlite": func(*resource.Subscription) (subscription.OpenedSink, error) {
					if n.Name == "n3" {
						return subscription.OpenedSink{}, errs.New(errs.Invalid, "the table is odd")
					}
					return subscription.OpenedSink{Sink: silentSink{}}, nil
				},
			})}
		}
		c.Start()
		server := c.Client("n1")
		declare := func(to string, how ...client.ApplyOption) (notes []string, err error) {
			text := "kind: topic\nname: b\n---\nkind: subscription\nname: a\ntopic: b\nto: " + to
			effects, _, err := server.Apply(testcluster.Context(t), []client.Declarations{{Name: "a.yaml", Text: []byte(text)}}, how...)
			for _, e := range effects {
				notes = append(notes, e.Notes...)
			}
			return notes, err
		}
		hook := "{http: {url: {secret: mail}}}"
		const lacks = "on node n2: the secret mail is not on this node"
		if _, err := declare(hook); err == nil || !strings.Contains(err.Error(), "failed its check: "+lacks) {
			t.Error(err)
		}
		if notes, err := declare(hook, client.Force()); err != nil || len(notes) != 1 || notes[0] != lacks {
			t.Error(notes, err)
		}
		for file, want := range map[string]string{
			"{file: a.db, table: a, node_id: n3}": "to.sqlite cannot be used: the table is odd",
			"{file: a.db, table: a, node_id: n4}": "one of: n1, n2, n3",
			"{file: a.db, table: a}":              "the node that stores the sink's SQLite file",
		} {
			if _, err := declare("{sqlite: "+file+"}", client.Force()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", file, err)
			}
		}
		if _, err := declare("{sqlite: {file: a.db, table: a, node_id: n2}}"); err != nil {
			t.Error(err)
		}
	})
}

type silentSink struct{ subscription.Sink }

func (silentSink) Close() {}

// listSink records the events that are delivered to it.
type listSink struct {
	mu   sync.Mutex
	seen []string
}

func (l *listSink) Deliver(_ context.Context, events []subscription.Event) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range events {
		v := &events[i].View
		l.seen = append(l.seen, fmt.Sprintf("%s/%d", v.Topic, v.Revision))
	}
	return nil
}

func (l *listSink) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen = nil
}

func (l *listSink) Close() {}

// has reports whether exactly the given events were delivered, ignoring order.
func (l *listSink) has(want ...string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	got := slices.Sorted(slices.Values(l.seen))
	return slices.Equal(got, want)
}

// TestAddTopicsToSubscription adds topics to a subscription. Each new topic starts at the configured starting point, regardless of
// the other topics' checkpoints.
func TestAddTopicsToSubscription(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var list listSink
		open := func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{Sink: &list}, nil
		}
		n := testcluster.StartNode(t, node.WithSinks(map[string]subscription.Factory{"http": open, "sqlite": open}))
		server, log := n.Client(), dial(t, n)
		declare := func(scope, to string) client.ResourceEffect {
			t.Helper()
			text := "kind: subscription\nname: s\n" + scope + "\nto: " + to
			effects, _, err := server.Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(text)}})
			if err != nil {
				t.Fatal(err)
			}
			return effects[0]
		}
		const hook = "{http: {url: 'http://127.0.0.1:1'}}"
		for _, topic := range []string{"a", "b", "b", "c", "a"} {
			put(t, log, topic, "k")
		}
		declare("topics: [a]\nfrom: start", hook)
		testkit.Eventually(t, "a is delivered", func() bool { return list.has("a/1", "a/2") })
		if e := declare("topics: [a, b]\nfrom: start", hook); e.Events != 2 {
			t.Errorf("%+v", e)
		}
		testkit.Eventually(t, "b is delivered from its start", func() bool { return list.has("a/1", "a/2", "b/1", "b/2") })
		if e := declare("topics: ['*']", hook); e.Events != 0 {
			t.Errorf("%+v", e)
		}
		for _, topic := range []string{"a", "b", "c", "d"} {
			put(t, log, topic, "k")
		}
		testkit.Eventually(t, "existing topics continue, and c starts from now", func() bool {
			return list.has("a/1", "a/2", "a/3", "b/1", "b/2", "b/3", "c/2", "d/1")
		})
		list.reset()
		declare("topic: c", hook)
		if e := declare("topic: c", "{sqlite: {file: c.db, table: c}}"); e.Events != 2 {
			t.Errorf("%+v", e)
		}
		testkit.Eventually(t, "a new sink receives all events", func() bool { return list.has("c/1", "c/2") })
	})
}
