package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestPendingWork opens a data directory in which the release left timers, actions, commands of a subscription and the
// changes for a mirror pending. The current code must complete each of them exactly once.
func TestPendingWork(t *testing.T) {
	testkit.Slow(t, "waits for deliveries")
	t.Parallel()
	forEachReleaseThat(t, release.hasActions, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "pending.json")
		s := openPending(t, r, current(t), inProcess)
		db := openSQLite(t, s.dir)
		expectRows(t, db, "select name from items order by id", "pen", "ink", "nib")
		compareSession(t, was, s)
		expectRows(t, db, "select concat_ws(' ', id, title, price, stock, old) from items order by id", "1 pen 1.25 5 7", "3 nib 0.5", "4 last 3 1")
		expectRows(t, db, "select note from notes order by note", "a", "a", "b")
		if r.hasViews() {
			expectRows(t, db, "select shelf from items", "9", "9", "9")
		}
		s.stopAndCheck(t)
	})
}

// TestBackupRepository verifies the release's encrypted backup of that directory, and restores it to the latest state
// and to a point before an erasure. The restored node must return what it did when the release restored it.
func TestBackupRepository(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	t.Parallel()
	forEachReleaseThat(t, release.hasActions, func(t *testing.T, r release) {
		t.Parallel()
		for _, at := range restoreTargets {
			t.Run(at, func(t *testing.T) {
				t.Parallel()
				was := r.read(t, "restored-"+at+".json")
				s := openRestored(t, r.path("backup.tar.gz"), current(t), inProcess, at)
				compareSession(t, was, s)
				s.stopAndCheck(t)
			})
		}
	})
}

var restoreTargets = []string{"latest", "before-erasure"}

// pendingFlags let a script advance the timers' clock, and keep a recording's age from pausing the timers.
var pendingFlags = append([]string{"--timers-test-clock", "--timers-max-clock-jump", "0s"}, smallSegments...)

func openPending(t *testing.T, r release, server, program string) *session {
	dir := r.unpack(t, "pending.tar.gz")
	s := openSession(t, server, program, dir, pendingFlags...)
	s.serveTallies(planner)
	return s
}

func openRestored(t *testing.T, archive, server, program, at string) *session {
	dir := t.TempDir()
	unpackArchive(t, archive, filepath.Join(dir, "backup"))
	writeSecret(t, dir)
	if restored := execute(t, program, nil, "", "backup", "restore", "--from", dir+"/backup", "--key-file", dir+"/key", "--at", at,
		"--data", dir+"/data", "--keep-tokens", "--yes"); restored.exit != 0 {
		t.Fatalf("gesta backup restore failed: %s%s", restored.stdout, restored.stderr)
	}
	s := openSession(t, server, program, dir, pendingFlags...)
	s.serveTallies(planner)
	return s
}

// writeSecret writes the encryption key of the recorded backups to the file key in dir.
func writeSecret(t *testing.T, dir string) {
	must(t, os.WriteFile(filepath.Join(dir, "key"), []byte(strings.Repeat("0123456789abcdef", 4)), 0o600))
}

// storePendingTopics places the targets of actions on another shard than their senders.
var storePendingTopics = []exchange{command("shards add"), command("topics create tally --shard 2"), command("topics create requests")}

// storePendingActions uses another digit for each addition, so that a sum shows which were made and how often.
var storePendingActions = []exchange{
	command(`send planner/ann Plan {"N":1}`), jsonCommand("read tally").until(`"N":1\b`),
	apply(`{kind: subscription, name: forward, topic: requests, from: start, to: {entity: {kind: tally, key: key, command: Add, data: data}}}`, ""),
	command(`append requests/bob Requested {"N":1} --id 1`), command("subscriptions wait forward"),

	command("timers pause"), command("subscriptions pause @actions.tally"), command("subscriptions pause forward"),
	jsonCommand("subscriptions describe @actions.tally").until(`"paused"`), jsonCommand("subscriptions describe forward").until(`"paused"`),
	command(`append requests/bob Requested {"N":10} --id 2`),
	command(`send planner/ann Plan {"N":10}`), command(`send planner/ann Plan {"N":-1}`),
	command(`send planner/ann Plan {"N":100,"Timer":"overdue","Year":2020}`),
	command(`send planner/ann Plan {"N":10000,"Timer":"replaced","Year":2090}`), command(`send planner/ann Plan {"N":1000,"Timer":"replaced","Year":2100}`),
	command(`send planner/ann Plan {"N":100000,"Timer":"canceled","Year":2100}`), command(`send planner/ann Plan {"Timer":"canceled"}`),
}

// storeSharedSegments seals the segment that has the pending work, and waits until retention has removed the expired
// events of one topic from it.
func storeSharedSegments() (script []exchange) {
	padding := strings.Repeat("x", 900_000)
	for i := range 8 {
		script = append(script, command(fmt.Sprint("append people/bob Seen --id ", i)), post("POST /v1/streams/expiring/a/events", padding,
			"Content-Type", "text/plain", "Ce-Type", "Filled", "Ce-Id", fmt.Sprint(i), "Ce-Source", "/test"))
	}
	return append(script, apply("{kind: topic, name: expiring, keep: {events: 1}}", "--now"), jsonCommand("read expiring --limit 1").until(`"id":"[1-9]"`))
}

// storeBackup adds restore points before and after an erasure and the revocation of a token.
func storeBackup(repository string) []exchange {
	return []exchange{
		apply(fmt.Sprintf("{kind: backup, name: local, to: {directory: %q}, every: 1s, encryption: {key: {secret: key}}}", repository), ""),
		command(`append people/ann Seen {"name":"Ann"} --id 1`), command("tokens create kept"), command("tokens create revoked"),
		command("backup create before-erasure"),
		command("erase people/ann --yes --now"), command("tokens revoke revoked"), command("append people/cid Seen --id 1"),
		command("backup create last"),
	}
}

// storedState reads all stored events, resources, timers and actions.
var storedState = []exchange{
	httpRequest("GET /v1/shards/1/events?limit=1000&max_data_bytes=200").ignoring("position", "head", "offset"),
	httpRequest("GET /v1/shards/2/events").ignoring("position", "head"),
	jsonCommand("get subscription"), jsonCommand("get topic"), jsonCommand("streams list expiring"),
	jsonCommand("timers list planner/ann"), jsonCommand("actions list").ignoring("state"),
}

// completeActions resumes timers and deliveries. It also repeats the deliveries, which their receipts must filter.
var completeActions = withCheckpoints([]exchange{
	command("subscriptions resume @actions.tally"), command("subscriptions resume @actions.planner"), command("timers resume"),
	jsonCommand("state tally/ann").until(`"Sum":111\b`), jsonCommand("read planner").until(`"negative"`),
	command("timers advance 876000h"), jsonCommand("state tally/ann").until(`"Sum":1111\b`),
	command("subscriptions resume forward"), jsonCommand("state tally/bob").until(`"Sum":11\b`),
	command("subscriptions restart @actions.tally --from start --yes"), command("subscriptions restart forward --from start --yes"),
	command("subscriptions wait @actions.tally"), command("subscriptions wait forward"),
	jsonCommand("read tally"), jsonCommand("read planner --type Failed"), jsonCommand("timers list planner/ann"), jsonCommand("actions list"),
})

// continueScript and restoredScript do not depend on the time that has passed since the recording.
var (
	continueScript = slices.Concat(storedState, completeActions, []exchange{command("subscriptions resume copy"), command("subscriptions wait copy")})
	restoredScript = slices.Concat([]exchange{
		jsonCommand("backup list --from {dir}/backup --key-file {dir}/key"), jsonCommand("backup verify --from {dir}/backup --key-file {dir}/key"),
		command("backup verify --from {dir}/backup"), jsonCommand("tokens list"),
		jsonCommand("read people/ann").ignoring("gestaoffset"), // the restored node writes the tombstone
	}, storedState, completeActions, []exchange{command("topics resume-retention --all")})
)
