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

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// The state of an external server cannot be stored in testdata. In these tests the release's binary writes source
// positions and sink checkpoints and is killed, and then the current code must continue from them exactly once.

func TestPostgresUpgrade(t *testing.T) {
	testkit.Slow(t, "starts an external server")
	t.Parallel()
	forEachReleaseWithResources(t, func(t *testing.T, r release) {
		server, err := servers.StartPostgres("wal_level=logical", "fsync=off")
		servers.Require(t, err)
		t.Cleanup(server.Stop)
		db, err := sql.Open("pgx", server.URL)
		must(t, err)
		upgradeSQL(t, r, db, "postgres", server.URL, "$1")
	})
}

func TestMySQLUpgrade(t *testing.T) {
	testkit.Slow(t, "starts an external server")
	t.Parallel()
	forEachReleaseWithResources(t, func(t *testing.T, r release) {
		for _, kind := range []string{"mysql", "mariadb"} { // their positions have different formats
			t.Run(kind, func(t *testing.T) {
				server, err := servers.StartMySQL(kind, "--binlog-row-metadata=FULL")
				servers.Require(t, err)
				t.Cleanup(server.Stop)
				address, err := url.Parse(server.URL)
				must(t, err)
				config := mysql.NewConfig()
				config.User, config.Net, config.Addr, config.DBName = "root", "tcp", address.Host, "shop"
				connector, err := mysql.NewConnector(config)
				must(t, err)
				upgradeSQL(t, r, sql.OpenDB(connector), "mysql", server.URL, "?")
			})
		}
	})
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

func upgradeSQL(t *testing.T, r release, db *sql.DB, connector, address, placeholder string) {
	t.Cleanup(func() { _ = db.Close() })
	exec := func(statement string) {
		t.Helper()
		_, err := db.ExecContext(t.Context(), statement)
		must(t, err)
	}
	exec("create table items (id int primary key, n int)")
	exec("create table deliveries (id varchar(10))")
	exec("insert into items values (1, 0), (2, 0)")
	data := t.TempDir()

	old := serve(t, r.binary(t), data)
	gesta(t, old.grpc, fmt.Sprintf(sqlResources, connector, address, placeholder), "apply", "-")
	awaitEvents(t, old.grpc, "items", 2)
	exec("insert into items values (3, 0)")
	awaitEvents(t, old.grpc, "items", 3)
	placeOrders(t, old.grpc, "1", "2")
	awaitDelivery(t, old.grpc, "counter")
	awaitDelivery(t, old.grpc, "mirror")
	placeOrders(t, old.grpc, "3") // may or may not be delivered before the kill
	old.kill(t)
	exec("update items set n = 1 where id = 1")

	upgraded := serve(t, current(t), data)
	exec("delete from items where id = 2")
	placeOrders(t, upgraded.grpc, "4")
	got := awaitEvents(t, upgraded.grpc, "items", 5)
	slices.Sort(got[:2]) // the order of a snapshot is not specified
	expectEvents(t, got, "1 RowRead", "2 RowRead", "3 RowInserted", "1 RowUpdated", "2 RowDeleted")
	gesta(t, upgraded.grpc, "", "subscriptions", "wait", "counter")
	gesta(t, upgraded.grpc, "", "subscriptions", "wait", "mirror")
	expectRows(t, db, "select id from deliveries order by id", "1", "2", "3", "4")
	expectRows(t, db, "select concat(id, ' ', total) from mirror order by id", "o-1 1", "o-2 2", "o-3 3", "o-4 4")
	upgraded.stop(t)
}

// kafkaResources sends orders to Kafka and ingests them again, so that a duplicate of either connector is visible.
const (
	kafkaResources = `
{kind: topic, name: orders}
---
{kind: subscription, name: out, topic: orders, to: {kafka: {brokers: ["%[1]s"], topic: out, partitions: 1}}}
---
kind: topic
name: backed
kafka: {brokers: ["%[1]s"], topic: backed, partitions: 1, partitioner: java, transactional_id: backed-writer}
`
	kafkaSource = `{kind: source, name: back, topic: back, kafka: {brokers: ["%s"], topic: out}}`
)

func TestKafkaUpgrade(t *testing.T) {
	testkit.Slow(t, "starts an external server")
	t.Parallel()
	forEachReleaseWithResources(t, func(t *testing.T, r release) {
		broker, err := servers.StartKafka()
		servers.Require(t, err)
		t.Cleanup(broker.Stop)
		t.Run("connectors", func(t *testing.T) { upgradeKafka(t, r, broker.Addr) })
		t.Run("bkes", func(t *testing.T) { upgradeBKES(t, r, broker.Addr) })
	})
}

func upgradeKafka(t *testing.T, r release, broker string) {
	data := t.TempDir()
	old := serve(t, r.binary(t), data)
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	until(t, ctx, "the new broker offers transactions, so that the resources are accepted", func() bool {
		env := []string{"GESTA_ADDR=" + old.grpc}
		return execute(t, inProcess, env, fmt.Sprintf(kafkaResources, broker), "apply", "-").exit == 0
	})
	placeOrders(t, old.grpc, "1", "2")
	awaitDelivery(t, old.grpc, "out")
	gesta(t, old.grpc, fmt.Sprintf(kafkaSource, broker), "apply", "-")
	awaitEvents(t, old.grpc, "back", 2)
	gesta(t, old.grpc, "", "append", "backed/a", "First", "{}", "--id", "1", "--expect", "none")
	placeOrders(t, old.grpc, "3") // may or may not be delivered before the kill
	old.kill(t)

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
