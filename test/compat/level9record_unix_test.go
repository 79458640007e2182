//go:build unix

package compat

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/servers"
)

// recordLevel9 has the release fill a data directory and back it up. It then records what the release reads from a copy
// of each, and checks that the release itself meets the expectations of useLevel9.
func recordLevel9(t *testing.T, r release) {
	old := r.binary(t)
	if !t.Run("fill", func(t *testing.T) { fillLevel9(t, r) }) {
		return
	}
	for name, open := range map[string]func(*testing.T) *session{
		"stored": func(t *testing.T) *session { return openLevel9(t, r, old, old) },
		"restored": func(t *testing.T) *session {
			return openRestored(t, r.path("level9-backup.tar.gz"), old, old, "latest")
		},
	} {
		t.Run(name, func(t *testing.T) {
			saveJSON(t, r.path("level9-"+name+".json"), recordSession(t, readLevel9, func() *session { return open(t) }))
			s := open(t)
			s.mustPlay(readLevel9)
			useLevel9(t, r, s)
		})
	}
}

// readLevel9 does not depend on the time that has passed since the recording.
var readLevel9 = []exchange{
	command("unique wait sums"),
	jsonCommand("get"),
	jsonCommand("read account --with-caller"),
	jsonCommand("read reviews --with-caller"),
	jsonCommand("read tally"),
	jsonCommand("read audit --with-caller"),
	jsonCommand("erasures --owner customer/cid").until(`"state": ?"erased"`),
	jsonCommand("erasures --owner customer/cid").ignoring("position"),
	sqlCommand("select * from balances_history order by _from"),
	sqlCommand("select * from sums_history order by _from"),
	sqlCommand("select * from items_history order by _from"),
}

const level9Capture = `
{kind: source, name: shop, topic: items, postgres: {url: %q, tables: [items]}}
---
{kind: view, name: items, topic: items, captured: true, history: true}
`

// fillLevel9 leaves the events of level9Past in a packed segment, and those of level9Present in the active one.
func fillLevel9(t *testing.T, r release) {
	dir, repository, secrets := t.TempDir(), t.TempDir(), t.TempDir()
	writeSecret(t, secrets)
	flags := slices.Concat([]string{"--secrets", secrets, "--compress-after", "1s"}, smallSegments)
	s := openSession(t, r.binary(t), r.binary(t), dir, flags...)
	s.serveTallies()

	db, url := startItemsDatabase(t)
	url = strings.Replace(url, "127.0.0.1", "localhost", 1) // its address may begin with unreachableAddr
	s.mustPlay([]exchange{apply(fmt.Sprintf(level9Capture, url), "")})
	awaitEvents(t, s.p.grpc, "items", 1)
	execSQL(t, db, "insert into items values (2, 'ink', 20.75)")
	awaitEvents(t, s.p.grpc, "items", 2)
	s.mustPlay(level9Past)
	saveJSON(t, r.path("level9-past.json"), "pos:"+s.position)

	s.mustPlay(slices.Concat(sealSegments()[:10], eraseCustomer("cid")))
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	until(t, ctx, "the first segment is packed", func() bool { return isFirstSegmentPacked(t, dir) })

	execSQL(t, db, "update items set price = 1.75 where id = 1", "delete from items where id = 2")
	awaitEvents(t, s.p.grpc, "items", 4)
	const backup = "{kind: backup, name: local, to: {directory: %q}, encryption: {key: {secret: key}}}"
	s.mustPlay(slices.Concat(level9Present, []exchange{
		sqlCommand("select count(*) from balances, sums, items"),
		command("delete source shop"),
		command("tokens revoke analyst"),
		apply(fmt.Sprintf(backup, repository), ""),
		command("backup create last"),
		command("delete backup local"),
	}))
	s.p.stop(t)
	saveArchive(t, r.path("level9"), dir)
	saveArchive(t, r.path("level9-backup"), repository)
}

// startItemsDatabase starts PostgreSQL with one row in the table items, and returns a connection and the URL.
func startItemsDatabase(t *testing.T) (*sql.DB, string) {
	server, err := servers.StartPostgres("wal_level=logical", "fsync=off")
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	db, err := sql.Open("pgx", server.URL)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	execSQL(t, db, "create table items (id int primary key, name text, price numeric(8,2))",
		"insert into items values (1, 'pen', 1.25)")
	return db, server.URL
}
