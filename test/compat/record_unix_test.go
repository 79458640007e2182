//go:build unix

package compat

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/servers"
)

// TestRecord records a release from its own source and binary. Each part is a subtest, which -run can select.
func TestRecord(t *testing.T) {
	if *record == "" {
		t.Skip("requires -record TAG")
	}
	r := previous
	if r.name != *record {
		t.Fatalf("%s is not the newest release; add it to releases in release_test.go", *record)
	}
	must(t, os.MkdirAll(r.path(""), 0o755))
	session := func(file string, script []exchange, open sessionOpener) func(*testing.T) {
		return func(t *testing.T) {
			saveJSON(t, r.path(file), recordSession(t, script, func() *session { return open(t, r.binary(t), r.binary(t)) }))
		}
	}
	for name, part := range map[string]func(*testing.T){
		"api":          func(t *testing.T) { recordAPI(t, r.source(t), r.path("api")) },
		"commands":     func(t *testing.T) { saveJSON(t, r.path("commands.json"), commands(t, r.binary(t))) },
		"settings":     func(t *testing.T) { saveJSON(t, r.path("settings.json"), settings(t, r.binary(t), givenSettings)) },
		"session":      session("session.json", sessionScript, newSession),
		"resources":    session("resources.json", resourceScript, newSession),
		"operations":   session("operations.json", operationScript, newOperationSession),
		"level8":       session("level8.json", level8Script, newOperationSession),
		"level9":       session("level9.json", level9Script, newSession),
		"level9data":   func(t *testing.T) { recordLevel9(t, r) },
		"level10":      session("level10.json", level10Script, newStartedSession),
		"level10data":  func(t *testing.T) { recordLevel10(t, r) },
		"summaries":    func(t *testing.T) { recordSummaries(t, r) },
		"chiefofstate": func(t *testing.T) { recordChiefOfState(t, r) },
		"goethe":       func(t *testing.T) { recordGoethe(t, r) },
		"views":        func(t *testing.T) { recordViews(t, r) },
		"pending":      func(t *testing.T) { recordPending(t, r) },
		"metrics":      func(t *testing.T) { saveJSON(t, r.path("metrics.json"), describedMetrics(t, r.source(t))) },
		"folders":      func(t *testing.T) { recordDataDirs(t, r.binary(t), r.path("folders")) },
		"stored":       func(t *testing.T) { recordStored(t, r) },
		"names": func(t *testing.T) {
			tree := loadSource(t, r.source(t))
			saveJSON(t, r.path("members.json"), jsonStructs(t, tree))
			saveJSON(t, r.path("literals.json"), frozenLiterals(tree))
		},
	} {
		t.Run(name, part)
	}
}

// recordPending has the release leave work pending in a data directory and back that directory up. It then records
// what the release returns when it continues from a copy of each.
func recordPending(t *testing.T, r release) {
	old, dir, repository := r.binary(t), t.TempDir(), t.TempDir()
	t.Run("fill", func(t *testing.T) {
		s := openSession(t, old, old, dir, pendingFlags...)
		s.mustPlay(storePendingTopics)
		s.serveTallies(planner)
		s.mustPlay(storeRotatedToken)
		storeMirror(t, s)
		s.mustPlay(storePendingActions)
		s.mustPlay(storeSharedSegments())
		s.p.stop(t)
		saveArchive(t, r.path("pending"), dir)

		writeSecret(t, dir)
		s = openSession(t, old, old, dir, append([]string{"--secrets", dir}, pendingFlags...)...)
		s.mustPlay(storeBackup(repository))
		s.p.stop(t)
		saveArchive(t, r.path("backup"), repository)
	})
	if t.Failed() {
		return
	}
	replay := func(name string, script []exchange, open func(*testing.T) *session) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			saveJSON(t, r.path(name+".json"), recordSession(t, script, func() *session { return open(t) }))
		})
	}
	replay("pending", continueScript, func(t *testing.T) *session { return openPending(t, r, old, old) })
	for _, at := range restoreTargets {
		replay("restored-"+at, restoredScript, func(t *testing.T) *session {
			return openRestored(t, r.path("backup.tar.gz"), old, old, at)
		})
	}
}

// storeMirror mirrors a PostgreSQL database to SQLite, pauses the mirror, and captures further changes of rows and
// tables. It then deletes the source, so that the mirror can continue without the database.
func storeMirror(t *testing.T, s *session) {
	server, err := servers.StartPostgres("wal_level=logical", "fsync=off")
	must(t, err)
	defer server.Stop()
	db, err := sql.Open("pgx", server.URL)
	must(t, err)
	defer db.Close()
	execSQL(t, db, "create table items (id int primary key, name text not null, price numeric(8,2), old int)",
		"create table notes (note text)", "alter table notes replica identity full",
		"insert into items values (1, 'pen', 1.25, 7), (2, 'ink', 20, 8)", "insert into notes values ('a'), ('a')")
	url := strings.Replace(server.URL, "127.0.0.1", "localhost", 1) // its address may begin with unreachableAddr
	s.mustPlay([]exchange{apply(fmt.Sprintf(`{kind: source, name: shop, topic: "shop.{table}", postgres: {url: %q, tables: ["public.*"]}}`, url), "")})
	awaitEvents(t, s.p.grpc, "shop.items", 2)
	awaitEvents(t, s.p.grpc, "shop.notes", 2)
	execSQL(t, db, "alter table items drop column old", "insert into items values (3, 'nib', 0.5)")
	awaitEvents(t, s.p.grpc, "shop.items", 3)
	s.mustPlay([]exchange{
		apply(`{kind: subscription, name: copy, topic: "shop.*", to: {sqlite: {file: shop.db, mirror: true}}}`, ""),
		command("subscriptions wait copy"), command("subscriptions pause copy"), jsonCommand("subscriptions describe copy").until(`"paused"`),
	})
	execSQL(t, db, "insert into notes values ('b')", "delete from items where id = 2", "alter table items rename name to title",
		"alter table items add column stock int", "update items set stock = 5 where id = 1",
		"alter table items add column shelf int default 9", "insert into items values (4, 'last', 3, 1)")
	s.mustPlay([]exchange{jsonCommand("read shop.items").until(`"last"`), command("delete source shop")})
}

// recordCheckpoint saves the checkpoint of a source on the first shard, if a release is being recorded. The connector's
// own tests decode it.
func recordCheckpoint(t *testing.T, r release, data, name, kind string) {
	if *record == "" {
		return
	}
	copied := t.TempDir()
	must(t, os.CopyFS(copied, os.DirFS(data)))
	n := startNode(t, copied)
	defer n.Stop()
	all, _, _ := n.Host().Meta().Resources("source")
	for _, s := range all {
		if s.Name == name {
			at, err := source.LoadCheckpoint(t.Context(), n.Host().Local(1), s.ID)
			must(t, errorsOf(err, os.MkdirAll(r.path("checkpoints"), 0o755)))
			must(t, os.WriteFile(r.path("checkpoints/"+kind+".json"), append(at, '\n'), 0o644))
		}
	}
}
