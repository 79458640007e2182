//go:build unix

package constraint_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
)

var (
	existingValues = flag.Int("values", 1_000_000, "number of values that exist before BenchmarkUnique measures")
	measurement    = flag.Duration("measure", 1500*time.Millisecond, "duration of each workload in each round of BenchmarkUnique")
)

const (
	callers = 64
	rounds  = 5
	// activeMembers is the number of members that receive the commands which keep their values.
	activeMembers = 4096
)

// workload performs one operation for a caller.
type workload func(ctx context.Context, caller int) error

// BenchmarkUnique compares commands under a constraint with the same commands without one, and with one INSERT into a
// PostgreSQL table with a unique index. It reports the medians of alternating rounds. TMPDIR must be on a real disk.
//
//	go test -run '^$' -bench Unique -benchtime 1x ./internal/constraint
func BenchmarkUnique(b *testing.B) {
	insert := startPostgres(b)
	db := startGesta(b)
	send := func(ctx context.Context, kind string, id uint64) error {
		c := command(fmt.Sprint(id), change{member: member{Email: fmt.Sprint("Member", id, "@example.com"), Nick: "nick"}})
		c.Kind = kind
		_, err := db.Execute(ctx, c)
		return err
	}
	register := func(kind string) workload {
		return func(ctx context.Context, _ int) error { return send(ctx, kind, rand.Uint64()) }
	}
	keep := func(kind string) workload {
		return func(ctx context.Context, _ int) error { return send(ctx, kind, rand.Uint64N(activeMembers)) }
	}
	run(b, 8*callers, register("member"), func(started int) bool { return started <= *existingValues })
	for _, kind := range []string{"member", "plain"} {
		run(b, callers, keep(kind), func(started int) bool { return started <= 5*activeMembers })
	}
	results := map[string][]float64{}
	workloads := []workload{register("member"), register("plain"), insert, keep("member"), keep("plain")}
	for round := range rounds {
		rates := make([]float64, len(workloads))
		for step := range workloads {
			i := step
			if round%2 == 1 { // no workload always inherits the background work of the same one
				i = len(workloads) - 1 - step
			}
			end := time.Now().Add(*measurement)
			rates[i] = run(b, callers, workloads[i], func(int) bool { return time.Now().Before(end) })
		}
		for unit, value := range map[string]float64{
			"claims/s": rates[0], "claims/plain": rates[0] / rates[1], "claims/postgres": rates[0] / rates[2],
			"keeps/s": rates[3], "keeps/plain": rates[3] / rates[4],
		} {
			results[unit] = append(results[unit], value)
		}
	}
	for unit, values := range results {
		slices.Sort(values)
		b.Logf("%s: %.2f", unit, values)
		b.ReportMetric(values[rounds/2], unit)
	}
	check(b, send(b.Context(), "member", 0))
	if _, err := db.Execute(b.Context(), command("x", change{member: member{Email: "member0@example.com"}})); client.RejectionOf(err) == nil {
		b.Fatalf("got %v for a duplicate", err)
	}
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// run repeats a workload while proceed returns true, and returns the operations per second.
func run(b *testing.B, concurrency int, w workload, proceed func(started int) bool) float64 {
	began := time.Now()
	var started atomic.Int64
	var group errgroup.Group
	for caller := range concurrency {
		group.Go(func() (err error) {
			for err == nil && proceed(int(started.Add(1))) {
				err = w(b.Context(), caller)
			}
			return err
		})
	}
	check(b, group.Wait())
	return float64(int(started.Load())-concurrency) / time.Since(began).Seconds()
}

func startGesta(b *testing.B) *client.Client {
	config := testcluster.DefaultConfig(b)
	config.Limits = node.DefaultConfig().Limits
	n := testcluster.NewNode(b, config, node.WithFS(vfs.OS()))
	n.Start()
	db := n.Client()
	_, _, err := db.Apply(b.Context(), []client.Declarations{{Text: []byte(memberTopic)}, {Text: []byte(uniqueEmail)}})
	check(b, err)
	plain := members()
	plain.Kind = "plain"
	stop, err := n.Client().StartServing(b.Context(), client.Service{Name: "members", Kinds: []client.Kind{members(), plain}})
	check(b, err)
	b.Cleanup(stop)
	return db
}

func startPostgres(b *testing.B) workload {
	server, err := servers.StartPostgres("fsync=on", "shared_buffers=512MB", "max_connections=100")
	if err != nil {
		b.Skipf("needs PostgreSQL: %v", err)
	}
	b.Cleanup(server.Stop)
	conns := make([]*pgx.Conn, callers)
	for i := range conns {
		conns[i], err = pgx.Connect(b.Context(), server.URL)
		check(b, err)
		b.Cleanup(func() { _ = conns[i].Close(context.Background()) })
	}
	_, err = conns[0].Exec(b.Context(), fmt.Sprintf(`
		CREATE TABLE member AS SELECT id, 'Member' || id || '@example.com' AS email, 'nick' AS nick
			FROM (SELECT (random() * 1e12)::bigint || '-' || n AS id FROM generate_series(1, %d) n) ids;
		ALTER TABLE member ADD PRIMARY KEY (id);
		CREATE UNIQUE INDEX ON member (lower(email)) WHERE email <> ''`, *existingValues))
	check(b, err)
	for _, statement := range []string{"VACUUM ANALYZE member", "CHECKPOINT"} { // or they would start during a round
		_, err = conns[0].Exec(b.Context(), statement)
		check(b, err)
	}
	return func(ctx context.Context, caller int) error {
		id := fmt.Sprint(rand.Uint64())
		_, err := conns[caller].Exec(ctx, "INSERT INTO member VALUES ($1, $2, 'nick')", id, "Member"+id+"@example.com")
		return err
	}
}
