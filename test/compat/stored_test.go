package compat

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestStoredResources opens a data directory in which the release stored resources, tokens, checkpoints and segments
// that were rewritten by retention, compaction and erasure. The current code must return what the release returned
// after a restart, and continue each source and subscription exactly once.
func TestStoredResources(t *testing.T) {
	testkit.Slow(t, "waits for deliveries")
	t.Parallel()
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "stored.json")
		s := openStored(t, r, current(t), inProcess)
		compareSession(t, was, s)

		db := openSQLite(t, s.dir)
		expectRows(t, db, "select count(*) from deliveries", "5")
		expectRows(t, db, "select id || buyer from orders order by id", "o-1ann", "o-2bob", "o-4dan")
		s.stopAndCheck(t)
	})
}

// stopAndCheck waits for the current feature level, stops the server, and checks its data directory for corruption.
func (s *session) stopAndCheck(t *testing.T) {
	awaitUpgrade(t, dial(t, s.p.grpc))
	s.p.stop(t)
	if checked := execute(t, inProcess, nil, "", "check", s.dir+"/data"); checked.exit != 0 {
		t.Errorf("gesta check failed: %s%s", checked.stdout, checked.stderr)
	}
}

func openStored(t *testing.T, r release, server, program string) *session {
	dir := r.unpack(t, "stored.tar.gz")
	s := openSession(t, server, program, dir, smallSegments...)
	s.serveTallies()
	return s
}

func openSQLite(t *testing.T, dir string) *sql.DB {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "data/sqlite/shop.db")+"?_pragma=busy_timeout(60000)")
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// expectRows checks the result of a query that returns one column.
func expectRows(t *testing.T, db *sql.DB, query string, want ...string) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), query)
	must(t, err)
	defer rows.Close()
	var got []string
	for rows.Next() {
		var value string
		must(t, rows.Scan(&value))
		got = append(got, value)
	}
	must(t, rows.Err())
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", query, got, want)
	}
}

// recordStored has the release fill a data directory, and records what the release returns when it reopens a copy.
func recordStored(t *testing.T, r release) {
	old, dir := r.binary(t), t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "data"), 0o755))
	t.Run("fill", func(t *testing.T) {
		s := openSession(t, old, old, dir, smallSegments...)
		s.mustPlay(storeTopics)
		s.serveTallies()
		s.mustPlay(storeResources)
		db := openSQLite(t, dir)
		_, err := db.Exec("create table deliveries (id text)")
		must(t, errorsOf(err, db.Close()))
		s.mustPlay(storeCheckpoints)
		s.mustPlay(storeRewrittenSegments())
		s.mustPlay(storeAccess)
		s.p.stop(t)
	})
	if t.Failed() {
		return
	}
	saveArchive(t, r.path("stored"), dir)
	saveJSON(t, r.path("stored.json"), recordSession(t, reopenScript, func() *session { return openStored(t, r, old, old) }))
}

// storeTopics uses separate shards for retention, compaction and erasure.
var storeTopics = []exchange{
	command("shards add"), command("shards add"), command("shards add"),
	command("topics create limited --shard 2"), command("topics create prices --shard 3"),
	command("topics create people --shard 4"), command("topics create tally --shard 3"), command("topics create gone --shard 4"),
}

var storeResources = []exchange{
	apply(shop, ""), apply("kind: topic\nname: audit", ""), apply("kind: topic\nname: audit\nschemas: required", ""),
	command(`append orders/o-1 OrderPlaced {"customer":"ann","total":1.50} --id 1`),
	command(`append orders/o-2 OrderPlaced {"buyer":"bob","total":2} --id 2 --schema-version 1`),
	command(`append orders/o-1 OrderPaid {"cents":150} --id 3`), command(`append orders/o-1 Noted {} --id 4`),
	command("subscriptions wait table"), command("read buyers --follow --limit 2"),
}

// storeCheckpoints adds a subscription whose statement is not idempotent, so that a second delivery is visible, a
// paused one, and the acknowledgement of a consumer.
var storeCheckpoints = []exchange{
	apply(`
kind: subscription
name: counter
topic: orders
to:
  sqlite:
    file: shop.db
    statements:
      OrderPlaced: {sql: "insert into deliveries values ($1)", args: [id]}
      OrderPaid: {sql: "insert into deliveries values ($1)", args: [id]}
      Noted: {sql: "insert into deliveries values ($1)", args: [id]}
---
{kind: subscription, name: idle, topic: orders}
`, ""),
	command("subscriptions wait counter"), command("subscriptions pause idle"),
	post("POST /v1/subscriptions/mails/pull", `{"max":1,"wait_seconds":30}`),
	post("POST /v1/subscriptions/mails/settle", `{"verdicts":[{"attempt":"{attempt}"}]}`),
}

// storeRewrittenSegments fills several segments on each of three shards, and waits until retention, compaction by key,
// compaction by state and erasure have removed events from them.
func storeRewrittenSegments() []exchange {
	script := []exchange{
		command("append limited/a Seen --id first"), jsonCommand("read limited --cursor behind"), command("append gone/a Seen --id 1"),
		command("append people/bob Seen --id 1"), command("append people/cid Seen --id 1"), command("append people/cid Seen --id 2"),
	}
	padding := strings.Repeat("x", 900_000)
	for i := range 12 {
		script = append(script, post("POST /v1/entities/tally/ann/commands/Add", fmt.Sprintf(`{"N":%d}`, i)))
	}
	for i := range 12 {
		// Only the first three prices are superseded, so that one compaction removes all that can be removed.
		for _, stream := range []string{"limited/a", fmt.Sprint("prices/", max(i, 3)), "people/ann"} {
			script = append(script, post("POST /v1/streams/"+stream+"/events", padding,
				"Content-Type", "text/plain", "Ce-Type", "Filled", "Ce-Id", fmt.Sprint(i), "Ce-Source", "/test"))
		}
	}
	return append(script,
		apply(`
{kind: topic, name: limited, shards: [2], keep: {events: 1}}
---
{kind: topic, name: prices, shards: [3], keep: {newest: true, after: 0s}}
---
{kind: topic, name: tally, shards: [3], keep: {state: tallied/2, after: 0s}}
`, "--now"),
		command("streams delete people/bob --yes"), command("topics delete gone --with-events --yes"),
		command("erase people/cid --event 1 --yes --now"), command("erase people/ann --yes --now"),
		jsonCommand("erasures people/ann").until(`"erased"`),
		jsonCommand("read limited --limit 1").until(`"id":"(8|9|10|11)"`),
		jsonCommand("read prices --limit 1").until(`"id":"3"`),
		jsonCommand("read tally --limit 1").until(`"gestarevision":"?([2-9]|1\d)`),
	)
}

// storeAccess ends with access control enforced. The tokens are valid only for this data directory.
var storeAccess = []exchange{
	command("tokens create ops").saveAs("ops.token"), command("tokens create billing --expires 3650d").saveAs("billing.token"),
	command("tokens create revoked").saveAs("revoked.token"), command("tokens revoke revoked"),
	command("tokens create blocked").saveAs("blocked.token"), command("access block token:blocked"),
	apply(accessRules, ""), command("access enable --force --token-file {dir}/ops.token"),
}

// reopenScript does not depend on the time that has passed since the directory was recorded.
var reopenScript = append([]exchange{
	command("read orders"), command("read orders --token-file {dir}/revoked.token"),
	command("whoami --token-file {dir}/blocked.token"), jsonCommand("whoami --token-file {dir}/ops.token"),
	jsonCommand("access check token:billing append orders --token-file {dir}/ops.token"),
	jsonCommand("access check token:billing append audit --token-file {dir}/ops.token"),
	jsonCommand("tokens list --token-file {dir}/ops.token"), command("access disable --token-file {dir}/ops.token"),

	jsonCommand("get"), jsonCommand("history topic audit"), jsonCommand("topics list"),
	jsonCommand("read orders"), jsonCommand("read orders --schema latest"), command(`append orders/o-3 OrderPlaced {"customer":3}`),
	jsonCommand("schemas check noted"),

	jsonCommand("streams list limited"), command("read limited --cursor behind"), httpRequest("HEAD /v1/streams/limited/a/events"),
	jsonCommand("streams list prices"), jsonCommand("read prices --where id=='1'"),
	jsonCommand("read tally"), jsonCommand("state tally/ann"), command("state tally/ann --at 1"),
	jsonCommand("read people"), jsonCommand("erasures people/ann"), command("append gone/a Seen"),
}, withCheckpoints([]exchange{
	jsonCommand("append limited/a Seen --id next"), jsonCommand("append prices/3 Seen --id next"),
	jsonCommand("append people/ann Seen --id next"), jsonCommand(`send tally/ann Add {"N":100} --id next`),

	jsonCommand(`append orders/o-4 OrderPlaced {"customer":"dan","total":4} --id 5`),
	command("subscriptions wait table"), command("subscriptions wait counter"),
	jsonCommand("read buyers --follow --limit 3").ignoring("id"), jsonCommand("streams list buyers"),
	post("POST /v1/subscriptions/mails/pull", `{"max":1,"wait_seconds":30}`),
	jsonCommand("subscriptions describe idle").until(`"paused"`),
})...)
