//go:build unix

package node

import (
	"database/sql"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql" // the driver that is called mysql
	_ "github.com/jackc/pgx/v5/stdlib" // the driver that is called pgx

	"github.com/gesta-db/gesta/test/servers"
)

// killable is a database's server that can be killed and started again.
type killable struct {
	process
	kind, url string
}

type process interface {
	Kill()
	Start() error
	Stop()
}

// startDatabase starts a server of a kind: postgres, mysql or mariadb. What it has committed survives its end, and not that of the machine.
func startDatabase(t *testing.T, kind string) *killable {
	t.Helper()
	d := &killable{kind: kind}
	if kind == "postgres" {
		server, err := servers.StartPostgres("fsync=off")
		servers.Need(t, err)
		d.process, d.url = server, server.URL
	} else {
		server, err := servers.StartMySQL(kind, "--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0")
		servers.Need(t, err)
		d.process, d.url = server, server.URL
	}
	t.Cleanup(d.Stop)
	return d
}

// receiver is the one that fills its tables.
func (d *killable) receiver() string {
	if d.kind == "mariadb" {
		return "mysql"
	}
	return d.kind
}

func (d *killable) open(t *testing.T) *sql.DB {
	t.Helper()
	driver, address := "pgx", d.url
	if d.receiver() == "mysql" {
		at := strings.NewReplacer("mysql://", "", "@", "@tcp(", "/shop", ")/shop")
		driver, address = "mysql", at.Replace(d.url)
	}
	db, err := sql.Open(driver, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}
