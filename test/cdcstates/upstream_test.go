//go:build unix

package cdcstates

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql" // registers the "mysql" driver
	_ "github.com/jackc/pgx/v5/stdlib" // registers the "pgx" driver

	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

const postgres, mariadb, mysql = "postgres", "mariadb", "mysql"

// allRows is the query that both the database and the views answer. In all statements, $ stands for a table prefix.
const allRows = `select id, balance, 0, note from $accounts union all select id, amount, 1, '' from $entries`

// server is a database server.
type server interface {
	Shutdown()
	Start() error
	Stop()
}

func (f *fixture) startServer() {
	if f.engine == postgres {
		s, err := servers.StartPostgres("wal_level=logical")
		servers.Require(f.t, err)
		f.server, f.url = s, s.URL
	} else {
		s, err := servers.StartMySQL(f.engine)
		servers.Require(f.t, err)
		f.server, f.url = s, s.URL
	}
	f.t.Cleanup(f.server.Stop)
	f.db = f.open(f.url)
}

func (f *fixture) open(url string) *sql.DB {
	address := strings.NewReplacer("mysql://", "", "@", "@tcp(", "/", ")/").Replace(url)
	db, err := sql.Open(f.dialect("pgx", "mysql"), f.dialect(url, address))
	f.must(err)
	f.t.Cleanup(func() { _ = db.Close() })
	return db
}

func (f *fixture) dialect(ofPostgres, ofOthers string) string {
	if f.engine == postgres {
		return ofPostgres
	}
	return ofOthers
}

// period is a range of time. Its end is zero while it lasts.
type period struct{ from, until time.Time }

func (p period) overlaps(q period) bool {
	return (p.until.IsZero() || !q.from.After(p.until)) && (q.until.IsZero() || !p.from.After(q.until))
}

// state is the result of allRows after a transaction. Its period encloses the time in which the database had it.
type state struct {
	period
	rows string
}

// upstream is the pair of tables that one source captures.
type upstream struct {
	*fixture
	prefix, source string
	shard          uint32
	states         []state // by transaction number
	answers        answerLog
}

func (u *upstream) expand(text string) string { return strings.ReplaceAll(text, "$", u.prefix) }

func (u *upstream) tables() []string { return []string{u.prefix + "accounts", u.prefix + "entries"} }

// exec runs statements that change no captured row.
func (u *upstream) exec(statements ...string) {
	u.t.Helper()
	for _, statement := range statements {
		_, err := u.db.Exec(u.expand(statement))
		u.must(err)
	}
}

func (u *upstream) createTables() {
	u.exec("create table $accounts (id int primary key, balance int, note "+u.dialect("text", "mediumtext")+")",
		`create table $entries (id int primary key, amount int, account int,
			foreign key (account) references $accounts (id) on delete cascade)`)
	if u.engine == postgres {
		u.exec("alter table $accounts alter note set storage external")
	}
	u.commit("insert into $accounts values (0, 0, ''), (1, 0, ''), (2, 0, ''), (3, 0, '')",
		"insert into $entries (id) values (0)")
}

// commit runs a transaction, and saves its state. It writes its number to both tables, so that no two states mix unnoticed.
func (u *upstream) commit(statements ...string) {
	u.t.Helper()
	number := len(u.states)
	tx, err := u.db.Begin()
	u.must(err)
	for _, statement := range append(statements,
		fmt.Sprintf("update $accounts set balance = %d where id = 0", number),
		fmt.Sprintf("update $entries set amount = %d where id = 0", number),
	) {
		_, err := tx.Exec(u.expand(statement))
		u.must(err)
	}
	from := time.Now()
	u.must(tx.Commit())
	if number > 0 {
		u.states[number-1].until = time.Now()
	}
	u.states = append(u.states, state{period{from: from}, u.readRows()})
}

// commitRandom commits an ordinary transaction.
func (u *upstream) commitRandom() {
	id, amount := 1+u.random.IntN(3), u.random.IntN(1000)
	statements := []string{
		fmt.Sprintf("update $accounts set balance = balance + %d where id = %d", amount, id),
		fmt.Sprintf("delete from $entries where id = %d", id),
		fmt.Sprintf("insert into $entries (id, amount) values (%d, %d)", id, amount),
	}
	u.commit(statements[:1+u.random.IntN(len(statements))]...)
}

func (u *upstream) readRows() string {
	rows, err := u.db.Query(u.expand(allRows))
	u.must(err)
	defer rows.Close()
	var all [][]any
	for rows.Next() {
		var id, value, table, note string
		u.must(rows.Scan(&id, &value, &table, &note))
		all = append(all, []any{id, value, table, note})
	}
	u.must(rows.Err())
	return formatRows(all)
}

// formatRows returns the canonical form of a result. Notes differ in their first characters.
func formatRows(rows [][]any) string {
	var lines []string
	for _, row := range rows {
		lines = append(lines, fmt.Sprintf("%.32s", fmt.Sprint(row)))
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

// discardChanges makes the server lose the changes that the paused source has not captured.
func (u *upstream) discardChanges() {
	if u.engine == postgres {
		const drop = "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = $1"
		testkit.Eventually(u.t, "the slot is dropped", func() bool { return u.countRows(drop, u.sourceID()) == 1 })
		return
	}
	u.exec("create table $lost (id int)", "drop table $lost", "flush binary logs")
	// The sources share the binlog. Drain the others so that the purge cannot cause a gap for them.
	for _, other := range u.upstreams {
		if other != u {
			other.drain()
		}
	}
	testkit.Eventually(u.t, "the binlog is purged", func() bool {
		u.exec("purge binary logs before now() + interval 1 day")
		return u.countRows("show binary logs") == 1
	})
}

// countRows returns 0 if the query fails.
func (f *fixture) countRows(query string, args ...any) (count int) {
	rows, err := f.db.Query(query, args...)
	if err != nil {
		return 0
	}
	defer rows.Close()
	for rows.Next() {
		count++
	}
	return count
}
