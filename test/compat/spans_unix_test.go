//go:build unix

package compat

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/postgres"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRollbackOfRecordingSource alternates between a release and the current code. The release must capture and mirror
// as before, and exactly the times at which it ran must be unrecorded.
func TestRollbackOfRecordingSource(t *testing.T) {
	testkit.Slow(t, "starts an earlier release and an external server")
	t.Parallel()
	forEachReleaseThat(t, before06(release.hasResources), func(t *testing.T, r release) {
		binary, data := r.binary(t), filepath.Join(t.TempDir(), "data")
		server, err := servers.StartPostgres("wal_level=logical", "fsync=off")
		servers.Require(t, err)
		t.Cleanup(server.Stop)
		upstream, err := sql.Open("pgx", server.URL)
		must(t, err)
		defer upstream.Close()
		execSQL(t, upstream, `create table items (id int primary key, name text collate "C")`, "insert into items values (1)")

		const shop = `{kind: source, name: shop, topic: "{table}", postgres: {url: %q, tables: [items]}}`
		old := serve(t, binary, data)
		startSource(t, old.grpc, "shop", fmt.Sprintf(shop, server.URL))
		awaitEvents(t, old.grpc, "items", 1)
		gesta(t, old.grpc, "", "sources", "pause", "shop", "--drain")
		gesta(t, old.grpc, "", "sources", "resume", "shop")
		want := map[time.Time]coverage.Reason{time.Now(): coverage.Unrecorded}
		old.stop(t)

		n, covered := startRecording(t, r, data)
		want[covered] = ""
		must(t, n.Client().PauseSource(t.Context(), "shop", true)) // writes a later heartbeat
		n.Stop()

		old = serve(t, binary, data)
		gesta(t, old.grpc, "", "sources", "resume", "shop")
		if r.hasActions() { // the newest event of @tables is a record, which the mirror must not wait for
			const mirror = `{kind: subscription, name: copy, topic: items, to: {sqlite: {file: shop.db, mirror: true}}}`
			gesta(t, old.grpc, mirror, "apply", "-")
			gesta(t, old.grpc, "", "subscriptions", "wait", "copy")
			expectRows(t, openSQLite(t, filepath.Dir(data)), "select id from items", "1")
		}
		execSQL(t, upstream, "insert into items values (2)")
		expectEvents(t, awaitEvents(t, old.grpc, "items", 2), "1 RowRead", "2 RowInserted")
		want[time.Now()] = coverage.Unrecorded
		old.stop(t)

		n, _ = startRecording(t, r, data)
		for at, reason := range want {
			if got := n.Coverage(1).Reason("items", at); got != reason {
				t.Errorf("the time %s has the reason %q, want %q", at, got, reason)
			}
		}
	})
}

// startRecording starts the current code at a release's level, and waits for a new time at which items is covered.
func startRecording(t *testing.T, r release, data string) (n *testcluster.Node, covered time.Time) {
	open := func(at source.Environment, s *resource.Source) (source.Connector, error) {
		return postgres.New(at, s, s.Postgres.URL.Value)
	}
	n = startCoveredNode(t, data, node.WithFeatureLevel(r.level), node.WithSources(map[string]source.Factory{"postgres": open}))
	n.Await("the table is covered", func() bool {
		covered = time.Now()
		return n.Coverage(1).Reason("items", covered) == ""
	})
	return n, covered
}

// spanCount is the number of spans that writeSpans records. Span i lasts from second 10*i for five seconds.
const spanCount = 8

var resyncKey = coverage.ResyncKey(coverage.Rows{Topic: "gone", KeyPrefix: "items/"}, "id")

// writeSpans writes the records of a deleted source that has captured the topic gone.
func writeSpans(t *testing.T, n *testcluster.Node) {
	write := func(key string, r coverage.Record) {
		_, err := n.Host().Local(1).Append(t.Context(), coverage.NewCommit(key, r))
		must(t, err)
	}
	write(coverage.SourceKey("id"), coverage.Record{Resolved: time.Now().UnixMilli()})
	write(resyncKey, coverage.Record{Resync: coverage.Resync{UpTo: 7}})
	record := coverage.Record{Source: "shop", Collations: map[string]coverage.Collation{"name": {Name: "C"}}}
	for i := range int64(spanCount) {
		record = record.Next()
		record.Add(coverage.Span{Reason: coverage.Snapshot, From: 10e9 * i, Until: 10e9*i + 5e9})
		write(coverage.CaptureKey("gone", "id"), record)
		record.Sequence++
	}
}

// expectTrimmedSpans checks that a trim has kept the resync and the latest spans of writeSpans, and a summary of the
// other spans.
func expectTrimmedSpans(t *testing.T, n *testcluster.Node) {
	if got := newestRecord(t, n, resyncKey).Resync; got.UpTo != 7 {
		t.Errorf("the resync is %+v, want one up to offset 7", got)
	}
	const last = 10 * (spanCount - 1)
	for second, want := range map[int64]coverage.Reason{1: coverage.Summarized, last: coverage.Snapshot, last + 5: ""} {
		if got := n.Coverage(1).Reason("gone", time.Unix(second, 0)); got != want {
			t.Errorf("second %d has the reason %q, want %q", second, got, want)
		}
	}
}
