package integration

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	_ "github.com/jackc/pgx/v5/stdlib"
	"google.golang.org/protobuf/types/known/apipb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	httpsink "github.com/gesta-db/gesta/internal/subscription/sink/http"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

type (
	stock struct{ Sum int }
	moves struct {
		By  []int
		End bool
	}
	moved struct{ By int }
)

// stocks returns an entity kind whose commands can produce several events.
func stocks(kind string, every int) *client.Entity[stock, moves, moved] {
	return &client.Entity[stock, moves, moved]{
		Kind: kind, SnapshotEvery: every,
		Decide: func(_ stock, c moves, _ *client.About) (d client.Decision[moved], err error) {
			for _, by := range c.By {
				d.Events = append(d.Events, moved{by})
			}
			d.Delete = c.End
			return d, nil
		},
		Fold:     func(s stock, e moved) stock { s.Sum += e.By; return s },
		Commands: client.Commands[moves]{"Move": {}}, Events: client.Events[moved]{"Moved": {0: {}}},
	}
}

// states records the states that sinks received, keyed by topic, key and revision. Each is a sum, or "none" after a
// deletion.
type states struct {
	mu  sync.Mutex
	got map[string]string
}

func (s *states) add(topic, key string, revision uint64, state string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.got == nil {
		s.got = map[string]string{}
	}
	s.got[fmt.Sprintf("%s/%s/%d", topic, key, revision)] = state
}

func (s *states) take(t *testing.T, d *client.Delivery) {
	state := "none"
	if d.State != nil {
		var of stock
		if err := d.State.Into(&of); err != nil {
			t.Error(err)
		}
		state = fmt.Sprint(of.Sum)
	}
	s.add(d.Topic, d.Key, d.Revision, state)
}

func (s *states) all() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.got)
}

// stateSink is a sink under test. It rejects the streams with the key "bad" until repair is called.
type stateSink struct {
	option node.Option
	to     string
	repair func(n *testcluster.Node)
	run    func(ctx context.Context, n *testcluster.Node)
	all    func() map[string]string
}

// TestStatesAfterEachEvent delivers multi-event commits to each type of sink. The sink must receive the state after
// each event and no state after a deletion, also when a parked stream is replayed. This must hold whether the states
// come from snapshots or from the handler.
func TestStatesAfterEachEvent(t *testing.T) {
	t.Run("consumers", func(t *testing.T) {
		testcluster.Run(t, func(t *testing.T) { testStatesAfterEachEvent(t, consumerStateSink(t)) })
	})
	t.Run("sqlite", func(t *testing.T) {
		testcluster.Run(t, func(t *testing.T) { testStatesAfterEachEvent(t, sqliteStateSink(t)) })
	})
	t.Run("http", func(t *testing.T) { testStatesAfterEachEvent(t, httpStateSink(t)) })
	t.Run("postgres", func(t *testing.T) { testStatesAfterEachEvent(t, postgresStateSink(t)) })
}

func testStatesAfterEachEvent(t *testing.T, f stateSink) {
	n := testcluster.StartNode(t, f.option)
	applySubscription(t, n, "stocks", f.to)
	attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{stocks("carried", 1), stocks("folded", 0)}})
	c, want := n.Client(), map[string]string{}
	for _, kind := range []string{"carried", "folded"} {
		for _, key := range []string{"bad", "good", "live"} {
			moveAll(t, c, kind, key, want)
		}
	}
	ctx, stop := context.WithCancel(testcluster.Context(t))
	var running sync.WaitGroup
	if f.run != nil {
		running.Go(func() { f.run(ctx, n) })
	}
	defer running.Wait()
	defer stop()
	testkit.Eventually(t, "two streams are parked", func() bool {
		if len(parked(t, n)) == 2 {
			return true
		}
		moveAll(t, c, "carried", fmt.Sprint("other", len(want)), want) // an ambiguous failure counts only while others succeed
		return false
	})
	f.repair(n)
	all := gestav1.NewSubscriptionsClient(n.Connect())
	testkit.Eventually(t, "no stream is parked", func() bool {
		if len(parked(t, n)) > 0 { // a worker with the old definition may have parked it again
			_, _ = all.ReplaySubscription(testcluster.Context(t), &gestav1.ReplaySubscriptionRequest{Name: "stocks"})
			return false
		}
		_, err := all.WaitForSubscription(testcluster.Context(t), &gestav1.WaitForSubscriptionRequest{Name: "stocks"})
		return err == nil
	})
	if got := f.all(); !maps.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

// moveAll sends commands to an entity, and adds the expected states to want.
func moveAll(t *testing.T, c *client.Client, kind, key string, want map[string]string) {
	t.Helper()
	revision, sum := 0, 0
	for _, m := range []moves{{By: []int{1, 2, 3}}, {By: []int{4}}, {By: []int{5, 6}, End: key != "live"}} {
		if _, err := stocks(kind, 0).Send(testcluster.Context(t), c, key, m, ""); err != nil {
			t.Fatal(err)
		}
		for _, by := range m.By {
			revision, sum = revision+1, sum+by
			want[fmt.Sprintf("%s/%s/%d", kind, key, revision)] = fmt.Sprint(sum)
		}
		if m.End {
			want[fmt.Sprintf("%s/%s/%d", kind, key, revision+1)] = "none"
		}
	}
}

func parked(t *testing.T, n *testcluster.Node) (held []lane.Held) {
	t.Helper()
	lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), "stocks")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range lanes {
		held = append(held, l.Held...)
	}
	return held
}

// stateSubscriptionSpec is the subscription's spec, with %s for its sink.
const stateSubscriptionSpec = `{"topics":["carried","folded"],"from":"start","with_state":true,
	"retry":{"attempts":1,"at_least":"1ms"},"to":%s}`

func httpStateSink(t *testing.T) stateSink {
	var s states
	var repaired atomic.Bool
	server := testcluster.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m struct {
			Event struct {
				Subject       string
				GestaTopic    string
				GestaRevision uint64
			}
			State *stock
		}
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		if m.Event.Subject == "bad" && !repaired.Load() {
			w.WriteHeader(http.StatusUnprocessableEntity)
			return
		}
		state := "none"
		if m.State != nil {
			state = fmt.Sprint(m.State.Sum)
		}
		s.add(m.Event.GestaTopic, m.Event.Subject, m.Event.GestaRevision, state)
	}))
	open := func(s *resource.Subscription) (subscription.OpenedSink, error) {
		o, err := httpsink.Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		return subscription.OpenedSink{Sink: o}, err
	}
	return stateSink{
		option: node.WithSinks(map[string]subscription.Factory{"http": open}),
		to:     fmt.Sprintf(stateSubscriptionSpec, fmt.Sprintf(`{"http":{"url":%q}}`, server.URL)),
		repair: func(*testcluster.Node) { repaired.Store(true) }, all: s.all,
	}
}

func consumerStateSink(t *testing.T) stateSink {
	var s states
	var repaired atomic.Bool
	take := func(_ context.Context, d *client.Delivery) error {
		if d.Key == "bad" && !repaired.Load() {
			return client.Park("bad")
		}
		s.take(t, d)
		return nil
	}
	return stateSink{
		option: node.WithSinks(nil), to: fmt.Sprintf(stateSubscriptionSpec, `{"consumers":{}}`),
		repair: func(*testcluster.Node) { repaired.Store(true) }, all: s.all,
		run: func(ctx context.Context, n *testcluster.Node) {
			if err := n.Client().Subscribe(ctx, "stocks", take, client.SubscribeOptions{Concurrency: 4}); err != nil {
				t.Error(err)
			}
		},
	}
}

// tableStateSink returns a table sink with one row per event. The column expression fails for bad streams until it is
// repaired.
func tableStateSink(t *testing.T, kind, target string, opts node.Option, read func() (*sql.DB, error)) stateSink {
	declare := func(bad string) string {
		n := fmt.Sprintf(`key == "bad" ? (%s) : state == null ? "none" : string(int(state.Sum))`, bad)
		return fmt.Sprintf(stateSubscriptionSpec, fmt.Sprintf(`{%q:{%s,"table":"states",
			"upsert":{"id":"topic + \"/\" + key + \"/\" + string(revision)"},"columns":{"state":%q}}}`, kind, target, n))
	}
	all := func() map[string]string {
		db, err := read()
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		rows, err := db.QueryContext(testcluster.Context(t), "select id, state from states")
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		got := map[string]string{}
		for rows.Next() {
			var id, state string
			if err := rows.Scan(&id, &state); err != nil {
				t.Fatal(err)
			}
			got[id] = state
		}
		if rows.Err() != nil {
			t.Fatal(rows.Err())
		}
		return got
	}
	repair := func(n *testcluster.Node) {
		applySubscription(t, n, "stocks", declare(`state == null ? "none" : string(int(state.Sum))`))
	}
	return stateSink{option: opts, to: declare(`string(int(key))`), repair: repair, all: all}
}

func sqliteStateSink(t *testing.T) stateSink {
	files := &sqlite.Files{Dir: t.TempDir()}
	read := func() (*sql.DB, error) { return files.Reader("x.db") }
	return tableStateSink(t, "sqlite", `"file":"x.db"`, sqliteSinks(files), read)
}

func postgresStateSink(t *testing.T) stateSink {
	server, err := servers.StartPostgres()
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	read := func() (*sql.DB, error) { return sql.Open("pgx", server.URL) }
	return tableStateSink(t, "postgres", fmt.Sprintf(`"url":%q`, server.URL), databaseSinks(), read)
}

// TestLogHasEveryState checks that a consumer receives the state after each event of a commit, even when the handler
// has detached. The log stores these states even before a resource reads them.
func TestLogHasEveryState(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		stop := attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{stocks("stock", 1)}})
		c := n.Client()
		moveThree := func(key string) {
			t.Helper()
			if _, err := stocks("stock", 1).Send(testcluster.Context(t), c, key, moves{By: []int{1, 2, 3}}, ""); err != nil {
				t.Fatal(err)
			}
		}
		moveThree("before")
		applySubscription(t, n, "stocks", `{"topic":"stock","where":"key == \"after\"","with_state":true}`)
		moveThree("after")
		if got := [][]uint64{statesAt(t, n, "before", 3), statesAt(t, n, "after", 3)}; fmt.Sprint(got) != "[[1 2 3] [1 2 3]]" {
			t.Errorf("before and after the apply, the log has states at %v", got)
		}
		stop()
		ctx, enough := context.WithCancel(testcluster.Context(t))
		var sums []string
		err := c.Subscribe(ctx, "stocks", func(_ context.Context, d *client.Delivery) error {
			if sums = append(sums, string(d.State.Data)); len(sums) == 3 {
				enough()
			}
			return nil
		}, client.SubscribeOptions{})
		if want := []string{`{"Sum":1}`, `{"Sum":3}`, `{"Sum":6}`}; err != nil || !slices.Equal(sums, want) {
			t.Errorf("%s %v", sums, err)
		}
	})
}

// TestStatesUseNewestVersion starts a subscription from the beginning after a handler with a newer state version has
// attached. The states of older commits must be delivered in the new version too.
func TestStatesUseNewestVersion(t *testing.T) {
	t.Run("alone", func(t *testing.T) {
		testcluster.Run(t, func(t *testing.T) {
			n := testcluster.StartNode(t)
			testStatesUseNewestVersion(t, n, n)
		})
	})
	t.Run("of a cluster", func(t *testing.T) {
		testkit.Slow(t, "starts a cluster")
		testcluster.Run(t, func(t *testing.T) {
			c := newTestCluster(t, "n1", "n2", "n3")
			c.Start()
			handlersAt := "n1" // must not be the leader
			if c.PinLeader(1) == handlersAt {
				handlersAt = "n2"
			}
			testStatesUseNewestVersion(t, c.Node(handlersAt), c.Running()...)
		})
	})
}

func testStatesUseNewestVersion(t *testing.T, n *testcluster.Node, all ...*testcluster.Node) {
	stop := attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{stocks("stock", 1)}})
	c := n.Client()
	move := func(by int) {
		t.Helper()
		if _, err := stocks("stock", 1).Send(testcluster.Context(t), c, "a", moves{By: []int{by}}, ""); err != nil {
			t.Fatal(err)
		}
	}
	move(1)
	move(2)
	stop()
	type total struct{ Total int }
	newer := &client.Entity[total, moves, moved]{
		Kind: "stock", SnapshotEvery: 1, StateVersion: 1,
		OldStates: map[uint32]func([]byte) (total, error){0: func(data []byte) (total, error) {
			var old stock
			err := json.Unmarshal(data, &old)
			return total{old.Sum}, err
		}},
		Decide: func(_ total, c moves, _ *client.About) (client.Decision[moved], error) {
			return client.Decision[moved]{Events: []moved{{c.By[0]}}}, nil
		},
		Fold:     func(s total, e moved) total { s.Total += e.By; return s },
		Commands: client.Commands[moves]{"Move": {}}, Events: client.Events[moved]{"Moved": {0: {}}},
	}
	attachService(t, n, client.Service{Name: "stocks", Kinds: []client.Kind{newer}})
	move(3)
	testkit.Eventually(t, "all nodes see the newer version", func() bool {
		return !slices.ContainsFunc(all, func(n *testcluster.Node) bool { return !slices.Contains(n.Internals().StateVersions("stock"), 1) })
	})
	applySubscription(t, n, "stocks", `{"topic":"stock","from":"start","with_state":true}`)
	received := make(chan string, 3)
	subscribe(t, c, "stocks", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
		received <- fmt.Sprint(d.State.Version, " ", string(d.State.Data))
		return nil
	})
	for _, want := range []string{`1 {"Total":1}`, `1 {"Total":3}`, `1 {"Total":6}`} {
		if got := <-received; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestProtobufSnapshots checks that Protobuf snapshots are delivered as JSON after the handler that described them has
// detached.
func TestProtobufSnapshots(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		names := &client.Entity[*apipb.Method, moves, moved]{
			Kind: "name", SnapshotEvery: 1,
			Decide: func(*apipb.Method, moves, *client.About) (client.Decision[moved], error) {
				return client.Decision[moved]{Events: []moved{{1}, {2}}}, nil
			},
			Fold: func(s *apipb.Method, e moved) *apipb.Method {
				return &apipb.Method{Name: fmt.Sprint(s.GetName(), e.By)}
			},
			Commands: client.Commands[moves]{"Move": {}}, Events: client.Events[moved]{"Moved": {0: {}}},
		}
		applySubscription(t, n, "names", `{"topic":"name","from":"start","with_state":true}`)
		stop := attachService(t, n, client.Service{Name: "names", Kinds: []client.Kind{names}})
		c := n.Client()
		if _, err := names.Send(testcluster.Context(t), c, "a", moves{}, ""); err != nil {
			t.Fatal(err)
		}
		stop()
		received := make(chan string, 2)
		subscribe(t, c, "names", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			s, err := names.ReadState(*d.State)
			received <- fmt.Sprint(d.State.ContentType, " ", s.GetName(), " ", err)
			return nil
		})
		for _, want := range []string{"application/json 1 <nil>", "application/json 12 <nil>"} {
			if got := <-received; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}
