package mysql

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	address "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/servers"
)

// testTimeout is how long a test waits for an expected result, allowing for a busy machine.
const testTimeout = time.Minute

var kinds = []string{kindMySQL, kindMariaDB}

// shared holds the servers for all tests that do not stop their server.
var shared = map[string]*struct {
	once sync.Once
	*servers.MySQL
	err error
}{kindMySQL: {}, kindMariaDB: {}}

func TestMain(m *testing.M) {
	code := m.Run()
	for _, s := range shared {
		if s.MySQL != nil {
			s.Stop()
		}
	}
	os.Exit(code)
}

// database is a database dedicated to one test.
type database struct {
	*sql.DB
	t    testing.TB
	kind string
	name string
	url  string
}

// forEachServer runs a test on both products concurrently. It does not use t.Parallel, because tests on the same server must not
// overlap: they share its binlog and its settings.
func forEachServer(t *testing.T, test func(t *testing.T, d *database)) {
	var all sync.WaitGroup
	for _, kind := range kinds {
		all.Go(func() { t.Run(kind, func(t *testing.T) { test(t, databaseOn(t, kind)) }) })
	}
	all.Wait()
}

func databaseOn(t testing.TB, kind string) *database {
	t.Helper()
	s := shared[kind]
	s.once.Do(func() {
		s.MySQL, s.err = servers.StartMySQL(kind)
	})
	servers.Require(t, s.err)
	d := &database{t: t, kind: kind, url: s.URL, name: strings.ToLower(strings.NewReplacer("/", "_", "-", "_").Replace(t.Name()))}
	d.name = d.name[max(0, len(d.name)-60):]
	d.DB = connect(t, s.URL)
	d.run("drop database if exists "+quoted(d.name), "create database "+quoted(d.name)+" character set utf8mb4", "use "+quoted(d.name))
	return d
}

// connect returns a pool with a single connection.
func connect(t testing.TB, url string) *sql.DB {
	t.Helper()
	a, err := address.Parse(url)
	must(t, err)
	opened, err := open(a, nil)
	must(t, err)
	db := opened.DB
	db.SetMaxOpenConns(1)
	db.SetConnMaxIdleTime(0)
	_, err = db.ExecContext(t.Context(), "set session wait_timeout = 3600")
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func (d *database) run(statements ...string) {
	d.t.Helper()
	for _, one := range statements {
		if _, err := d.ExecContext(context.Background(), one); err != nil {
			d.t.Fatalf("%s: %v", one, err)
		}
	}
}

// plainTranslator is a translator whose event data describes the change on one line.
type plainTranslator struct{}

func (plainTranslator) Append(to []source.Event, c *cdc.Change, _ cdc.Position) []source.Event {
	text := func(cells []cdc.Cell) string {
		all := make([]string, len(cells))
		for i, cell := range cells {
			all[i] = string(cell.Kind)
			if cell.Kind == cdc.Text {
				all[i] = string(cell.Text)
			}
		}
		return strings.Join(all, ",")
	}
	row := c.New
	if row == nil {
		row = c.Old
	}
	key := ""
	if row != nil {
		key = c.Relation.RowID(row)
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
}

func (d *database) newLog(names ...string) *fakeLog {
	d.t.Helper()
	a, err := address.Parse(d.url)
	must(d.t, err)
	o := &Connector{settings: settings{address: a, serverID: serverIDOf(d.name), bounds: cdc.Bounds{Events: 4096, Bytes: 4 << 20}},
		translate: func() cdc.Translator { return plainTranslator{} }}
	for _, name := range names {
		o.tables = append(o.tables, tableName{d.name, name})
	}
	j := &fakeLog{t: d.t, connector: o, checkpoint: map[string]any{}}
	d.t.Cleanup(j.close)
	return j
}

func (j *fakeLog) at() source.Checkpoint {
	if len(j.checkpoint) == 0 {
		return nil
	}
	b, err := json.Marshal(j.checkpoint)
	must(j.t, err)
	return b
}

func (j *fakeLog) open() error {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	feed, err := j.connector.Open(ctx, j.at())
	if err == nil {
		j.feed = feed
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
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	return j.feed.Next(ctx)
}

// write commits a batch to the journal.
func (j *fakeLog) write(b source.Batch) {
	j.t.Helper()
	if len(b.Patch) > 0 {
		var moved map[string]any
		must(j.t, json.Unmarshal(b.Patch, &moved))
		merge(j.checkpoint, moved)
	}
	j.commits = append(j.commits, b)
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
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table items(id int primary key, name text)", "insert into items values (1, 'one'), (2, null)")
		j := d.newLog("items")
		must(t, j.open())
		j.readUntil("R items >2,n")
		d.run("begin", "insert into items values (3, 'three')", "update items set name = 'two' where id = 2", "commit")
		d.run("begin", "insert into items values (9, 'never')", "rollback")
		d.run("update items set id = 30 where id = 3", "delete from items where id = 1", "truncate items")
		j.readUntil("T items >")
		j.expect("R items >1,one", "R items >2,n", "-", "I items >3,three", "U items 2,n>2,two", "-", "U items 3,three>30,three", "-", "D items 1,one>", "-",
			"T items >", "-")

		j.close()
		d.run("insert into items values (4, 'four')")
		must(t, j.open())
		j.readUntil("I items >4,four")
		j.expect("I items >4,four", "-")
	})
}
