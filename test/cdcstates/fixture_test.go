//go:build unix

package cdcstates

import (
	"database/sql"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	mysqlsource "github.com/gesta-db/gesta/internal/source/mysql"
	postgressource "github.com/gesta-db/gesta/internal/source/postgres"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// commitEvents is the size above which a transaction is split.
const commitEvents = 20

// fixture is a cluster that captures one database server.
type fixture struct {
	t      *testing.T
	random *rand.Rand

	engine, url string
	server      server
	db          *sql.DB
	upstreams   []*upstream

	cluster *testcluster.Cluster
	client  *client.Client
	// started precedes the sources.
	started time.Time
}

var connectors = map[string]source.Factory{
	postgres: func(at source.Environment, s *resource.Source) (source.Connector, error) {
		return postgressource.New(at, s, s.Postgres.URL.Value)
	},
	mysql: func(at source.Environment, s *resource.Source) (source.Connector, error) {
		return mysqlsource.New(at, s, s.MySQL.URL.Value)
	},
}

// start starts the named nodes, and a source on each of two shards. It creates no views.
func start(t *testing.T, engine string, nodes ...string) *fixture {
	f := &fixture{t: t, engine: engine, random: rand.New(rand.NewPCG(testkit.Seed(), uint64(len(engine))))}
	f.startServer()
	f.cluster = testcluster.New(t, nodes...)
	f.cluster.Options = []node.Option{node.WithViews(viewnode.Start), node.WithSources(connectors)}
	options := client.Options{Logger: slog.New(slog.DiscardHandler)}
	for _, n := range f.cluster.Nodes() {
		n.Config.Limits.CommitEvents = commitEvents
		options.Addrs = append(options.Addrs, n.Config.GRPC)
	}
	f.cluster.Start()
	f.client = testcluster.NewClient(t, options)
	_, err := f.client.AddShard(t.Context(), uint32(len(nodes)))
	f.must(err)
	f.started = time.Now()
	for i, name := range []string{"east", "west"} {
		u := &upstream{fixture: f, prefix: name + "_", source: name, shard: uint32(i + 1)}
		u.createTables()
		f.upstreams = append(f.upstreams, u)
	}
	for _, u := range f.upstreams {
		for _, table := range u.tables() {
			f.apply("{kind: topic, name: %s, shards: [%d]}", table, u.shard)
		}
		u.applySource(bothTables, "")
	}
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// retry repeats an operation until it succeeds, since leaders and workers can change at any time.
func (f *fixture) retry(operation func() error) {
	f.t.Helper()
	var err error
	testkit.PollFor(testkit.Timeout, func() bool {
		err = operation()
		return err == nil
	})
	f.must(err)
}

func (f *fixture) apply(format string, args ...any) {
	f.t.Helper()
	file := []client.Declarations{{Name: "test.yaml", Text: fmt.Appendf(nil, format, args...)}}
	_, _, err := f.client.Apply(f.t.Context(), file, client.Immediately())
	f.must(err)
}

const bothTables = "$accounts, $entries"

func (u *upstream) applySource(tables, options string) {
	u.t.Helper()
	u.apply(`{kind: source, name: %s, topic: "{table}", %s %s: {url: %q, tables: [%s]}}`,
		u.source, options, u.dialect(postgres, mysql), u.url, u.expand(tables))
}

func (u *upstream) applyViews(history bool) {
	for _, table := range u.tables() {
		u.apply("{kind: view, name: %s, topic: %[1]s, captured: true, history: %t}", table, history)
	}
}

func (u *upstream) sourceID() string {
	r, _ := u.cluster.Running()[0].Host().Meta().Resource(resource.KindSource, u.source)
	return r.ID
}

// pause pauses the running source, and waits until it has stopped.
func (u *upstream) pause(drain bool) {
	u.retry(func() error {
		err := u.client.PauseSource(u.t.Context(), u.source, drain)
		// An attempt can drain and pause the source, and then lose its response. A paused source cannot be drained
		// again, so the next attempt only waits until it has stopped.
		if client.CodeOf(err) == client.CodeConflict {
			drain = false
		}
		return err
	})
}

func (u *upstream) resume(acceptHistory bool) {
	u.retry(func() error { return u.client.ResumeSource(u.t.Context(), u.source, acceptHistory) })
}

func (u *upstream) resync() {
	u.retry(func() error { return u.client.ResyncSource(u.t.Context(), u.source) })
}

// appendInternal writes a commit that no client can send.
func (u *upstream) appendInternal(c *event.Commit) {
	shard, err := u.cluster.Node(u.cluster.Leader(u.shard)).Internals().Router.Shard(u.shard)
	u.must(err)
	_, err = shard.Append(u.t.Context(), c)
	u.must(err)
}

// events returns the retained events of topics.
func (f *fixture) events(topics ...string) (all []client.Recorded) {
	for _, topic := range topics {
		reader := f.client.Read(f.t.Context(), client.TopicScope(topic), client.ReadOptions{})
		for e, err := range reader.All() {
			f.must(err)
			all = append(all, *e)
		}
		reader.Close()
	}
	return all
}

// work commits a transaction for each source, and continues to do so for a duration.
func (f *fixture) work(duration time.Duration) {
	for end := time.Now().Add(duration); ; <-time.After(time.Second) {
		for _, u := range f.upstreams {
			u.commitRandom()
		}
		if !time.Now().Before(end) {
			return
		}
	}
}
