//go:build unix

package committed

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	// migratedType rejects the status "bad", except in captured rows.
	migratedType = `[type]
name = 'Items'
schemaType = 'JSONSchema'
validate = 1
schema = '{"properties": {"status": {"not": {"const": "bad"}}}}'`
	latestStatus = `syncable = {name = "s", type = "sql-projection"}
[sql-projection]
topic = "@"
db = "@"
table = "accounts"
primaryKey = "account"
columns = [{name = "account", type = "VARCHAR(40)"}, {name = "status", type = "VARCHAR(20)"}]
rules = [{set = [{column = "status", from = "$.status"}]}]`
	selectClosed = "select count(*) from accounts where status = 'closed'"
)

// migration moves a pipeline to a new server with gesta import-committed. The old server is Gesta too; the importer's
// own tests cover what Committed does differently.
//
// The table events has a composite key that descends over time, so a snapshot would reopen its closed accounts. It feeds
// a projection, a copy and a history table. The table expected is the model of the history table.
type migration struct {
	*scenario
	from, to *deployment
	dir      string
	grpc     map[*deployment]string
	changes  int
}

// migrating returns a scenario that prepares a migration, and verifies it after run.
func migrating(nodes int, run func(*migration)) func(*scenario) {
	return func(s *scenario) {
		defer func(shared *deployment) { s.deployment = shared }(s.deployment)
		m := &migration{scenario: s, dir: s.t.TempDir(), grpc: map[*deployment]string{}}
		m.from, m.to = m.startServers(1), m.startServers(nodes)
		s.deployment = m.from
		must(s.t, os.WriteFile(filepath.Join(m.dir, s.name+".toml"), []byte(migratedType), 0o600))
		s.post("type/@", migratedType)
		s.post("database/@", "[database]\ntype = 'sql'\n[sql]\n"+s.connection())
		s.exec("create table events (id int, account varchar(20), status varchar(20), primary key (id, account))",
			"create table expected (id int, status varchar(20))")
		s.ingest("@", ingestEvents)
		s.post("syncable/@-accounts", latestStatus)
		s.post("syncable/@-copy", table("@", "copy", "primaryKey = ['id', 'account']",
			"id INT", "account VARCHAR(20)", "status VARCHAR(20)"))
		s.post("syncable/@-log", table("@", "log", "", "id INT", "status VARCHAR(20)"))
		for _, status := range []string{"open", "closed"} {
			for _, account := range []string{"a", "b", "c"} {
				must(s.t, m.insert(account, status))
			}
		}
		must(s.t, m.insert("hot", "new"))
		must(s.t, m.insert("gone", "new"))
		m.expectTables()
		run(m)
		m.verify()
	}
}

const ingestEvents = "topic = '@'\ntables = 'events'\nprimaryKey = ['id', 'account']\nmapAllColumns = true\n"

func (m *migration) startServers(nodes int) *deployment {
	d := deploy(m.t, nodes, "POSTGRES_HOST="+m.host, "MYSQL_HOST="+m.host)
	m.grpc[d] = testkit.FreeAddr(m.t)
	d.servers[0].env = append(d.servers[0].env, "GESTA_GRPC="+m.grpc[d])
	d.start()
	return d
}

func (m *migration) insert(account, status string) error {
	m.changes++
	statement := fmt.Sprintf("insert into events values (%d, '%s', '%s')", -m.changes, account, status)
	return m.change(statement, fmt.Sprint("id = ", -m.changes))
}

func (m *migration) update() error {
	m.changes++
	return m.change(fmt.Sprintf("update events set status = '%d' where account = 'hot'", m.changes), "account = 'hot'")
}

// change runs a statement, and adds the changed row to the model.
func (m *migration) change(statement, changed string) error {
	_, err := m.db.Exec(statement)
	if err == nil {
		_, err = m.db.Exec("insert into expected select id, status from events where " + changed)
	}
	return err
}

// keepWriting changes the table until the returned function is called.
func (m *migration) keepWriting() (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		writes := []func() error{m.update, func() error { return m.insert("busy", "new") }}
		random := rand.New(rand.NewPCG(testkit.Seed(), 0))
		for retry.Sleep(ctx, 100*time.Millisecond) == nil {
			if err := writes[random.IntN(len(writes))](); err != nil {
				m.t.Error(err)
				return
			}
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

func (m *migration) gesta(args ...string) (string, error) {
	cmd := exec.Command(testbin.Gesta(m.t), args...)
	cmd.Dir, cmd.Env = m.dir, []string{"COMMITTED_API_TOKEN=" + token}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m *migration) admin(d *deployment, args ...string) string {
	m.t.Helper()
	out, err := m.gesta(append(args, "--addr", m.grpc[d])...)
	if err != nil {
		m.t.Fatalf("%v: %v: %s", args, err, out)
	}
	return out
}

func (m *migration) finish() (string, error) {
	return m.gesta("import-committed", "--finish", "--types", ".",
		"--from", "http://"+m.from.servers[0].addr, "--to", "http://"+m.to.servers[0].addr)
}

func (m *migration) expectRefusal(want string) {
	m.t.Helper()
	if out, err := m.finish(); err == nil || !strings.Contains(out, m.expand(want)) {
		m.t.Fatalf("got %v, want a failure with %q:\n%s", err, want, out)
	}
}

// complete finishes the import, which must have compared the table or not. The projection is right as soon as it ends.
func (m *migration) complete(compared bool) {
	m.t.Helper()
	out, err := m.finish()
	if err != nil || strings.Contains(out, "were compared") != compared || m.query(selectClosed) != "3" {
		m.t.Fatalf("got %v and %s closed accounts, want 3 and compared = %v:\n%s", err, m.query(selectClosed), compared, out)
	}
	m.deployment = m.to
}

// stopCommitted stops the old server, and drops the replication slots whose names match a pattern.
func (m *migration) stopCommitted(slots string) {
	m.from.stop(syscall.SIGTERM)
	if m.dialect == "postgres" {
		from := " from pg_replication_slots where database = '@' and slot_name like '" + slots + "'"
		m.expect("select count(*)"+from+" and active", "0")
		m.exec("select pg_drop_replication_slot(slot_name)" + from)
	}
}

func (m *migration) expectTables() {
	m.t.Helper()
	m.expect("select id, status from log order by 1, 2", m.query("select id, status from expected order by 1, 2"))
	m.expect("select id, status from copy order by 1", m.query("select id, status from events order by 1"))
	m.expect(selectClosed, "3")
}

func (m *migration) verify() {
	m.ingest("@", ingestEvents) // a new version keeps the position
	must(m.t, m.update())
	m.expectTables()
	m.exec("delete from log", "delete from copy", "delete from accounts")
	for _, syncable := range []string{"accounts", "copy", "log"} {
		m.call(m.t, http.StatusAccepted, "POST", m.expand("/v1/syncable/@-"+syncable+"/rebuild"), "")
	}
	m.expectTables()
	m.expectError(m.t, "POST", "/v1/proposal", m.expand(`{"entities": [{"typeId": "@", "data": {"status": "bad"}}]}`),
		http.StatusBadRequest, "schema_validation_failed", "")

	// A later snapshot deletes an imported row that it does not find.
	m.admin(m.to, "sources", "pause", m.name)
	m.exec("delete from events where id = -1")
	m.admin(m.to, "sources", "resync", m.name)
	m.admin(m.to, "sources", "resume", m.name)
	m.expect("select id from copy order by 1", m.query("select id from events order by 1"))
	eventually(m.t, func() (bool, any) {
		topics := m.admin(m.to, "topics", "list")
		return !strings.Contains(topics, "staging"), topics
	})
	m.end()
}

// endCapture deletes Committed's ingestable, and imports its last changes.
func (m *migration) endCapture() {
	m.call(m.t, http.StatusOK, "DELETE", m.expand("/v1/ingestable/@"), "")
	m.expectRefusal("stop Committed")
	m.stopCommitted("")
}

func whileWriting(m *migration) {
	defer m.keepWriting()()
	m.expectRefusal("DELETE")
	m.endCapture()
	m.complete(false)
}

func withOccasionalWrites(m *migration) {
	m.expectRefusal("stop Committed")
	must(m.t, m.update())
	m.expectTables()
	m.endCapture()
	must(m.t, m.update())
	must(m.t, m.insert("invalid", "bad"))
	m.complete(false)
}

// withoutHistoryTable lets Committed capture until it stops, since all of its syncables are idempotent.
func withoutHistoryTable(m *migration) {
	m.call(m.t, http.StatusOK, "DELETE", m.expand("/v1/syncable/@-log"), "")
	defer m.keepWriting()()
	m.expectRefusal("stop Committed")
	m.stopCommitted("@_slot")
	m.complete(false)
	m.post("syncable/@-log", table("@", "log", "", "id INT", "status VARCHAR(20)"))
}

// withSecondIngestable adds an ingestable of two types. In one of them, several rows share an entity.
func withSecondIngestable(compared bool) func(*migration) {
	return func(m *migration) {
		topics := ""
		for name, key := range map[string]string{"whole": "id", "shared": "id, n"} {
			must(m.t, os.WriteFile(filepath.Join(m.dir, name+".toml"), []byte(migratedType), 0o600))
			m.post("type/"+name, migratedType)
			m.exec("create table " + name + " (id int, n int, primary key (" + key + "))")
			topics += fmt.Sprintf("[[sql.topics]]\ntopic = %q\ntables = %[1]q\nprimaryKey = 'id'\nmapAllColumns = true\n", name)
			m.post("syncable/@-"+name, table(name, name+"_log", "", "n INT"))
		}
		m.ingest("@2", topics)
		m.exec("insert into shared values (1, 3)", "insert into shared values (1, 1)", "insert into whole values (1, 1)")
		m.expect("select n from whole_log", "1")
		if compared {
			m.admin(m.from, "sources", "pause", m.name+"2")
		}
		m.expectRefusal("stop Committed")
		m.stopCommitted("@%slot")
		must(m.t, m.update())
		must(m.t, m.transaction("insert into shared values (1, 2)", "update whole set n = 2").Commit())
		m.complete(compared)
		m.expect("select n from shared_log order by 1", "1;2;3")
		m.expect("select n from whole_log order by 1", "1;2")
	}
}

func (m *migration) changeUnseen() {
	must(m.t, m.update())
	must(m.t, m.insert("unseen", "bad"))
	m.exec("delete from events where account = 'gone'")
}

// withLostPosition follows the procedure of release 0.5. It purges the binary log, which disturbs other scenarios.
func withLostPosition(m *migration) {
	m.expectRefusal("stop Committed")
	m.from.stop(syscall.SIGTERM)
	if m.dialect == "postgres" {
		m.expectRefusal("@_slot")
	}
	m.stopCommitted("%")
	m.changeUnseen()
	if m.dialect == "mysql" {
		m.exec("flush binary logs")
		eventually(m.t, func() (bool, any) {
			m.exec("purge binary logs before now() + interval 1 day")
			logs := m.query("show binary logs")
			return !strings.Contains(logs, ";"), logs
		})
	}
	m.complete(true)
}

func withLaggingCapture(m *migration) {
	m.admin(m.from, "sources", "pause", m.name)
	m.changeUnseen()
	m.expectRefusal("ingestable/@ will be compared")
	m.stopCommitted("@_slot")
	m.complete(true)
}

// withCoincidence makes Gesta's first change equal the last one of a lagging Committed.
func withCoincidence(m *migration) {
	must(m.t, m.update())
	repetition := fmt.Sprintf("update events set status = '%d' where account = 'hot'", m.changes)
	m.expectTables()
	m.admin(m.from, "sources", "pause", m.name)
	m.exec("update events set status = 'between' where account = 'hot'")
	must(m.t, m.insert("unseen", "new"))

	// Without an index in the request, all of Committed's changes count as captured after the start of the handover.
	var documents []json.RawMessage
	m.from.get(m.t, "/v1/ingestable", &documents)
	m.to.call(m.t, http.StatusOK, "POST", m.expand("/v1/type/@"), migratedType)
	m.to.call(m.t, http.StatusOK, "POST", m.expand("/v1/import/handover/@"), string(documents[0]))
	m.exec(repetition)
	m.expectRefusal("stop Committed")
	m.stopCommitted("@_slot")

	// Unlike a paused source, a lagging Committed reports that it is streaming.
	request := `{"streaming": true, ` + string(documents[0][1:])
	m.to.call(m.t, http.StatusOK, "POST", m.expand("/v1/import/handover/@/finish"), request)
	m.complete(true)
}

func afterAbort(m *migration) {
	m.expectRefusal("stop Committed")
	_, err := m.gesta("import-committed", "--abort", "--from", "http://"+m.from.servers[0].addr)
	must(m.t, err)
	if m.dialect == "postgres" {
		m.expect("select slot_name from pg_replication_slots where database = '@'", "@_slot")
	}
	m.stopCommitted("@_slot")
	m.complete(true)
}

// withCrashes kills the new server whenever it is seen to have copied more of the staged changes.
func withCrashes(m *migration) {
	m.expectRefusal("stop Committed")
	m.stopCommitted("@_slot")
	for range 500 {
		must(m.t, m.update())
	}
	stored := func() int {
		var commits []struct{}
		m.to.get(m.t, m.expand("/proposal?type=@&number=1000"), &commits)
		return len(commits)
	}
	var importer sync.WaitGroup
	importer.Go(func() { _, _ = m.finish() }) // it may give up while the server is down
	defer importer.Wait()
	for before := stored(); before < m.changes; before = stored() {
		testkit.Eventually(m.t, "more changes are copied", func() bool { return stored() > before })
		m.to.stop(syscall.SIGKILL)
		m.to.start()
		m.t.Logf("crashed at %d of %d commits", stored(), m.changes)
	}
	importer.Wait()
	m.complete(false)
}

// TestHandovers runs each procedure with each database.
func TestHandovers(t *testing.T) {
	testkit.Long(t, "starts two servers for each case")
	engines := startEngines(t)
	mariadb, err := servers.StartMySQL("mariadb")
	servers.Require(t, err)
	t.Cleanup(mariadb.Stop)
	u, err := url.Parse(mariadb.URL)
	must(t, err)
	third := &engine{dialect: "mysql", host: u.Host}
	third.admin = third.open(t, u.Path[1:])
	engines = append(engines, third)

	for name, run := range map[string]func(*scenario){
		"while writing":                migrating(1, whileWriting),
		"occasional writes":            migrating(1, withOccasionalWrites),
		"cluster":                      migrating(3, withOccasionalWrites),
		"no history table":             migrating(1, withoutHistoryTable),
		"lost position":                migrating(1, withLostPosition),
		"lagging capture":              migrating(1, withLaggingCapture),
		"coincidence":                  migrating(1, withCoincidence),
		"abort":                        migrating(1, afterAbort),
		"crashes":                      migrating(1, withCrashes),
		"two ingestables":              migrating(1, withSecondIngestable(false)),
		"two ingestables, one lagging": migrating(1, withSecondIngestable(true)),
	} {
		var all sync.WaitGroup
		for i, e := range engines {
			all.Go(func() {
				t.Run(name+"/"+[]string{"postgres", "mysql", "mariadb"}[i], func(t *testing.T) {
					s := &scenario{engine: e}
					s.createDatabase(t)
					run(s)
				})
			})
		}
		all.Wait()
	}
}
