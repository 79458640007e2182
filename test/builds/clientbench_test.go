package builds

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/views"
)

const (
	benchmarkCallers  = 64
	benchmarkEntities = 1024
	// pinnedEmailView is what Start makes of emailView.
	pinnedEmailView = `{kind: view, name: users, topic: user, with_state: true, state_version: 1,
		columns: {value: {value: state.email, type: text}}}`
)

// widerUsers adds a field to the command and the state, so the server validates the calls while it runs with usersV1.
var widerUsers = &client.Entity[userV2, userV2, userV1]{
	Kind: "user", StateVersion: 2, Fold: usersV2.Fold,
	Commands: client.Commands[userV2]{"Change": {}}, Events: usersV2.Events,
	Decide: func(s, c userV2, about *client.About) (client.Decision[userV1], error) {
		return usersV2.Decide(s, c.userV1, about)
	},
}

// BenchmarkStart measures what client.Start and declared types add to calls through one node, over loopback connections.
func BenchmarkStart(b *testing.B) {
	b.Run("commands/old", func(b *testing.B) { measure(b, oldProgram(b), sendChange) })
	b.Run("commands/started", func(b *testing.B) { measure(b, startedBuilds(b, usersV1), sendChange) })
	b.Run("commands/equal_types", func(b *testing.B) { measure(b, startedBuilds(b, usersV1, usersV1), sendChange) })
	b.Run("commands/different_types", func(b *testing.B) { measure(b, startedBuilds(b, widerUsers, usersV1), sendChange) })
	b.Run("lookups/old", func(b *testing.B) {
		db := oldProgram(b)
		if _, err := db.EnsureResources(b.Context(), pinnedEmailView); err != nil {
			b.Fatal(err)
		}
		measure(b, db, lookUp)
	})
	b.Run("lookups/started", func(b *testing.B) {
		measure(b, newProgram(b, benchmarkNode(b), usersV1, emailView).start(b), lookUp)
	})
}

// benchmarkNode starts a node with the default settings, and returns its address.
func benchmarkNode(b *testing.B) string {
	defaults := func(o *gesta.Options) { *o = gesta.Options{} }
	return gestatest.Open(b, defaults, views.Enable).Addr()
}

func oldProgram(b *testing.B) *client.Client {
	p := newProgram(b, benchmarkNode(b), usersV1)
	p.service.Logger = quiet
	db := testcluster.NewClient(b, p.options)
	stop, err := db.StartServing(b.Context(), p.service)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(stop)
	return db
}

// startedBuilds starts a build for each kind, and returns the client of the last.
func startedBuilds(b *testing.B, kinds ...client.Kind) (db *client.Client) {
	addr := benchmarkNode(b)
	for i, kind := range kinds {
		p := newProgram(b, addr, kind)
		p.service.Build = strconv.Itoa(i)
		db = p.start(b)
	}
	return db
}

type benchmarkCall func(b *testing.B, db *client.Client, key string) error

func sendChange(b *testing.B, db *client.Client, key string) error {
	_, err := usersV1.Send(b.Context(), db, key, userV1{key, "12.50", time.Unix(1e9, 0).UTC()}, "")
	return err
}

func lookUp(b *testing.B, db *client.Client, key string) error {
	result, err := db.Query(b.Context(), client.Query{SQL: "select value from users where key = ?", Params: []any{key}})
	if err == nil && (len(result.Rows) != 1 || result.Rows[0][0] != key) {
		return fmt.Errorf("got the rows %v, want %s", result.Rows, key)
	}
	return err
}

// measure creates the entities, warms up, and then times b.N calls.
func measure(b *testing.B, db *client.Client, call benchmarkCall) {
	repeat := func(count int, call benchmarkCall) {
		var next atomic.Int64
		var callers sync.WaitGroup
		for range benchmarkCallers {
			callers.Go(func() {
				for i := next.Add(1); i <= int64(count); i = next.Add(1) {
					if err := call(b, db, strconv.FormatInt(i%benchmarkEntities, 10)); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		callers.Wait()
	}
	repeat(benchmarkEntities, sendChange)
	repeat(benchmarkEntities, call)
	b.ReportAllocs()
	b.ResetTimer()
	repeat(b.N, call)
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
}
