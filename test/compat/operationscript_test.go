package compat

import (
	_ "embed"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestOperationSession replays the commands and requests for timers, actions, backups, imports and the console.
func TestOperationSession(t *testing.T) {
	testkit.Slow(t, "runs a hundred commands")
	t.Parallel()
	replay(t, "operations.json", newOperationSession, inProcess)
}

// TestOperationSessionWithOldClient replays the same session with the previous release's command line.
func TestOperationSessionWithOldClient(t *testing.T) {
	t.Parallel()
	replay(t, "operations.json", newOperationSession, previous.binary(t))
}

func newOperationSession(t *testing.T, server, program string) *session {
	dir := t.TempDir()
	writeSecret(t, dir)
	must(t, errorsOf(os.Mkdir(filepath.Join(dir, "backup"), 0o755), os.WriteFile(filepath.Join(dir, "s3"), []byte("test:test"), 0o600)))
	s := openSession(t, server, program, dir, "--secrets", dir, "--timers-test-clock")
	s.serveTallies(planner)
	return s
}

// level6Fields uses each field of the resources that everyField lacks.
//
//go:embed level6fields.yaml
var level6Fields string

// operationScript is recorded as operations.json. A recorded release keeps the script that it was recorded with.
var operationScript = withCheckpoints([]exchange{
	// Timers.
	jsonCommand(`send planner/ann Plan {"N":1,"Timer":"a","Year":2101} --id a`), command(`send planner/ann Plan {"N":2,"Timer":"b","Year":2102} --id b`),
	command(`send planner/ann Plan {"N":4,"Timer":"c","Year":2103} --id c`), command(`send planner/ann Plan {"N":8,"Timer":"d","Year":2104} --id d`),
	jsonCommand("timers list planner/ann --limit 2"), jsonCommand("timers list --due-within 1h"), command("timers list"),
	httpRequest("GET /v1/timers?kind=planner&key=ann"),
	command("timers pause"), httpRequest("GET /v1/timers?due_within_seconds=60"), command("timers resume"),
	post("POST /v1/timers/pause", `{}`), post("POST /v1/timers/resume", `{}`),
	command("timers fire planner/ann a"), command("timers cancel planner/ann b"), command("timers fire planner/ann b"),
	post("POST /v1/timers/planner/ann/fire", `{"name":"c"}`), post("POST /v1/timers/planner/ann/cancel", `{"name":"d"}`),
	post("POST /v1/timers/planner/ann/cancel", `{"name":"d"}`),
	jsonCommand("timers advance 1h"), post("POST /v1/timers/advance", `{"duration_seconds":60}`), jsonCommand("read tally").until(`"N":4\b`),

	// Actions.
	command("subscriptions pause @actions.tally"), jsonCommand("subscriptions describe @actions.tally").until(`"paused"`),
	command(`send planner/bob Plan {"N":1} --id a`), command(`send planner/bob Plan {"N":2} --id b`),
	httpRequest("GET /v1/actions?kind=planner&key=bob"), jsonCommand("actions list planner/bob --limit 1"), command("actions abandon planner/bob {id}"),
	jsonCommand("actions list planner/bob"), post("POST /v1/actions/planner/bob/abandon", `{"id":"{id}"}`), command("actions abandon planner/bob nonsense"),
	command("subscriptions resume @actions.tally"), command("subscriptions wait @actions.tally"),
	jsonCommand("read planner/bob --type Failed --follow --limit 2"),
	jsonCommand("entities list --prefix t").shapeOnly(), httpRequest("GET /v1/entities?prefix=p").shapeOnly(),
	httpRequest("GET /v1/entities/tally/ann/states?from=1&to=2"), httpRequest("GET /v1/entities/tally?text=1&after=a&limit=1&max_scan_ms=5000").shapeOnly(),

	// Imports and reads.
	jsonCommand("import - --topic rows --type Paid --key-from data.who --format csv --preview").with("who,sum\nann,1.50\n"),
	jsonCommand("import - --topic rows --type Paid --key-from data.who --id-from data.n --format csv --encoding utf-8 --delimiter ; --quotes double " +
		"--skip-lines 1 --skip-footer 1 --no-header --names n,who,sum,day --column day=date --decimal , --date-order dmy --null n/a --keep-spaces " +
		"--pad-rows --on-duplicate skip").with("Payments\n1;ann;1,50;01/02/2024\n2;bob;n/a\ntotal;;1,50;\n"),
	jsonCommand("read rows --commit-ends"), httpRequest("GET /v1/topics/rows/events?commit_ends=true&max_data_bytes=9"),
	httpRequest("GET /v1/streams/rows/-/events?key=ann&data=base64"),
	httpRequest("GET /v1/topics/rows/events?direction=backwards&where=has(data.day)&until=-2h&max_scan=1&max_scan_ms=5000"),
	httpRequest("GET /v1/topics/rows/events?text=ANN"), httpRequest("GET /v1/streams/rows/bob/events?text=ann"),
	httpRequest("GET /v1/shards/1/events?text=1.50&type=Paid"),
	httpRequest("GET /v1/topics/rows/types?sample=10"), httpRequest("GET /v1/topics?prefix=rows&activity=true").shapeOnly(),

	// Backups.
	command("schema backup"), command("backup status"),
	apply(`{kind: backup, name: local, to: {directory: "{dir}/backup"}, every: 1s, keep: {window: 2d, monthly: 3}, encryption: {key: {secret: key}}}`, ""),
	command("backup create first --backup local"), post("POST /v1/backups/local/points", `{"point":"second"}`).shapeOnly(),
	jsonCommand("backup status").shapeOnly(), httpRequest("GET /v1/backups").shapeOnly(),
	jsonCommand("backup list").shapeOnly(), httpRequest("GET /v1/backups/local/timelines").shapeOnly(),
	jsonCommand("backup verify").shapeOnly(), post("POST /v1/backups/nowhere/verify", `{}`),
	jsonCommand("backup verify --from {dir}/backup --key-file {dir}/key --restore --at first").shapeOnly(),
	command("backup restore --from {dir}/backup --key-file {dir}/key --at first --data {dir}/restored"),
	jsonCommand("backup restore --from {dir}/backup --key-file {dir}/key --at first --data {dir}/restored --drop-tokens --yes").shapeOnly(),
	command("backup delete first"), command("backup delete first"), httpRequest("DELETE /v1/backups/local/points/second"),
	httpRequest("DELETE /v1/backups/nowhere/timelines/1"),
	command("backup pause"), command("backup resume"), post("POST /v1/backups/local/pause", `{}`), post("POST /v1/backups/local/resume", `{}`),
	command("topics resume-retention --all"), post("POST /v1/topics/rows/resume-retention", `{}`),

	// Access control, flows, and the stored form of the YAML.
	command("tokens create ops").saveAs("ops.token"), apply("{kind: access, name: admins, subjects: [token:ops], actions: [admin]}", ""),
	command("access enable --force --token-file {dir}/ops.token"), command("read rows"), command("access disable --token-file {dir}/ops.token"),
	command("apply - --force").with(level6Fields), jsonCommand("get"),
	httpRequest("GET /v1/flows"), httpRequest("GET /v1/resources/subscription/g-mirror-sqlite/deletion"),
	command("subscriptions verify nowhere"), httpRequest("GET /console/"), httpRequest("GET /metrics"),
})
