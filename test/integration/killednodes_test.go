//go:build unix

package integration

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	hook "github.com/gesta-db/gesta/internal/subscription/sink/http"
	"github.com/gesta-db/gesta/internal/subscription/sink/kafka"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// killedNode is the environment variable that makes the test binary run as a cluster node.
const killedNode = "GESTA_TEST_NODE"

// member is a node that runs in its own process, so that it can be killed. Unlike testcluster.Node.Crash, a kill also
// interrupts the transactions of its sinks.
type member struct {
	Dir, Name, GRPC, Peer, Initial string

	process   *exec.Cmd
	out       io.Reader
	keepAlive io.Closer // closing it ends the process
}

// tables defines the subscriptions under test. A row's columns come from several events, and some events delete the
// row.
const tables = `
kind: subscription
name: orders
topic: orders
from: start
to: {postgres: {url: "%[1]s", table: orders, upsert: {id: key}, columns: {n: data.n, note: data.note}, delete: type == "Removed"}}
---
kind: subscription
name: history
topic: orders
from: start
to: {postgres: {url: "%[1]s", table: history}}
---
kind: subscription
name: mysql-orders
topic: orders
from: start
to: {mysql: {url: "%[3]s", table: orders, upsert: {id: key}, columns: {n: data.n, note: data.note}, delete: type == "Removed"}}
---
kind: subscription
name: mysql-history
topic: orders
from: start
to: {mysql: {url: "%[3]s", table: history}}
---
kind: subscription
name: file
topic: orders
from: start
to: {sqlite: {file: x.db, node_id: n3, table: orders, upsert: {id: key}, columns: {n: data.n, note: data.note}, delete: type == "Removed"}}
---
kind: subscription
name: hook
topic: orders
from: start
to: {http: {url: "%[2]s"}}
---
kind: subscription
name: consumers
topic: orders
from: start
`

// TestTableSinksSurviveNodeKills kills cluster nodes, the databases, and both, during appends. The PostgreSQL, MySQL and
// SQLite tables must end up equal to a fold of the log. The webhook and the consumers must receive every event, in
// order within each stream.
func TestTableSinksSurviveNodeKills(t *testing.T) {
	testkit.Chaos(t)
	if config := os.Getenv(killedNode); config != "" {
		runUntilKilled(t, config)
		return
	}
	databases := []*killableDatabase{startDatabase(t, "postgres"), startDatabase(t, "mysql")}
	nodes := members(t, "n1", "n2", "n3")
	c := testcluster.NewClient(t, client.Options{Addrs: []string{nodes[0].GRPC, nodes[1].GRPC, nodes[2].GRPC}})
	defer c.Close()
	if _, err := c.AddShard(testcluster.Context(t), 3); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(2)); err != nil {
		t.Fatal(err)
	}
	hook, consumers := &orderCheckingSink{}, &orderCheckingSink{}
	at := testcluster.ServeHTTP(t, hook)
	declared := []client.Declarations{{Text: fmt.Appendf(nil, tables, databases[0].url, at.URL, databases[1].url)}}
	if _, _, err := c.Apply(testcluster.Context(t), declared); err != nil {
		t.Fatal(err)
	}
	defer consumers.subscribe(t, c)()
	stop := appendOrders(t, c)
	for round, n := range nodes {
		<-time.After(300 * time.Millisecond)
		if round != 1 {
			n.kill()
		}
		if round != 0 {
			for _, d := range databases {
				d.Kill()
			}
		}
		<-time.After(300 * time.Millisecond)
		if round != 0 {
			for _, d := range databases {
				if err := d.Start(); err != nil {
					t.Fatal(err)
				}
			}
		}
		if round != 1 {
			n.start(t)
			n.ready(t)
		}
	}
	stop()
	for _, name := range []string{"orders", "history", "mysql-orders", "mysql-history", "file", "hook", "consumers"} {
		if err := c.WaitForSubscription(testcluster.Context(t), name, ""); err != nil {
			lanes, _ := c.SubscriptionLanes(testcluster.Context(t), "")
			t.Fatalf("%v\n%+v", err, lanes)
		}
	}
	rows, history := foldOrders(t, c)
	for _, d := range databases {
		db := d.open(t)
		compare(t, "the table in "+d.kind, rowsOf(t, db, "select id, n, note from orders"), rows)
		compare(t, "the history in "+d.kind, rowsOf(t, db, "select h.key, revision, data from history h"), history)
	}
	file, err := (&sqlite.Files{Dir: nodes[2].files()}).Reader("x.db")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	compare(t, "the table in SQLite", rowsOf(t, file, "select id, n, note from orders"), rows)
	compare(t, "the webhook", hook.all(t), history)
	compare(t, "the group of consumers", consumers.all(t), history)
	t.Logf("%d events, %d rows", len(history), len(rows))
}

// members starts a cluster of node processes.
func members(t *testing.T, names ...string) (all []*member) {
	var initial []string
	for _, name := range names {
		m := &member{Dir: t.TempDir(), Name: name, GRPC: testkit.Addr(t), Peer: testkit.Addr(t)}
		initial, all = append(initial, name+"="+m.Peer), append(all, m)
	}
	for _, m := range all {
		m.Initial = strings.Join(initial, ",")
		m.start(t)
		t.Cleanup(m.kill)
	}
	for _, m := range all {
		m.ready(t)
	}
	return all
}

func (m *member) files() string { return filepath.Join(m.Dir, "sqlite") }

func (m *member) start(t *testing.T) {
	t.Helper()
	config, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	m.process = exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=15m")
	m.process.Env = append(os.Environ(), "GOTMPDIR="+t.TempDir(), killedNode+"="+string(config))
	if m.keepAlive, err = m.process.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if m.out, err = m.process.StdoutPipe(); err != nil {
		t.Fatal(err)
	}
	if err := m.process.Start(); err != nil {
		t.Fatal(err)
	}
}

const servingMarker = "serving"

// ready waits until the node is serving.
func (m *member) ready(t *testing.T) {
	t.Helper()
	message := make([]byte, len(servingMarker))
	if _, err := io.ReadFull(m.out, message); err != nil || string(message) != servingMarker {
		rest, _ := io.ReadAll(m.out)
		t.Fatalf("%s is not serving: %s%s %v", m.Name, message, rest, err)
	}
}

func (m *member) kill() {
	_ = m.process.Process.Kill()
	_ = m.process.Wait()
}

// runUntilKilled is the main function of a member's process.
func runUntilKilled(t *testing.T, config string) {
	var m member
	if err := json.Unmarshal([]byte(config), &m); err != nil {
		t.Fatal(err)
	}
	conf := testcluster.DefaultConfig(t)
	conf.Data = filepath.Join(m.Dir, "data")
	conf.GRPC, conf.Cluster.NodeID, conf.Cluster.PeerListen, conf.Cluster.Initial = m.GRPC, m.Name, m.Peer, m.Initial
	sinks := databaseFactories()
	files := &sqlite.Files{Dir: m.files()}
	sinks["http"] = func(s *resource.Subscription) (subscription.OpenedSink, error) {
		h, err := hook.Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		return subscription.OpenedSink{Sink: h}, err
	}
	sinks["kafka"] = func(s *resource.Subscription) (subscription.OpenedSink, error) {
		return kafka.Open(s, func(t resource.Text) (string, error) { return t.Value, nil }, nil)
	}
	sinks["sqlite"] = func(s *resource.Subscription) (subscription.OpenedSink, error) {
		l, err := files.Open(s)
		return subscription.OpenedSink{TxSink: l}, err
	}
	start(t, conf, node.WithSinks(sinks))
	fmt.Print(servingMarker)
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// appendOrders appends concurrently until stop is called. It ignores errors, because the test treats the log as the
// source of truth. stop lets the appends in flight finish, since a canceled one could still be committed later.
func appendOrders(t *testing.T, c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if i >= 1000 { // or a slow restart would leave a backlog that takes minutes
					<-time.After(50 * time.Millisecond)
				}
				e := client.Event{Type: "Changed", Data: fmt.Appendf(nil, `{"n":%d}`, i)}
				switch i % 10 {
				case 3, 4:
					e.Data = fmt.Appendf(nil, `{"note":"%d"}`, i)
				case 9:
					e.Type = "Removed"
				}
				_, _ = c.Append(t.Context(), client.Append{Topic: "orders", Key: fmt.Sprintf("%d-%d", w, i%7), Events: []client.Event{e}})
			}
		})
	}
	return func() { cancel(); writers.Wait() }
}

// orderCheckingSink is a sink that tolerates duplicates but detects gaps within a stream.
type orderCheckingSink struct {
	mu         sync.Mutex
	newest     map[string]uint64
	events     []string
	outOfOrder string
}

func (o *orderCheckingSink) record(key string, revision uint64, data []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.newest == nil {
		o.newest = map[string]uint64{}
	}
	switch newest := o.newest[key]; {
	case revision == newest+1:
		o.newest[key] = revision
		o.events = append(o.events, fmt.Sprint(key, " ", revision, " ", string(data)))
	case revision > newest:
		o.outOfOrder = fmt.Sprintf("revision %d of %s came after revision %d", revision, key, newest)
	}
}

func (o *orderCheckingSink) all(t *testing.T) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.outOfOrder != "" {
		t.Error(o.outOfOrder)
	}
	return o.events
}

// ServeHTTP receives an event from the webhook sink.
func (o *orderCheckingSink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e struct {
		Subject       string
		GestaRevision uint64
		Data          json.RawMessage
	}
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	o.record(e.Subject, e.GestaRevision, e.Data)
}

// subscribe runs two consumers on the subscription until stop is called.
func (o *orderCheckingSink) subscribe(t *testing.T, c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var programs sync.WaitGroup
	for range 2 {
		programs.Go(func() {
			err := c.Subscribe(ctx, "consumers", func(_ context.Context, d *client.Delivery) error {
				o.record(d.Key, d.Revision, d.Data)
				return nil
			}, client.SubscribeOptions{Concurrency: 16})
			if ctx.Err() == nil {
				t.Errorf("the consumers ended: %v", err)
			}
		})
	}
	return func() { cancel(); programs.Wait() }
}

// foldOrders computes the expected rows from the log: the current rows, and one history row per event.
func foldOrders(t *testing.T, c *client.Client) (rows, history []string) {
	type row struct{ N, Note any }
	now := map[string]*row{}
	for e, err := range c.Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{}).All() {
		if err != nil {
			t.Fatal(err)
		}
		history = append(history, fmt.Sprint(e.Key, " ", e.Revision, " ", string(e.Data)))
		if e.Type == "Removed" {
			delete(now, e.Key)
			continue
		}
		r := now[e.Key]
		if r == nil {
			r = &row{}
			now[e.Key] = r
		}
		if err := json.Unmarshal(e.Data, r); err != nil {
			t.Fatal(err)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(now)) {
		rows = append(rows, fmt.Sprint(key, " ", now[key].N, " ", now[key].Note))
	}
	return rows, history
}

// rowsOf returns the rows of a three-column query, in the format of foldOrders.
func rowsOf(t *testing.T, db *sql.DB, query string) (all []string) {
	t.Helper()
	rows, err := db.QueryContext(testcluster.Context(t), query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		var a, b, c sql.NullString
		if err := rows.Scan(&a, &b, &c); err != nil {
			t.Fatal(err)
		}
		text := func(s sql.NullString) any {
			if s.Valid {
				return s.String
			}
			return nil
		}
		all = append(all, fmt.Sprint(text(a), " ", text(b), " ", text(c)))
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

func compare(t *testing.T, what string, got, want []string) {
	t.Helper()
	slices.Sort(got)
	slices.Sort(want)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%s has %d rows, want %d", what, len(got), len(want))
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Fatalf("first difference: got %s, want %s", got[i], want[i])
			}
		}
	}
}
