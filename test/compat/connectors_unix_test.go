//go:build unix

package compat

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// The state of an external server cannot be stored in testdata. In these tests the previous release writes source
// positions and sink checkpoints and is killed, and then the current code must continue from them exactly once.

func TestPostgresUpgrade(t *testing.T) {
	previous.requireHistory(t)
	t.Parallel()
	server, err := servers.StartPostgres("wal_level=logical", "fsync=off")
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	upgradeSQL(t, "postgres", server.URL, "$1", func(address *url.URL) (*sql.DB, error) { return sql.Open("pgx", address.String()) })
}

func TestMySQLUpgrade(t *testing.T) {
	previous.requireHistory(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mariadb"} { // their positions have different formats
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			server, err := servers.StartMySQL(kind, "--binlog-row-metadata=FULL")
			servers.Require(t, err)
			t.Cleanup(server.Stop)
			upgradeSQL(t, kind, server.URL, "?", func(address *url.URL) (*sql.DB, error) {
				return sql.Open("mysql", "root@tcp("+address.Host+")"+address.Path)
			})
		})
	}
}

// sqlResources takes the connector's name, the database's URL and the SQL placeholder. The statement is not
// idempotent, and the sink creates the table mirror itself.
const sqlResources = `
{kind: topic, name: orders}
---
{kind: source, name: items, topic: items, %[1]s: {url: "%[2]s", tables: [items]}}
---
kind: subscription
name: counter
topic: orders
to: {%[1]s: {url: "%[2]s", statements: {Placed: {sql: "insert into deliveries values (%[3]s)", args: [id]}}}}
---
kind: subscription
name: mirror
topic: orders
to: {%[1]s: {url: "%[2]s", table: mirror, upsert: {id: key}, columns: {total: data.total}, version: revision}}
`

// mirrorResource takes the connector's name and the URL of the target database.
const mirrorResource = `{kind: subscription, name: copy, topic: items, to: {%s: {url: "%s", mirror: true}}}`

// database is a database on an external server.
type database struct {
	*sql.DB
	url  *url.URL // the scheme is the connector's name
	kind string   // postgres, mysql or mariadb
}

func upgradeSQL(t *testing.T, kind, server, placeholder string, open func(*url.URL) (*sql.DB, error)) {
	connect := func(address url.URL) database {
		db, err := open(&address)
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		return database{db, &address, kind}
	}
	address, err := url.Parse(server)
	must(t, err)
	admin := connect(*address)
	create := func(name string) database {
		execSQL(t, admin.DB, "create database "+name)
		address.Path = "/" + name
		return connect(*address)
	}
	upgradeDatabase(t, previous, create("upgraded_shop"), create("upgraded_copy"), placeholder)
}

func execSQL(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		_, err := db.ExecContext(t.Context(), statement)
		must(t, err)
	}
}

// startSource applies resources that include a source, and returns when its initial snapshot is complete. A row that
// is inserted earlier can have two events.
func startSource(t *testing.T, addr, name, resources string) {
	t.Helper()
	gesta(t, addr, resources, "apply", "-")
	testkit.Eventually(t, "the initial snapshot of source "+name+" is complete", func() bool {
		return strings.Contains(gesta(t, addr, "", "sources", "describe", name), "streaming")
	})
}

func upgradeDatabase(t *testing.T, r release, shop, target database, placeholder string) {
	db := shop.DB
	execSQL(t, db, "create table items (id int primary key, n int)", "create table deliveries (id varchar(10))",
		"insert into items values (1, 0), (2, 0)")
	data := t.TempDir()

	old := serve(t, r.binary(t), data)
	startSource(t, old.grpc, "items", fmt.Sprintf(sqlResources, shop.url.Scheme, shop.url, placeholder))
	awaitEvents(t, old.grpc, "items", 2)
	execSQL(t, db, "insert into items values (3, 0)")
	awaitEvents(t, old.grpc, "items", 3)
	gesta(t, old.grpc, fmt.Sprintf(mirrorResource, target.url.Scheme, target.url), "apply", "-")
	awaitDelivery(t, old.grpc, "copy")
	placeOrders(t, old.grpc, "1", "2")
	awaitDelivery(t, old.grpc, "counter")
	awaitDelivery(t, old.grpc, "mirror")
	placeOrders(t, old.grpc, "3") // may or may not be delivered before the kill
	old.kill(t)
	recordCheckpoint(t, r, data, "items", shop.kind)
	execSQL(t, db, "update items set n = 1 where id = 1")

	upgraded := serve(t, current(t), data)
	execSQL(t, db, "delete from items where id = 2")
	placeOrders(t, upgraded.grpc, "4")
	got := awaitEvents(t, upgraded.grpc, "items", 5)
	slices.Sort(got[:2]) // the order of a snapshot is not specified
	expectEvents(t, got, "1 RowRead", "2 RowRead", "3 RowInserted", "1 RowUpdated", "2 RowDeleted")
	gesta(t, upgraded.grpc, "", "subscriptions", "wait", "counter")
	gesta(t, upgraded.grpc, "", "subscriptions", "wait", "mirror")
	expectRows(t, db, "select id from deliveries order by id", "1", "2", "3", "4")
	expectRows(t, db, "select concat(id, ' ', total) from mirror order by id", "o-1 1", "o-2 2", "o-3 3", "o-4 4")
	gesta(t, upgraded.grpc, "", "subscriptions", "wait", "copy")
	expectRows(t, target.DB, "select concat(id, ' ', n) from items order by id", "1 1", "3 0")
	upgraded.stop(t)
}

// kafkaResources sends orders to Kafka and ingests them again, so that a duplicate of either connector is visible.
// They take the broker's address and a suffix for the names in Kafka.
const (
	kafkaResources = `
{kind: topic, name: orders}
---
{kind: subscription, name: out, topic: orders, to: {kafka: {brokers: ["%[1]s"], topic: out-%[2]s, partitions: 1}}}
---
kind: topic
name: backed
kafka: {brokers: ["%[1]s"], topic: backed-%[2]s, partitions: 1, partitioner: java, transactional_id: writer-%[2]s}
`
	kafkaSource = `{kind: source, name: back, topic: back, kafka: {brokers: ["%s"], topic: out-%s}}`
)

func TestKafkaUpgrade(t *testing.T) {
	previous.requireHistory(t)
	t.Parallel()
	broker, err := servers.StartKafka()
	servers.Require(t, err)
	t.Cleanup(broker.Stop)
	t.Run("connectors", func(t *testing.T) { upgradeKafka(t, previous, broker.Addr) })
	t.Run("bkes", func(t *testing.T) { upgradeBKES(t, previous, broker.Addr) })
}

func upgradeKafka(t *testing.T, r release, broker string) {
	data := t.TempDir()
	old := serve(t, r.binary(t), data)
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	until(t, ctx, "the new broker offers transactions, so that the resources are accepted", func() bool {
		env := []string{"GESTA_ADDR=" + old.grpc}
		return execute(t, inProcess, env, fmt.Sprintf(kafkaResources, broker, r.name), "apply", "-").exit == 0
	})
	placeOrders(t, old.grpc, "1", "2")
	awaitDelivery(t, old.grpc, "out")
	gesta(t, old.grpc, fmt.Sprintf(kafkaSource, broker, r.name), "apply", "-")
	awaitEvents(t, old.grpc, "back", 2)
	gesta(t, old.grpc, "", "append", "backed/a", "First", "{}", "--id", "1", "--expect", "none")
	placeOrders(t, old.grpc, "3") // may or may not be delivered before the kill
	old.kill(t)
	recordCheckpoint(t, r, data, "back", "kafka")

	upgraded := serve(t, current(t), data)
	placeOrders(t, upgraded.grpc, "4")
	expectEvents(t, awaitEvents(t, upgraded.grpc, "back", 4), "o-1 Placed", "o-2 Placed", "o-3 Placed", "o-4 Placed")
	gesta(t, upgraded.grpc, "", "append", "backed/a", "Second", "{}", "--id", "2", "--expect", "1")
	expectEvents(t, awaitEvents(t, upgraded.grpc, "backed", 2), "a First", "a Second")
	upgraded.stop(t)
}

func placeOrders(t *testing.T, addr string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		gesta(t, addr, "", "append", "orders/o-"+id, "Placed", `{"total":`+id+`}`, "--id", id)
	}
}

// awaitEvents waits until the topic has at least n events, and returns the key and type of all that it has.
func awaitEvents(t *testing.T, addr, topic string, n int) (events []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	c := dial(t, addr)
	until(t, ctx, fmt.Sprintf("topic %s has %d events", topic, n), func() bool {
		events = nil
		for e, err := range c.Read(ctx, client.TopicScope(topic), client.ReadOptions{}).All() {
			if err != nil {
				return false
			}
			events = append(events, e.Key+" "+e.Type)
		}
		return len(events) >= n
	})
	return events
}

func expectEvents(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got events %s, want %s", strings.Join(got, ", "), strings.Join(want, ", "))
	}
}
