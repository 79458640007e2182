package view_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// cluster is a set of nodes in virtual time. Its tests read the views' file directly, as the query engine does.
type cluster struct {
	*testcluster.Cluster
	t       *testing.T
	members []*member
	// db is a client of all nodes.
	db *client.Client
	// skipped is how far the clock of retention is ahead.
	skipped atomic.Int64
	// holders explains the last incomplete erasure.
	holders  []client.ErasureHolder
	requests stateRequests
}

func (c *cluster) Now() time.Time { return time.Now().Add(time.Duration(c.skipped.Load())) }

type member struct {
	*testcluster.Node
	c     *cluster
	store *view.Store
	host  *node.ViewHost
	// lowDisk makes the node see little more free space than min_free_disk.
	lowDisk atomic.Bool
	// stateFailure, if set, is the error for the states of the key "bad".
	stateFailure atomic.Pointer[error]
	// loads counts the states that the views have requested.
	loads atomic.Int64
	// stateDelay is added to the time that each of them takes.
	stateDelay atomic.Int64
	// batching takes effect at the next start.
	batching maintain.Batching
	// mapped counts the events that the views have evaluated.
	mapped atomic.Int64
	// onMapped, if set, is called for each of them.
	onMapped atomic.Pointer[func()]
}

// withCluster runs a test with a started cluster.
func withCluster(t *testing.T, size int, test func(*testing.T, *cluster)) {
	if size > 1 {
		testkit.Slow(t, "starts a cluster")
	}
	testcluster.Run(t, func(t *testing.T) {
		c := &cluster{Cluster: testcluster.New(t, []string{"n1", "n2", "n3"}[:size]...), t: t}
		for _, n := range c.Nodes() {
			c.members = append(c.members, c.newMember(n))
		}
		c.Start()
		c.db = c.Client()
		defer c.reportViews()
		test(t, c)
	})
}

// reportViews prints the state of the views and erasures if the test has failed.
func (c *cluster) reportViews() {
	if c.t.Failed() {
		status, _, err := c.db.Views(c.t.Context(), "")
		c.t.Logf("holders: %+v; views: %+v, %v", c.holders, status, err)
	}
}

func (c *cluster) newMember(n *testcluster.Node) *member {
	m := &member{Node: n, c: c}
	n.WrapFS = func(disk vfs.FS) vfs.FS { return memberFS{disk, m} }
	n.Options = []node.Option{
		node.WithViews(m.openViews),
		node.WithPeerFault(c.requests.admit),
		node.WithStallThreshold(2 * time.Second),
		node.WithRetention(func(o *retention.Options) { o.Clock = c }),
	}
	return m
}

type memberFS struct {
	vfs.FS
	m *member
}

func (f memberFS) Free(string) (uint64, error) {
	if f.m.lowDisk.Load() {
		return uint64(f.m.Config.MinFreeDisk) + 32<<20, nil
	}
	return 1 << 40, nil
}

func (m *member) openViews(h *node.ViewHost) (node.ViewService, error) {
	m.host = h
	m.store = view.Open(view.Options{
		Dir: h.Dir, Node: h.Node, Cluster: h.Cluster, Meta: h.Meta, Router: h.Router, Topic: h.Topic, Feed: h.Feed,
		Schemas: func() event.SchemaView { return countedSchemas{h.Schemas(), m} },
		Sizes:   view.Sizes{Batching: m.batching},
		States:  countedStates{h.States, m}, CheckSpace: h.CheckSpace, Peers: h.Peers, Health: h.Health, Logger: h.Logger,
		Coverage: h.Coverage,
	})
	gestav1.RegisterViewsServer(h.Gateway.Admin(), view.Server{Store: m.store, AuthorizeRebuild: h.AuthorizeRebuild, MayRead: h.MayRead})
	view.Server{Store: m.store}.ServePeers(h.Mux)
	return m.store, nil
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// wait lets virtual time pass.
func wait(d time.Duration) { <-time.After(d) }

// retry repeats an idempotent call while it fails for lack of a leader or a connection, and returns its last result.
func (c *cluster) retry(call func() error) (err error) {
	testkit.Poll(func() bool {
		err = call()
		return !isTransient(err)
	})
	return err
}

func isTransient(err error) bool {
	code := client.CodeOf(err)
	return err != nil && (errs.CodeOf(err) == errs.NoLeader || code == client.CodeNoLeader || code == client.CodeUnavailable || code == client.CodeUnknownOutcome)
}

// awaitLeaders waits until every running node can make a linearizable read of every shard.
func (c *cluster) awaitLeaders() {
	c.t.Helper()
	c.Await("every node reaches every shard", func() bool {
		for _, m := range c.members {
			if m.Node.Node == nil {
				continue
			}
			meta := m.Host().Meta()
			if meta.Refresh(c.t.Context()) != nil {
				return false
			}
			for _, shard := range meta.Shards() {
				if _, err := m.host.Feed.End(c.t.Context(), shard.Number, false); err != nil {
					return false
				}
			}
		}
		return true
	})
}

// eraseNow erases a stream, or some of its events.
func (c *cluster) eraseNow(topic, key string, events ...string) error {
	return c.retry(func() error {
		_, err := c.db.Erase(c.t.Context(), topic, []string{key}, client.EraseOptions{Events: events, Now: true})
		return err
	})
}

func (c *cluster) apply(yaml string, opts ...client.ApplyOption) {
	c.t.Helper()
	c.must(c.retry(func() error {
		_, _, err := c.db.Apply(c.t.Context(), []client.Declarations{{Text: []byte(yaml)}}, opts...)
		return err
	}))
}

// put appends one event for each payload, and returns the ID of the last.
func (c *cluster) put(topic, key, typ string, payloads ...string) (id string) {
	c.t.Helper()
	a := client.Append{Topic: topic, Key: key}
	for _, data := range payloads {
		id = client.NewID()
		a.Events = append(a.Events, client.Event{ID: id, Type: typ, ContentType: "application/json", Data: []byte(data)})
	}
	_, err := c.db.Append(c.t.Context(), a)
	c.must(err)
	return id
}

// awaitReady waits until every running node serves the current definition of every view.
func (c *cluster) awaitReady() {
	c.t.Helper()
	c.Await("the views are ready", func() bool {
		all, unreachable, err := c.db.Views(c.t.Context(), "")
		down := len(c.Nodes()) - len(c.Running())
		return err == nil && len(unreachable) == down && !slices.ContainsFunc(all, func(s client.ViewStatus) bool { return s.State != "ready" })
	})
}

// erasureState returns the least advanced state of the erasures in a stream.
func (c *cluster) erasureState(topic, key string) (state string) {
	for e, err := range c.db.Erasures(c.t.Context(), topic, key) {
		if err != nil {
			return ""
		}
		if e.Due.IsZero() { // a deletion has no deadline
			continue
		}
		if state = e.State; state != "erased" {
			c.holders = e.Holders
			break
		}
	}
	return state
}

// query returns a statement's rows, each as its values separated by "|", and the warnings.
func (m *member) query(ctx context.Context, r view.Request, sql string) (rows, warnings []string, err error) {
	for _, name := range r.Views {
		if err := m.store.Resolve(ctx, name, func(_, _ string) bool { return true }, nil); err != nil {
			return nil, nil, err
		}
	}
	var conn *sqlite.Conn
	r.Begin = func(c *tables.Catalog) (err error) {
		if conn, err = sqlite.Open(c.Path); err != nil {
			return err
		}
		return conn.Exec("begin; select count(*) from sqlite_schema")
	}
	snapshot, err := m.store.Snapshot(ctx, r)
	if conn != nil {
		defer conn.Close()
	}
	if err != nil {
		return nil, nil, err
	}
	defer snapshot.Release()
	err = conn.Query(sql, func(row *sqlite.Stmt) error {
		var values []string
		for i := range row.Columns() {
			values = append(values, fmt.Sprint(row.Column(i).Any()))
		}
		rows = append(rows, strings.Join(values, "|"))
		return nil
	})
	return rows, notice.Texts(snapshot.Warnings), err
}

// want checks the result of a statement that reads one view, with the default consistency.
func (m *member) want(name, sql string, want ...string) (warnings []string) {
	t := m.c.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var got []string
	err := m.c.retry(func() (err error) {
		got, warnings, err = m.query(ctx, view.Request{Views: []string{name}}, sql)
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s on %s:\n got %q, %v\nwant %q", sql, m.Name, got, err, want)
	}
	return warnings
}

// wantUnavailable checks that a query of a view times out with a cause.
func (m *member) wantUnavailable(name, cause string) {
	t := m.c.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, _, err := m.query(ctx, view.Request{Views: []string{name}}, "select 1")
	if err == nil || !strings.Contains(err.Error(), "view "+name) || !strings.Contains(err.Error(), cause) {
		t.Fatalf("got %v, want an error that names view %s and %q", err, name, cause)
	}
}

func (m *member) hasProblem(code health.Code, subject string) bool {
	return slices.ContainsFunc(m.Internals().Health.Problems(), func(p health.Problem) bool { return p.Code == code && p.Subject == subject })
}

func (m *member) viewsDir() string { return filepath.Join(m.Config.Data, "views") }

// filesContain returns those of the strings that occur in the bytes of the views' files.
func (m *member) filesContain(texts ...string) (found []string) {
	entries, _ := os.ReadDir(m.viewsDir())
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), "-shm") { // it has no data, and closing it would release SQLite's locks
			continue
		}
		data, err := os.ReadFile(filepath.Join(m.viewsDir(), e.Name()))
		if !errors.Is(err, fs.ErrNotExist) {
			m.c.must(err)
		}
		for _, text := range texts {
			if bytes.Contains(data, []byte(text)) {
				found = append(found, text)
			}
		}
	}
	return found
}
