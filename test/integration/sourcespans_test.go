//go:build unix

package integration

import (
	"database/sql"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// spannedSource is a source named shop that captures each table of a real database into the topic of that name.
type spannedSource struct {
	t        *testing.T
	database *killableDatabase
	db       *sql.DB
	node     *testcluster.Node
	client   *client.Client
}

// TestSourceSpans causes the spans of each connector, and checks the records.
func TestSourceSpans(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"postgres", "mariadb", "mysql"} {
		t.Run(kind, func(t *testing.T) {
			if kind == "mysql" {
				testkit.Long(t, "starts a third database server")
			}
			t.Parallel()
			config := testcluster.DefaultConfig(t)
			config.Limits.CommitEvents = 20
			s := &spannedSource{t: t, database: startDatabase(t, kind), node: start(t, config, databaseSources())}
			s.db = s.database.open(t)
			s.client = s.node.Client()
			s.checkInitialSnapshots()
			s.checkSplitTransaction()
			s.checkLaterSnapshots()
			s.checkGaps()
			s.checkChangedSelection()
			if kind == "postgres" {
				s.checkPostgres()
			} else if kind == "mariadb" {
				s.checkCascade()
			}
			s.checkRecreatedSource()
		})
	}
}

func (s *spannedSource) checkInitialSnapshots() {
	s.exec("create table items (id int primary key)", "insert into items values (1), (2)",
		"create table unused (id int primary key)", "create table keyless (n int)", "insert into keyless values (1)")
	s.exec("create table skipped (id int primary key)", "insert into skipped values (1)")
	if s.database.kind == "postgres" {
		s.exec("alter table keyless replica identity full")
	}
	before := time.Now()
	s.apply("items, unused, keyless", "")
	for _, topic := range []string{"items", "unused", "keyless"} {
		s.await(topic, "")
		s.expect(topic, before, coverage.Initial)
	}
	s.expect("items", s.recorded("items", "1"), coverage.Initial)
	s.exec("insert into items values (3)")
	s.expect("items", s.recorded("items", "3"), "")
}

func (s *spannedSource) checkSplitTransaction() {
	var rows []string
	for id := 100; id < 150; id++ {
		rows = append(rows, fmt.Sprintf("(%d)", id))
	}
	s.exec("insert into items values " + strings.Join(rows, ", "))
	s.expect("unused", s.recorded("items", "100"), coverage.Transaction)
	s.await("items", "")
}

// lastRow returns the offset of the newest event of the table items.
func (s *spannedSource) lastRow() (offset uint64) {
	for e, err := range s.client.Read(s.t.Context(), client.TopicScope("items"), client.ReadOptions{}).All() {
		s.must(err)
		offset = e.Offset
	}
	return offset
}

func (s *spannedSource) checkLaterSnapshots() {
	lastRow := s.lastRow()
	before := time.Now()
	s.must(s.client.ResyncSource(s.t.Context(), "shop"))
	s.expectSnapshot("items", before, coverage.Snapshot)
	s.expect("items", before, "")
	s.await("keyless", "")
	if c := s.node.Coverage(1); !c.ResyncedAfter("items", lastRow) || c.ResyncedAfter("items", s.lastRow()) {
		s.t.Errorf("no record places the resync between the offsets %d and %d", lastRow, s.lastRow())
	}

	s.exec("alter table items add column n int default 7")
	s.exec(map[string]string{
		"postgres": "alter table items alter n type text", "mysql": "alter table items modify n varchar(9)",
	}[s.database.sinkName()])
	altered := time.Now()
	s.must(s.client.PauseSource(s.t.Context(), "shop", true))
	s.expect("items", time.Now(), "")
	s.expect("items", time.Now().Add(coverage.Window), coverage.Behind)
	s.expect("items", s.recorded("items", "1"), coverage.Snapshot)
	s.expect("unused", altered, "")
	if s.database.kind == "postgres" { // which reports the change later
		s.expect("items", altered, coverage.Snapshot)
	}
}

func (s *spannedSource) checkGaps() {
	for i, accept := range []bool{false, true} {
		s.must(s.client.PauseSource(s.t.Context(), "shop", false))
		s.exec(fmt.Sprintf("delete from items where id = %d", 100+i))
		lost := time.Now()
		s.discardChanges()
		s.must(s.client.ResumeSource(s.t.Context(), "shop", false))
		s.await("items", coverage.Gap)
		if accept {
			s.must(s.client.ResumeSource(s.t.Context(), "shop", true))
		} else {
			s.must(s.client.ResyncSource(s.t.Context(), "shop"))
			s.expectSnapshot("items", lost, coverage.Gap)
			s.expect("items", s.recorded("items", "100"), coverage.Gap)
		}
		for _, topic := range []string{"items", "unused", "keyless"} {
			s.await(topic, "")
			s.expect(topic, lost, coverage.Gap)
		}
	}
}

// discardChanges makes the server lose the changes that the paused source has not captured.
func (s *spannedSource) discardChanges() {
	testkit.Eventually(s.t, "the server discards the changes", func() bool {
		if s.database.kind == "postgres" {
			_, err := s.db.Exec("select pg_drop_replication_slot(slot_name) from pg_replication_slots")
			return err == nil
		}
		return s.purgeBinlog()
	})
}

// purgeBinlog reports whether it has purged all current binlog files, which fails while the server still uses them.
func (s *spannedSource) purgeBinlog() bool {
	s.exec("flush binary logs")
	for range 100 {
		s.exec("do sleep(0.02)", "purge binary logs before now() + interval 1 day")
		rows, err := s.db.Query("show binary logs")
		s.must(err)
		rows.Next() // the current file
		several := rows.Next()
		s.must(rows.Close())
		if !several {
			return true
		}
	}
	return false
}

func (s *spannedSource) checkChangedSelection() {
	s.apply("items, skipped", "from: end,")
	s.await("unused", coverage.NotFollowed)
	s.await("skipped", coverage.NotFollowed)
	s.await("items", "")
	s.apply("items, skipped, unused", "")
	s.await("unused", "")
	s.expect("skipped", time.Now(), coverage.NotFollowed)
	s.must(s.client.ResyncSource(s.t.Context(), "shop"))
	s.await("skipped", "")
}

func (s *spannedSource) checkPostgres() {
	s.exec("create collation folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
		"create domain email as text collate folded", `create table polled (plain text, bytes text collate "C", mail email)`)
	s.apply("items, polled", "")
	s.await("polled", coverage.NotFollowed)
	want := map[string]coverage.Collation{"bytes": {Name: "C"}, "mail": {Name: "folded", Nondeterministic: true}}
	if got := s.node.Coverage(1).Collations("polled"); !maps.Equal(got, want) {
		s.t.Errorf("the collations are %v, want %v", got, want)
	}
	s.exec("alter table polled replica identity full")
	s.apply("polled, items", "")
	s.await("polled", "")
	s.exec("alter table polled alter plain type text collate folded")
	s.must(s.client.PauseSource(s.t.Context(), "shop", true))
	if got := s.node.Coverage(1).Collations("polled"); !got["plain"].Nondeterministic {
		s.t.Errorf("the collations are %v, want a nondeterministic one for the altered column", got)
	}
	s.must(s.client.ResumeSource(s.t.Context(), "shop", false))
}

func (s *spannedSource) checkCascade() {
	s.exec("create table parts (id int primary key, item int references items (id) on delete cascade)",
		"insert into parts values (1, 1), (2, 2)")
	s.apply("items, parts", "")
	s.await("parts", "")
	s.must(s.client.PauseSource(s.t.Context(), "shop", true)) // the stream's CREATE TABLE can cause another snapshot
	before := time.Now()
	s.exec("delete from items where id = 2")
	s.must(s.client.ResumeSource(s.t.Context(), "shop", false))
	s.expectSnapshot("parts", before, coverage.Snapshot)
	s.expect("parts", s.recorded("items", "2"), coverage.Snapshot)
	s.expect("items", s.recorded("items", "2"), "")
}

func (s *spannedSource) checkRecreatedSource() {
	covered := s.await("items", "")
	s.must(s.client.DeleteResource(s.t.Context(), "source", "shop"))
	s.expect("items", time.Now().Add(coverage.Window), coverage.Behind)
	s.apply("items", "")
	s.expectSnapshot("items", covered, coverage.Snapshot)
	s.expect("items", covered, "")
}

func (s *spannedSource) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *spannedSource) exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		_, err := s.db.Exec(statement)
		s.must(err)
	}
}

func (s *spannedSource) apply(tables, options string) {
	s.t.Helper()
	const text = `{kind: source, name: shop, topic: "{table}", %s %s: {url: %q, tables: [%s]}}`
	s.must(applyText(s.t, s.node, fmt.Sprintf(text, options, s.database.sinkName(), s.database.url, tables)))
}

// recorded waits for a row's stream, and returns the recorded time of its newest event.
func (s *spannedSource) recorded(topic, key string) (at time.Time) {
	testkit.Eventually(s.t, "the log has "+topic+"/"+key, func() bool {
		head, _, err := s.node.Host().Local(1).Head(s.t.Context(), []byte(topic), []byte(key))
		at = time.Unix(0, head.Time)
		return err == nil && head.Revision > 0
	})
	return at
}

// await waits for a time at which a topic has the given reason, and returns it.
func (s *spannedSource) await(topic string, want coverage.Reason) (at time.Time) {
	s.t.Helper()
	testkit.Eventually(s.t, fmt.Sprintf("%s has the reason %q", topic, want), func() bool {
		at = time.Now()
		return s.node.Coverage(1).Reason(topic, at) == want
	})
	return at
}

func (s *spannedSource) expect(topic string, at time.Time, want coverage.Reason) {
	s.t.Helper()
	if c := s.node.Coverage(1); c.Reason(topic, at) != want {
		s.t.Fatalf("%s has the reason %q at %d, want %q: %+v", topic, c.Reason(topic, at), at.UnixNano(), want, c)
	}
}

// expectSnapshot waits for a snapshot that reads row 1 after a time, and checks the reason of its span.
func (s *spannedSource) expectSnapshot(topic string, after time.Time, want coverage.Reason) {
	s.t.Helper()
	testkit.Eventually(s.t, "a snapshot reads "+topic, func() bool { return s.recorded(topic, "1").After(after) })
	s.await(topic, "")
	s.expect(topic, s.recorded(topic, "1"), want)
}
