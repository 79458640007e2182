//go:build unix

package committed

import (
	"database/sql"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// engine is a database server.
type engine struct {
	dialect, host string
	admin         *sql.DB
}

// open connects to a database of the server.
func (e *engine) open(t *testing.T, database string) *sql.DB {
	driver, address := "pgx", "postgres://postgres@"+e.host+"/"+database+"?sslmode=disable"
	if e.dialect == "mysql" {
		driver, address = "mysql", "root@tcp("+e.host+")/"+database+"?time_zone=%27%2B00%3A00%27"
	}
	db, err := sql.Open(driver, address)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func startEngines(t *testing.T) []*engine {
	var postgres *servers.Postgres
	var mysql *servers.MySQL
	var postgresErr, mysqlErr error
	var started sync.WaitGroup
	started.Go(func() {
		postgres, postgresErr = servers.StartPostgres("wal_level=logical", "max_connections=300", "max_replication_slots=50", "max_wal_senders=50")
		if postgresErr == nil {
			t.Cleanup(postgres.Stop)
		}
	})
	started.Go(func() {
		mysql, mysqlErr = servers.StartMySQL("mysql", "--max-connections=500", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0")
		if mysqlErr == nil {
			t.Cleanup(mysql.Stop)
		}
	})
	started.Wait()
	servers.Require(t, postgresErr)
	servers.Require(t, mysqlErr)
	var all []*engine
	for _, address := range []string{postgres.URL, mysql.URL} {
		u, err := url.Parse(address)
		must(t, err)
		e := &engine{dialect: u.Scheme, host: u.Host}
		e.admin, all = e.open(t, u.Path[1:]), append(all, e)
	}
	return all
}

var fullMatrix = flag.Bool("full-matrix", false, "run every scenario with both databases on both deployments")

// testCase is a scenario, and the dialect with which it runs on a single node and on a cluster. "both" selects both
// dialects, and "" neither.
type testCase struct {
	name            string
	run             func(*scenario)
	single, cluster string
}

// TestPipelines runs each scenario with both databases, and most of them on both a single node and a cluster.
func TestPipelines(t *testing.T) {
	t.Parallel()
	engines := startEngines(t)
	// A scrub erases events of every type, even before they are delivered, and a gap purges the binary log of every
	// database. Both would disturb the other scenarios. They run first, while there is little to scrub.
	disruptive := []testCase{{"scrub", scrub, "mysql", "postgres"}, {"gap", gap, "postgres", "mysql"}}
	scrubbing := []testCase{{"truncation", truncation, "both", ""}}
	others := []testCase{
		{"legacy tour", legacyRoutes, "mysql", "postgres"},
		{"single changes", singleChanges, "postgres", "mysql"},
		{"transactions", transactions, "mysql", "postgres"},
		{"caughtUp", caughtUp, "postgres", "mysql"},
		{"rollbacks", rollbacks, "postgres", "mysql"},
		{"parent and child", parentAndChild, "postgres", "mysql"},
		{"values", values, "mysql", "postgres"},
		{"partial key", partialKey, "postgres", "mysql"},
		{"unseen deletion", unseenDeletion, "mysql", "postgres"},
		{"history", history, "postgres", "mysql"},
		{"table forms", tableForms, "mysql", "postgres"},
		{"restart", restart, "both", "both"},
		{"refused changes", refusedChanges, "both", ""},
		{"shared entity key", sharedEntityKey, "both", ""},
		{"repairs", repairs, "both", ""},
		{"projection model", projectionModel, "both", "postgres"},
		{"projection lifecycle", projectionLifecycle, "both", ""},
		{"value rules", valueRules, "both", ""},
		{"paths", paths, "both", ""},
		{"binary keys", binaryKeys, "postgres", ""},
		{"migration", migrating(1, withOccasionalWrites), "postgres", ""},
		{"migration with a comparison", migrating(1, withLaggingCapture), "mysql", ""},
	}
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			if nodes > 1 {
				testkit.Long(t, "repeats the scenarios on a cluster")
			}
			d := deploy(t, nodes, "POSTGRES_HOST="+engines[0].host, "MYSQL_HOST="+engines[1].host)
			stop, barrier := func() { d.stop(syscall.SIGTERM) }, func() {}
			runGroup(t, d, engines, disruptive, d.killLeader, stop, d.start)
			runGroup(t, d, engines, scrubbing)
			runGroup(t, d, engines, others, d.killLeader, barrier, stop, d.start, barrier)
		})
	}
}

// runGroup runs scenarios concurrently. When all have called pause for the nth time or have ended, it performs the nth
// step and lets them continue.
func runGroup(t *testing.T, d *deployment, engines []*engine, group []testCase, steps ...func()) {
	d.start()
	var all []*scenario
	var ended sync.WaitGroup
	defer ended.Wait()
	for _, c := range group {
		dialect := c.single
		if len(d.servers) > 1 {
			dialect = c.cluster
		}
		for _, e := range engines {
			if dialect == "" || dialect != e.dialect && dialect != "both" && !*fullMatrix {
				continue
			}
			s := &scenario{deployment: d, engine: e, paused: make(chan struct{}), resumed: make(chan struct{}, 1)}
			defer close(s.resumed)
			all = append(all, s)
			ended.Go(func() {
				defer close(s.paused)
				t.Run(c.name+"/"+e.dialect, func(t *testing.T) {
					s.begin(t)
					c.run(s)
					s.end()
				})
			})
		}
	}
	for _, step := range steps {
		all = slices.DeleteFunc(all, func(s *scenario) bool { _, running := <-s.paused; return !running })
		if len(all) > 0 {
			step()
		}
		for _, s := range all {
			s.resumed <- struct{}{}
		}
	}
}

// scenario is a test with its own database. In its documents, paths and queries, @ stands for its unique name, which
// is also the name of that database.
type scenario struct {
	*deployment
	*engine
	t               *testing.T
	name            string
	db              *sql.DB
	commits         int // written by proposeOnce
	paused, resumed chan struct{}
}

var scenarios atomic.Int32

func (s *scenario) createDatabase(t *testing.T) {
	s.t, s.name = t, fmt.Sprintf("s%03d", scenarios.Add(1))
	_, err := s.admin.Exec("create database " + s.name)
	must(t, err)
	s.db = s.open(t, s.name)
}

// begin creates the database, and a type and a database document that both have the ID @.
func (s *scenario) begin(t *testing.T) {
	s.createDatabase(t)
	s.post("type/@", "[type]\nname = 'Items'")
	s.post("database/@", "[database]\ntype = 'sql'\n[sql]\n"+s.connection())
}

// end deletes the scenario's ingestables and syncables, so that they do not slow down later ones.
func (s *scenario) end() {
	for _, kind := range []string{"ingestable", "syncable"} {
		var all []struct{ ID string }
		s.get(s.t, "/v1/"+kind, &all)
		for _, d := range all {
			if strings.HasPrefix(d.ID, s.name) {
				s.call(s.t, http.StatusOK, "DELETE", "/v1/"+kind+"/"+d.ID+"?keepData=true", "")
			}
		}
	}
}

// pause waits for the group's next step. The first one kills the leader of a cluster.
func (s *scenario) pause() {
	s.paused <- struct{}{}
	if _, ok := <-s.resumed; !ok {
		s.t.Fatal("the step failed")
	}
}

// expand replaces @ with the scenario's name, and @@ with @.
func (s *scenario) expand(text string) string {
	return strings.NewReplacer("@@", "@", "@", s.name).Replace(text)
}

// byDialect returns the text for the scenario's dialect.
func (s *scenario) byDialect(postgres, mysql string) string {
	if s.dialect == "mysql" {
		return mysql
	}
	return postgres
}

// connection returns the keys that refer to the scenario's database. They use a variable of the nodes.
func (s *scenario) connection() string {
	return "dialect = '" + s.dialect + "'\nconnectionString = '" + s.byDialect("postgres://postgres@@${POSTGRES_HOST}/@?sslmode=disable", "mysql://root@@${MYSQL_HOST}/@") + "'\n"
}

// post posts a document to KIND/ID.
func (s *scenario) post(path, text string) response {
	s.t.Helper()
	return s.call(s.t, http.StatusOK, "POST", "/v1/"+s.expand(path), s.expand(text))
}

func (s *scenario) propose(entities string) {
	s.t.Helper()
	s.post("proposal", `{"entities": [`+entities+`]}`)
}

// proposeOnce writes a commit of the type @. Unlike propose, it repeats a request only while that has had no effect.
func (s *scenario) proposeOnce(entities string) {
	s.t.Helper()
	s.commits++
	eventually(s.t, func() (bool, any) {
		var stored []any
		if s.get(s.t, s.expand("/proposal?type=@&number=100"), &stored); len(stored) >= s.commits {
			return true, nil
		}
		r := s.send(s.next(), "POST", "/v1/proposal", s.expand(`{"entities": [`+entities+`]}`))
		return r.status == http.StatusOK, r
	})
}

// ingestable returns a document whose table [sql] ends with the given keys.
func (s *scenario) ingestable(id, keys string) string {
	return "[ingestable]\nname = 'in'\ntype = 'sql'\n[sql]\n" + s.connection() + s.byDialect("postgres = {slot_name = '"+id+"_slot', publication = '"+id+"_pub'}\n", "") + keys
}

// ingest posts an ingestable, and waits for its snapshot.
func (s *scenario) ingest(id, keys string) {
	s.t.Helper()
	s.post("ingestable/"+id, s.ingestable(id, keys))
	s.awaitStatus("ingestable/"+id, `"phase":"streaming"`)
}

// awaitStatus waits until the status of KIND/ID contains a text.
func (s *scenario) awaitStatus(path, text string) {
	s.t.Helper()
	s.awaitBody(path+"/status", text)
}

// awaitBody waits until the response of a route under /v1 contains a text.
func (s *scenario) awaitBody(path, text string) {
	s.t.Helper()
	eventually(s.t, func() (bool, any) {
		r := s.call(s.t, http.StatusOK, "GET", "/v1/"+s.expand(path), "")
		return strings.Contains(r.body, text), r
	})
}

func webhook(topic, url string) string {
	return "[syncable]\nname = 'hook'\ntype = 'http'\n[http]\ntopic = '" + topic + "'\nurl = '" + url + "'\n"
}

// hook returns the receiver of a new webhook syncable.
func (s *scenario) hook(id, topic string) *receiver {
	s.t.Helper()
	r := receive(s.t)
	s.post("syncable/"+id, webhook(topic, r.URL))
	return r
}

// table returns the document of a SQL syncable. Each column is a name and a type, and is filled from the field of that
// name.
func table(topic, name, keys string, columns ...string) string {
	text := "[syncable]\nname = 'table'\ntype = 'sql'\n[sql]\ntopic = '" + topic + "'\ndb = '@'\ntable = '" + name + "'\n" + keys + "\n"
	for _, column := range columns {
		name, typ, _ := strings.Cut(column, " ")
		text += fmt.Sprintf("[[sql.mappings]]\njsonPath = '$.%s'\ncolumn = %[1]q\ntype = %q\n", name, typ)
	}
	return text
}

const (
	createItems = "create table items (id int primary key, name varchar(100))"
	ingestItems = "topic = '@'\ntables = 'items'\nprimaryKey = 'id'\nmapAllColumns = true\n"
	selectCopy  = "select id, name from copy order by id"
)

var copyItems = table("@", "copy", "primaryKey = 'id'", "id INT", "name VARCHAR(100)")

// pipeline captures the table items into the table copy and a webhook.
func (s *scenario) pipeline() *receiver {
	s.t.Helper()
	s.exec(createItems)
	s.ingest("@", ingestItems)
	s.post("syncable/@-copy", copyItems)
	return s.hook("@-hook", "@")
}

// item describes the upsert of a row of items as delivery.String does.
func item(id int, name string) string {
	return fmt.Sprintf(`upsert %d {"id":%[1]d,"name":%q}`, id, name)
}

// exec runs each statement in its own transaction.
func (s *scenario) exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		_, err := s.db.Exec(s.expand(statement))
		must(s.t, err)
	}
}

// transaction runs statements, and returns the transaction for the caller to end.
func (s *scenario) transaction(statements ...string) *sql.Tx {
	s.t.Helper()
	tx, err := s.db.Begin()
	must(s.t, err)
	for _, statement := range statements {
		_, err := tx.Exec(statement)
		must(s.t, err)
	}
	return tx
}

// query returns a result as text, with commas between values and semicolons between rows, or the error.
func (s *scenario) query(query string) string {
	rows, err := s.db.Query(s.expand(query))
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	columns, _ := rows.Columns()
	var lines []string
	for rows.Next() {
		values, texts := make([]any, len(columns)), make([]string, len(columns))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		must(s.t, rows.Scan(values...))
		for i, value := range values {
			if texts[i] = value.(*sql.NullString).String; !value.(*sql.NullString).Valid {
				texts[i] = "NULL"
			}
		}
		lines = append(lines, strings.Join(texts, ","))
	}
	return strings.Join(lines, ";")
}

// expect waits until a query has the given result.
func (s *scenario) expect(query, want string) {
	s.t.Helper()
	eventually(s.t, func() (bool, any) {
		got := s.query(query)
		return got == s.expand(want), fmt.Sprintf("%s returned %q, want %q", query, got, want)
	})
}
