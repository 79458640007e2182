//go:build unix

package integration

import (
	"database/sql"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql" // registers the "mysql" driver
	_ "github.com/jackc/pgx/v5/stdlib" // registers the "pgx" driver

	"github.com/gesta-db/gesta/test/servers"
)

// killableDatabase is a database server that can be killed and restarted.
type killableDatabase struct {
	process
	kind, url string
}

type process interface {
	Kill()
	Start() error
	Stop()
}

// startDatabase starts a postgres, mysql or mariadb server. Its commits survive a process crash, but not a machine
// crash.
func startDatabase(t *testing.T, kind string) *killableDatabase {
	t.Helper()
	d := &killableDatabase{kind: kind}
	if kind == "postgres" {
		server, err := servers.StartPostgres("wal_level=logical")
		servers.Require(t, err)
		d.process, d.url = server, server.URL
	} else {
		server, err := servers.StartMySQL(kind, "--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0")
		servers.Require(t, err)
		d.process, d.url = server, server.URL
	}
	t.Cleanup(d.Stop)
	return d
}

// sinkName returns the name of the sink connector for this database.
func (d *killableDatabase) sinkName() string {
	if d.kind == "mariadb" {
		return "mysql"
	}
	return d.kind
}

func (d *killableDatabase) open(t *testing.T) *sql.DB {
	t.Helper()
	driver, address := "pgx", d.url
	if d.sinkName() == "mysql" {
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
