package process

import (
	"database/sql"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const mysqlSource = `
kind: source
name: shop
topic: shop
mysql: {url: "URL", tables: [orders]}
`

// TestMySQLSourceSurvivesKills kills the real binary, and sometimes the database, at random times during updates. The
// log must end up with every change exactly once and in order, and fold to the table.
func TestMySQLSourceSurvivesKills(t *testing.T) {
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	bin := testbin.Gesta(t)
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			database, err := servers.StartMySQL(kind)
			servers.Require(t, err)
			defer database.Stop()
			db := sessionOf(t, database.URL)
			changeMySQL(t, db, "create table orders (id int primary key, changes int)")
			changeMySQL(t, db, "insert into orders with recursive n(i) as (select 0 union all select i + 1 from n where i < 99) select i, 1 from n")
			data := filepath.Join(t.TempDir(), "data")
			for round := range sourceRounds {
				s := serve(t, bin, data)
				if round == 0 {
					apply(t, bin, s.addr, strings.Replace(mysqlSource, "URL", database.ReplicationURL, 1))
				}
				for until := time.Now().Add(time.Duration(50+testkit.Random.IntN(500)) * time.Millisecond); time.Now().Before(until); {
					i := testkit.Random.IntN(90)
					changeMySQL(t, db, "update orders set changes = changes + 1 where id in (?, ?)", i, i+10)
				}
				if round == 2 { // like an online schema change tool
					changeMySQL(t, db, "create table _orders_gho like orders")
					changeMySQL(t, db, "alter table _orders_gho add column note text")
					changeMySQL(t, db, "insert into _orders_gho select *, null from orders")
					changeMySQL(t, db, "rename table orders to _orders_del, _orders_gho to orders")
				}
				if round%2 == 1 {
					database.Kill()
					if err := database.Start(); err != nil {
						t.Fatal(err)
					}
				}
				s.end(t, os.Kill)
			}
			changeMySQL(t, db, "insert into orders(id, changes) values (100, 1)") // marks the end of the changes
			got := foldRows(t, serve(t, bin, data).addr)
			rows, err := db.QueryContext(t.Context(), "select id, changes from orders")
			if err != nil {
				t.Fatal(err)
			}
			all, sum := 0, 0
			for rows.Next() {
				var id string
				var changes int
				if err := rows.Scan(&id, &changes); err != nil {
					t.Fatal(err)
				}
				if all, sum = all+1, sum+changes; got[id] != changes {
					t.Errorf("order %s has changed %d times, and %d times in the log", id, changes, got[id])
				}
			}
			if err := rows.Err(); err != nil || len(got) != all || sum < all+sourceRounds {
				t.Errorf("the log has %d rows, the table %d, which have changed %d times; %v", len(got), all, sum, err)
			}
		})
	}
}

func sessionOf(t *testing.T, url string) *sql.DB {
	t.Helper()
	a, err := mysql.Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	c, err := driver.NewConnector(a.Config())
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(c)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func changeMySQL(t *testing.T, db *sql.DB, statement string, args ...any) {
	t.Helper()
	if _, err := db.ExecContext(t.Context(), statement, args...); err != nil {
		t.Fatal(err)
	}
}
