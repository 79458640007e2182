package databases

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// onMySQL runs f for MySQL and for MariaDB, each with one node and a server that has the databases shop and reports.
func onMySQL(t *testing.T, f func(w *testbed, db *sql.DB, server *servers.MySQL, kind string)) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			server, err := servers.StartMySQL(kind, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2")
			servers.Require(t, err)
			t.Cleanup(server.Stop)
			config := driver.NewConfig()
			config.User, config.Net, config.MultiStatements, config.Logger = "root", "tcp", true, &driver.NopLogger{}
			config.Addr, _, _ = strings.Cut(strings.TrimPrefix(server.URL, "mysql://root@"), "/")
			config.Params = map[string]string{"sql_mode": "''"} // accept invalid dates
			connector, err := driver.NewConnector(config)
			must(t, err)
			db := sql.OpenDB(connector)
			t.Cleanup(func() { _ = db.Close() })
			execute(t, db, "create database reports")
			w := &testbed{t: t}
			w.start(1)
			f(w, db, server, kind)
		})
	}
}

func execute(t *testing.T, db *sql.DB, statements string) {
	t.Helper()
	if _, err := db.Exec(statements); err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
}

// content returns the result of a query as text.
func content(db *sql.DB, query string) (string, error) {
	found, err := db.Query(query)
	if err != nil {
		return "", err
	}
	defer found.Close()
	names, err := found.Columns()
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for found.Next() {
		row, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range row {
			into[i] = &row[i]
		}
		if err := found.Scan(into...); err != nil {
			return "", err
		}
		for i, v := range row {
			if v.Valid {
				fmt.Fprintf(&b, "%s=%q ", names[i], v.String)
			}
		}
		b.WriteByte('\n')
	}
	return b.String(), found.Err()
}

// awaitEqual waits until two queries return the same non-empty result. The query got may fail until the sink has created
// its table and columns.
func awaitEqual(t *testing.T, db *sql.DB, want, got string) {
	t.Helper()
	for deadline := time.Now().Add(settleTimeout); ; pause(t.Context(), 200*time.Millisecond) {
		source, err := content(db, want)
		must(t, err)
		target, err := content(db, got)
		if err == nil && source == target && source != "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("source:\n%s\ntarget (error %v):\n%s", source, err, target)
		}
	}
}

// TestTutorialWithMySQL checks that the CDC tutorial's files work with MySQL when only the addresses and the
// table pattern are changed.
func TestTutorialWithMySQL(t *testing.T) {
	testkit.Chaos(t)
	page, err := os.ReadFile("../../../docs/getting-started/cdc-replication.md")
	must(t, err)
	files := map[string]string{}
	for _, block := range regexp.MustCompile("(?s)<!-- file: (\\S+) -->\n```\\w+\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		files[block[1]] = block[2]
	}
	onMySQL(t, func(w *testbed, db *sql.DB, server *servers.MySQL, kind string) {
		url := strings.TrimSuffix(server.URL, "/shop")
		execute(t, db, "use shop; "+files["shop.sql"])
		w.apply(strings.NewReplacer("postgres://postgres@localhost:5432", url, "postgres:", "mysql:", "public.*", "shop.*").Replace(files["shop.yaml"]))
		const shop, report = "select * from shop.orders order by id", "select * from reports.orders order by id"
		awaitEqual(t, db, shop, report)
		execute(t, db, "use shop; "+files["busy.sql"])
		awaitEqual(t, db, shop, report)
		execute(t, db, "use shop; "+files["migrate.sql"])
		awaitEqual(t, db, shop, report)
	})
}

// TestMySQLReplicationSurvivesKills kills the node and the database while an application writes.
func TestMySQLReplicationSurvivesKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	onMySQL(t, func(w *testbed, db *sql.DB, server *servers.MySQL, kind string) {
		execute(t, db, "create table shop.orders (id int primary key, n int not null, note varchar(99))")
		w.apply(fmt.Sprintf(`{kind: source, name: shop, topic: "{table}", mysql: {url: "%[1]s", tables: [orders]}}
---
{kind: subscription, name: orders, topic: orders, from: start, to: {mysql: {url: "%[2]s/reports", table: orders,
  upsert: {id: data.key.id}, columns: data.after, delete: type == "RowDeleted"}}}`, server.URL, strings.TrimSuffix(server.URL, "/shop")))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		committed := make(chan int)
		go func() { committed <- change(ctx, db) }()
		for round := range 4 {
			pause(ctx, time.Duration(500+testkit.Random.IntN(1000))*time.Millisecond)
			node := w.nodes.Nodes()[0]
			if round > 0 {
				must(t, w.nodes.Kill(node))
			}
			if round != 1 {
				server.Kill()
				must(t, server.Start())
			}
			if round > 0 {
				must(t, w.nodes.Start(node))
			}
		}
		cancel()
		t.Logf("the application committed %d transactions", <-committed)
		execute(t, db, "replace shop.orders values (0, 1, 'the last')")
		awaitEqual(t, db, "select id, n, note from shop.orders order by id", "select id, n, note from reports.orders order by id")
	})
}

// change runs transactions until ctx is canceled and returns the number committed. Some roll back, and some change
// primary keys.
func change(ctx context.Context, db *sql.DB) (committed int) {
	for i := 1; ctx.Err() == nil; i++ {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			pause(ctx, 50*time.Millisecond)
			continue
		}
		for _, statement := range []string{
			"insert into shop.orders values (?, 1, 'a') on duplicate key update n = n + 1, note = if(n % 3, null, 'b')",
			"delete from shop.orders where id = ? + 7", "update ignore shop.orders set id = id + 50 where id = ? + 3",
		} {
			if err == nil {
				_, err = tx.ExecContext(ctx, statement, 1+testkit.Random.IntN(40))
			}
		}
		if err == nil && i%5 > 0 && tx.Commit() == nil {
			committed++
		}
		_ = tx.Rollback() // a no-op after a commit
	}
	return committed
}

// everyType lists a column type and a value for each type that both MySQL and MariaDB support.
var everyType = [][2]string{
	{"tinyint", "-7"}, {"int unsigned", "4294967295"}, {"bigint unsigned", "18446744073709551615"}, {"boolean", "true"}, {"int(5) zerofill", "42"},
	{"decimal(40,10)", "123456789012345678901234567890.0000000010"}, {"float", "16777216"}, {"double", "1e-7"}, {"bit(1)", "1"}, {"bit(64)", "18446744073709551615"},
	{"year", "2026"}, {"year", "0"}, {"char(9)", `'say "hi"'`}, {"varchar(9) character set latin1", "'é'''"}, {"text", `'a\\b\0\n☃'`}, {"binary(4)", "x'01020000'"},
	{"blob", "x'00ff5c27'"}, {"enum('small','large')", "'large'"}, {"set('a','b','c')", "'a,c'"}, {"date", "'0000-00-00'"}, {"date", "'2024-00-15'"},
	{"datetime", "'2026-01-31 12:00:00'"}, {"datetime(3)", "'2026-01-31 12:00:00.5'"}, {"datetime(3)", "'0000-00-00 00:00:00'"},
	{"timestamp null", "'2026-01-31 12:00:00'"}, {"timestamp(6) null", "'2026-01-31 12:00:00.000001'"}, {"time", "'-838:59:59'"}, {"time(2)", "'12:00:00'"},
	{"point", "point(1, 2)"}, {"json", `'{"b": 1.5, "a": [1, null, "x\\"y"]}'`}, {"json", `'"text"'`}, {"json", "'[]'"},
}

// TestAllMySQLTypes replicates values of every type into a table with the same definition.
func TestAllMySQLTypes(t *testing.T) {
	testkit.Chaos(t)
	onMySQL(t, func(w *testbed, db *sql.DB, server *servers.MySQL, kind string) {
		url := strings.TrimSuffix(server.URL, "/shop")
		types := everyType
		if kind == "mariadb" {
			types = append(types[:len(types):len(types)], [2]string{"uuid", "'5b30857f-0bfa-48b5-ac0b-5c64e28078d1'"}, [2]string{"inet6", "'2001:db8::1'"})
		}
		columns, values := "id varbinary(9) primary key", "x'00ff'"
		for i, c := range types {
			columns, values = columns+fmt.Sprintf(", c%d %s", i, c[0]), values+", "+c[1]
		}
		execute(t, db, "use shop; create table kinds ("+columns+"); insert into kinds values ("+values+"); create table reports.kinds like kinds")
		w.apply(fmt.Sprintf(`{kind: source, name: shop, topic: "{table}", mysql: {url: "%[1]s/shop", tables: [kinds]}}
---
{kind: subscription, name: kinds, topic: kinds, from: start, to: {mysql: {url: "%[1]s/reports", table: kinds, upsert: {id: data.key.id}, columns: data.after, delete: type == "RowDeleted"}}}`, url))
		awaitEqual(t, db, "select * from shop.kinds order by id", "select * from reports.kinds order by id")
		execute(t, db, "use shop; update kinds set id = 'b'; insert into kinds (id) values ('c'); insert into kinds values ("+values+")")
		awaitEqual(t, db, "select * from shop.kinds order by id", "select * from reports.kinds order by id")
	})
}
