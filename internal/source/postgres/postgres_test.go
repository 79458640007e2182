package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/servers"
)

// testTimeout is how long a test waits for an expected result, allowing for a busy machine.
const testTimeout = time.Minute

// shared is the server for all tests that do not stop their server.
var shared struct {
	once sync.Once
	*servers.Postgres
	err error
}

func TestMain(m *testing.M) {
	code := m.Run()
	if shared.Postgres != nil {
		shared.Stop()
	}
	os.Exit(code)
}

// logicalSettings holds the settings of a server that a source can use. Autovacuum is off, because its transactions and WAL
// would appear at arbitrary points in tests that compare positions or wait for open transactions.
var logicalSettings = []string{"wal_level=logical", "autovacuum=off"}

// database creates a database for one test and returns its URL and a session.
func database(t testing.TB) (url string, sql session) {
	t.Helper()
	shared.once.Do(func() {
		shared.Postgres, shared.err = servers.StartPostgres(append(logicalSettings, "max_wal_senders=32", "max_replication_slots=64",
			"max_prepared_transactions=4")...)
	})
	servers.Require(t, shared.err)
	name := strings.ToLower(strings.NewReplacer("/", "_", "-", "_").Replace(t.Name()))
	admin := sessionAt(t, shared.URL)
	run(t, admin, "drop database if exists "+quoted(name)+" with (force)") // a benchmark runs several times
	run(t, admin, "create database "+quoted(name))
	url = strings.Replace(shared.URL, "/postgres?", "/"+name+"?", 1)
	return url, sessionAt(t, url)
}

// dedicatedServer starts a server that the test may stop.
func dedicatedServer(t *testing.T, settings ...string) (*servers.Postgres, session) {
	t.Helper()
	p, err := servers.StartPostgres(append(logicalSettings, settings...)...)
	servers.Require(t, err)
	t.Cleanup(p.Stop)
	return p, sessionAt(t, p.URL)
}

func sessionAt(t testing.TB, url string) session {
	t.Helper()
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	s, err := connect(t.Context(), config, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.disconnect)
	return s
}

// versionOf returns a server's major version.
func versionOf(sql session) (major int) {
	_, _ = fmt.Sscan(sql.ParameterStatus("server_version"), &major) // for example "15.18 (Debian …)"
	return major
}

func run(t testing.TB, sql session, statements string) rows {
	t.Helper()
	all, err := sql.run(t.Context(), statements)
	if err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
	return all
}

// plainTranslator is a translator whose event data describes the change on one line.
type plainTranslator struct{}

func (plainTranslator) Append(to []source.Event, c *Change, _ cdc.Position) []source.Event {
	text := func(cells []Cell) string {
		all := make([]string, len(cells))
		for i, cell := range cells {
			all[i] = string(cell.Kind)
			if cell.Kind == cellText {
				all[i] = string(cell.Text)
			}
		}
		return strings.Join(all, ",")
	}
	row, key := c.New, ""
	if row == nil {
		row = c.Old
	}
	for i, column := range c.Relation.Columns {
		if column.Key && row != nil {
			key += string(row[i].Text)
		}
	}
	return append(to, source.Event{Topic: c.Relation.Table, Key: key, Type: string(c.Op), Data: []byte(text(c.Old) + ">" + text(c.New))})
}

// fakeLog is a fake log that stores the committed events and the checkpoint.
type fakeLog struct {
	t          testing.TB
	connector  *Connector
	checkpoint map[string]any
	feed       source.Feed
	commits    []source.Batch
	last       uint64 // the number of the feed's latest committed batch
}

func newFakeLog(t *testing.T, s settings) *fakeLog {
	t.Helper()
	if s.bounds.Events == 0 {
		s.bounds = cdc.Bounds{Events: 4096, Bytes: 4 << 20}
	}
	if s.name == "" {
		s.name = "gesta_" + strings.ToLower(strings.NewReplacer("/", "_", "-", "_").Replace(t.Name()))
	}
	o, err := newConnector(s, func() translator { return plainTranslator{} })
	if err != nil {
		t.Fatal(err)
	}
	j := &fakeLog{t: t, connector: o, checkpoint: map[string]any{}}
	t.Cleanup(func() {
		j.close()
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := o.Remove(ctx, j.at()); err != nil {
			t.Log(err)
		}
	})
	return j
}

func (j *fakeLog) at() source.Checkpoint {
	if len(j.checkpoint) == 0 {
		return nil
	}
	b, err := json.Marshal(j.checkpoint)
	if err != nil {
		j.t.Fatal(err)
	}
	return b
}

func (j *fakeLog) open() error {
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	feed, err := j.connector.Open(ctx, j.at())
	if err == nil {
		j.feed, j.last = feed, 0
	}
	return err
}

func (j *fakeLog) close() {
	if j.feed != nil {
		j.feed.Close()
		j.feed = nil
	}
}

// next returns a batch without committing it.
func (j *fakeLog) next() (source.Batch, error) {
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	return j.feed.Next(ctx)
}

// write commits a batch to the journal.
func (j *fakeLog) write(b source.Batch) {
	j.t.Helper()
	if len(b.Patch) > 0 {
		var moved map[string]any
		if err := json.Unmarshal(b.Patch, &moved); err != nil {
			j.t.Fatal(err)
		}
		merge(j.checkpoint, moved)
	}
	j.commits, j.last = append(j.commits, b), b.Number
	j.feed.Confirm(b.Number)
}

// merge applies a JSON merge patch.
func merge(into, change map[string]any) {
	for k, v := range change {
		if inner, ok := v.(map[string]any); ok {
			if _, ok := into[k].(map[string]any); !ok {
				into[k] = map[string]any{}
			}
			merge(into[k].(map[string]any), inner)
		} else if into[k] = v; v == nil {
			delete(into, k)
		}
	}
}

// readUntil commits batches until an event with the given line has arrived.
func (j *fakeLog) readUntil(line string) {
	j.t.Helper()
	for {
		b, err := j.next()
		if err != nil {
			j.t.Fatalf("%v; events so far:\n%s", err, strings.Join(j.lines(), "\n"))
		}
		j.write(b)
		for _, e := range b.Events {
			if lineOf(e) == line {
				return
			}
		}
	}
}

// lineOf formats an event as "type table old>new".
func lineOf(e source.Event) string { return fmt.Sprintf("%s %s %s", e.Type, e.Topic, e.Data) }

// lines returns one line per event, and one for the end of each commit.
func (j *fakeLog) lines() (all []string) {
	for _, b := range j.commits {
		for _, e := range b.Events {
			all = append(all, lineOf(e))
		}
		if len(b.Events) > 0 {
			all = append(all, "-")
		}
	}
	return all
}

func (j *fakeLog) expect(want ...string) {
	j.t.Helper()
	if got := strings.Join(j.lines(), "\n"); got != strings.Join(want, "\n") {
		j.t.Fatalf("got\n%s\nwanted\n%s", got, strings.Join(want, "\n"))
	}
	j.commits = nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSnapshotThenStream(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, name text); insert into items values (1, 'one'), (2, null)")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	must(t, j.open())
	j.readUntil("R items >2,n")
	run(t, sql, "begin; insert into items values (3, 'three'); update items set name = 'two' where id = 2; commit")
	run(t, sql, "delete from items where id = 1")
	run(t, sql, "truncate items")
	j.readUntil("T items >")
	j.expect("R items >1,one", "R items >2,n", "-", "I items >3,three", "U items >2,two", "-", "D items 1,n>", "-", "T items >", "-")

	j.close()
	run(t, sql, "insert into items values (4, 'four')")
	must(t, j.open())
	j.readUntil("I items >4,four")
	j.expect("I items >4,four", "-")
}
