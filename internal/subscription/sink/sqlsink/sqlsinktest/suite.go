package sqlsinktest

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink is the exported API that all SQL sinks have.
type Sink interface {
	subscription.Rebuilder
	subscription.KeyMerger
	Reach(ctx context.Context) error
	Check(ctx context.Context) (notes []string, err error)
}

// Database is an empty database that was created for one test.
type Database struct {
	// T is the test. DB is a connection that is independent of the sinks.
	T  *testing.T
	DB *sql.DB
	// Open returns a sink that writes to the database. All of them share their connections.
	Open func(resource.Table) (Sink, error)
	// Connections returns the number of connections that the sinks have open.
	Connections func() int
}

// Run runs the conformance suite. It calls fresh once for each test.
func Run(t *testing.T, fresh func(*testing.T) *Database) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, *Database)
	}{
		{"Upsert", testUpsert},
		{"DeleteAndInsertInABatch", testDeleteAndInsertInBatch},
		{"FailedBatch", testFailedBatch},
		{"RemovedStreams", testDeletedStreams},
		{"RecreatedStream", testRecreatedStream},
		{"SplitMatchesModel", testSplitMatchesModel},
		{"SplitRejectsLists", testSplitRejectsLists},
		{"SplitVariants", testSplitVariants},
		{"SplitFieldsKeepOtherColumns", testSplitFieldsKeepOtherColumns},
		{"LongestList", testLongestList},
		{"UnusualNames", testUnusualNames},
		{"CapturedRows", testCapturedRows},
		{"UnmatchedRows", testUnmatchedRows},
		{"UnmatchedRowsWithTypedKeys", testUnmatchedRowsWithTypedKeys},
		{"MergedKeys", testMergedKeys},
		{"SelfReference", testSelfReference},
		{"JSONNull", testJSONNull},
		{"RebuildWithJSONNull", testRebuildWithJSONNull},
		{"CopyFollowsRetype", testCopyFollowsRetype},
		{"CopyOfJSONNull", testCopyOfJSONNull},
		{"CopyOfJSONText", testCopyOfJSONText},
		{"CopyOfYearZero", testCopyOfYearZero},
		{"GeneratedColumns", testGeneratedColumns},
		{"Version", testVersion},
		{"VersionsOfRestoredTable", testVersionsOfRestoredTable},
		{"AlteredTable", testAlteredTable},
		{"DeclaredColumns", testDeclaredColumns},
		{"RebuildKeepsOtherColumns", testRebuildKeepsOtherColumns},
		{"TwoWorkers", testTwoWorkers},
		{"Pause", testPause},
		{"LostTable", testLostTable},
		{"OlderCheckpoint", testOlderCheckpoint},
		{"ShardsShareConnections", testShardsShareConnections},
		{"Rebuild", testRebuild},
		{"RebuildIsBehind", testRebuildIsBehind},
		{"RebuildByTwoNodes", testRebuildByTwoNodes},
		{"RebuildOfOtherMappings", testRebuildOfOtherMappings},
		{"NotRebuildable", testNotRebuildable},
		{"RecreatedShadow", testRecreatedShadow},
		{"RebuildOfStatements", testRebuildOfStatements},
		{"StatementsNotRebuildable", testStatementsNotRebuildable},
		{"StatementsOfShardsAreSerial", testStatementsOfShardsAreSerial},
		{"CatchAllStatement", testCatchAllStatement},
		{"RemovedFieldsOfEntities", testRemovedFieldsOfEntities},
		{"StateCopyEqualsNewRow", testStateCopyEqualsNewRow},
		{"StateCopyReportsKeptValues", testStateCopyReportsKeptValues},
		{"StateCopyKeepsValuesOfEvents", testStateCopyKeepsValuesOfEvents},
		{"StateCopyClearsEarlierColumns", testStateCopyClearsEarlierColumns},
		{"StateCopyAfterRollback", testStateCopyAfterRollback},
		{"StateCopyReportsUnrecordedColumns", testStateCopyReportsUnrecordedColumns},
		{"StateCopyOfList", testStateCopyOfList},
		{"VerifyAndList", testVerifyAndList},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, fresh(t)) })
	}
}

// Exec runs statements, one at a time.
func (d *Database) Exec(statements ...string) {
	d.T.Helper()
	for _, statement := range statements {
		if _, err := d.DB.Exec(statement); err != nil {
			d.T.Fatalf("%s: %v", statement, err)
		}
	}
}

// Expect asserts the result of a query, in the form of Rows.
func (d *Database) Expect(query, want string) {
	d.T.Helper()
	if got := Rows(d.T, d.DB, query); got != want {
		d.T.Errorf("%s:\ngot  %s\nwant %s", query, got, want)
	}
}

func (d *Database) expectNoTable(name string) {
	d.T.Helper()
	if _, err := d.DB.Exec("select 1 from " + name); err == nil {
		d.T.Errorf("table %s exists", name)
	}
}

// Rows returns a query's result in the form "a | b; c | null".
func Rows(t testing.TB, db *sql.DB, query string) string {
	t.Helper()
	found, err := db.Query(query)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	defer found.Close()
	names, _ := found.Columns()
	var lines []string
	for found.Next() {
		row, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range row {
			into[i] = &row[i]
		}
		if err := found.Scan(into...); err != nil {
			t.Fatal(err)
		}
		line := make([]string, len(row))
		for i, value := range row {
			if line[i] = "null"; value.Valid {
				line[i] = value.String
			}
		}
		lines = append(lines, strings.Join(line, " | "))
	}
	if err := found.Err(); err != nil {
		t.Fatal(err)
	}
	return strings.Join(lines, "; ")
}

// Sink opens a sink for a table mapping, and closes it when the test ends.
func (d *Database) Sink(mapping string) Sink {
	d.T.Helper()
	s, err := d.Open(Table(d.T, mapping))
	if err != nil {
		d.T.Fatal(err)
	}
	d.T.Cleanup(s.Close)
	return s
}

// Worker opens a sink, and returns the worker for a subscription's first lane.
func (d *Database) Worker(mapping, sub string) *Worker {
	d.T.Helper()
	return NewWorker(d.T, d.Sink(mapping), Lane(sub))
}

// Rebuild is the worker that fills a shadow table.
type Rebuild struct {
	*Worker
	sink Sink
	live string
}

// Rebuild starts a rebuild of the subscription live. Its shadow table and its checkpoint have the given name.
func (d *Database) Rebuild(mapping, live, name string) *Rebuild {
	d.T.Helper()
	s := d.Sink(mapping)
	s.Shadow(name)
	return &Rebuild{Worker: NewWorker(d.T, s, Lane(name)), sink: s, live: live}
}

// Replace attempts the switch.
func (r *Rebuild) Replace() (done bool, err error) {
	return r.sink.Replace(r.t.Context(), subscription.Replacement{Live: r.live, Rebuilt: r.Lane.Subscription, Lanes: 1})
}

// Switch asserts that the first attempt at the switch succeeds.
func (r *Rebuild) Switch() {
	r.t.Helper()
	if done, err := r.Replace(); err != nil || !done {
		r.t.Fatalf("Replace returned %v, %v", done, err)
	}
}
