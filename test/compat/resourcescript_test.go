package compat

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestResourceSession replays the commands and requests for resources, access control, schemas and deletion.
func TestResourceSession(t *testing.T) {
	testkit.Slow(t, "runs hundreds of commands")
	t.Parallel()
	replay(t, "resources.json", newSession, inProcess)
}

// TestResourceSessionWithOldClient replays the same session with the previous release's command line.
func TestResourceSessionWithOldClient(t *testing.T) {
	t.Parallel()
	replay(t, "resources.json", newSession, previous.binary(t))
}

// command returns a command whose arguments contain no spaces. jsonCommand also asks for JSON output.
func command(line string) exchange     { return run(strings.Fields(line)...) }
func jsonCommand(line string) exchange { return command(line + " -o json") }

func apply(yaml, flags string) exchange { return jsonCommand("apply - " + flags).with(yaml) }

func (x exchange) until(pattern string) exchange { x.Until = pattern; return x }
func (x exchange) saveAs(file string) exchange   { x.Save = file; return x }
func (x exchange) shapeOnly() exchange           { x.Shape = true; return x }

func (x exchange) ignoring(members ...string) exchange {
	x.volatile = append(x.volatile, members...)
	return x
}

// withCheckpoints marks exchanges whose offsets depend on timing, because sources and subscriptions write their
// checkpoints to the same log.
func withCheckpoints(script []exchange) []exchange {
	for i := range script {
		script[i] = script[i].ignoring("offset", "gestaoffset", "position", "head")
	}
	return script
}

// everyField uses each field of each kind of resource, and each type of source and sink, up to feature level 5.
//
//go:embed everyfield.yaml
var everyField string

// shop declares one working resource of each kind that needs no external server.
const shop = `
kind: topic
name: orders
---
kind: schema
name: placed
topic: orders
type: OrderPlaced
aliases: [Ordered]
mode: enforce
versions:
  0: {json: {type: object, required: [customer], properties: {customer: {type: string}, total: {type: number}}}}
  1:
    json: {type: object, required: [buyer], properties: {buyer: {type: string}, total: {type: number}}}
    migrate: {set: {buyer: data.customer}, drop: [customer]}
---
kind: schema
name: paid
topic: orders
type: OrderPaid
versions:
  0: {proto: 'syntax = "proto3"; package shop; message OrderPaid { int64 cents = 1; }', message: shop.OrderPaid}
---
kind: schema
name: noted
topic: orders
type: Noted
versions:
  0: {json: {type: object, required: [text]}}
---
kind: source
name: buyers
topic: buyers
events: {topic: orders, types: [OrderPlaced], key: data.buyer, type: Bought, data: '{"order": key, "total": data.total}'}
---
kind: subscription
name: table
topic: orders
types: [OrderPlaced]
to: {sqlite: {file: shop.db, table: orders, upsert: {id: key}, columns: {buyer: data.buyer, total: data.total}}}
---
kind: subscription
name: mails
topic: orders
types: [OrderPlaced]
`

const accessRules = `
kind: access
name: admins
subjects: [token:ops]
actions: [admin]
---
kind: access
name: billing
subjects: [token:billing]
actions: [read, append]
topics: [orders, billing-*]
`

// resourceScript is recorded as resources.json. A recorded release keeps the script that it was recorded with.
var resourceScript = withCheckpoints([]exchange{
	command("schema topic"), command("schema subscription"), command("schema source"), command("schema schema"),
	command("schema access"), command("schema issuer"), command("schema nonsense"),
	httpRequest("GET /v1/resources/schema?kind=topic"),

	// Resources and their history.
	apply(shop, "--dry-run"), apply(shop, "--expect 0"), apply(shop, ""), apply("kind: topic\nname: late", "--expect 0"),
	apply("kind: nonsense\nname: a", ""), apply("kind: topic\nname: a\nnonsense: 1", ""),
	apply("kind: topic\nname: audit", ""), apply("kind: topic\nname: audit\nschemas: required", ""),
	jsonCommand("get"), jsonCommand("get schema"), jsonCommand("get topic audit"), command("get topic nowhere"),
	jsonCommand("history topic audit"), jsonCommand("rollback topic audit --dry-run"), jsonCommand("rollback topic audit"),
	httpRequest("GET /v1/resources?kind=source"), httpRequest("GET /v1/resources/topic/audit"), httpRequest("GET /v1/resources/topic/audit/versions"),
	post("POST /v1/resources/topic/audit/rollback", `{}`), command("append audit/1 Undeclared {}"),
	post("POST /v1/resources", "kind: subscription\nname: spare\ntopic: orders", "Content-Type", "application/yaml"),
	httpRequest("DELETE /v1/resources/subscription/spare"), httpRequest("GET /v1/resources/subscription/spare"),
	post("POST /v1/resources", `{"kind":"subscription","name":"spare","topic":"orders"}`),
	apply("kind: subscription\nname: renamed\nwas: spare\ntopic: orders", ""),
	command("delete subscription renamed --expect 1"), command("delete subscription renamed"),

	// Schemas.
	jsonCommand(`append orders/o-1 OrderPlaced {"customer":"ann","total":1.50} --id 1`),
	jsonCommand(`append orders/o-2 OrderPlaced {"buyer":"bob","total":2} --id 2 --schema-version 1`),
	jsonCommand(`append orders/o-1 OrderPaid {"cents":150} --id 3`), jsonCommand(`append orders/o-1 Noted {} --id 4`),
	command(`append orders/o-3 OrderPlaced {"customer":3}`),
	post("POST /v1/streams/orders/o-3/events", `{"events":[{"type":"OrderPlaced","data":{"customer":3}}]}`),
	jsonCommand("read orders"), jsonCommand("read orders --schema latest"), command("export --topic orders --schema latest"),
	httpRequest("GET /v1/streams/orders/o-1/events?schema=latest"),
	jsonCommand("schemas list"), jsonCommand("schemas describe noted"), jsonCommand("schemas check placed"),
	jsonCommand("schemas check noted"), command("schemas draft orders"),
	httpRequest("GET /v1/schemas"), httpRequest("GET /v1/schemas/noted/check"), httpRequest("GET /v1/messages/orders"),

	// Sources.
	jsonCommand("read buyers --follow --limit 2"),
	jsonCommand("sources list").shapeOnly(), jsonCommand("sources describe buyers").shapeOnly(), httpRequest("GET /v1/sources").shapeOnly(),
	command("sources pause buyers"), command("sources resume buyers"), command("sources describe nowhere"),
	post("POST /v1/sources/buyers/pause", `{}`), post("POST /v1/sources/buyers/resume", `{}`),
	post("POST /v1/sources/nowhere/resync", `{}`), command("sources resync nowhere"),

	// Subscriptions.
	command("subscriptions wait table"), post("POST /v1/subscriptions/table/wait", `{}`),
	post("POST /v1/subscriptions/mails/pull", `{"max":1,"wait_seconds":30}`),
	post("POST /v1/subscriptions/mails/extend", `{"attempts":["{attempt}"]}`),
	post("POST /v1/subscriptions/mails/settle", `{"verdicts":[{"attempt":"{attempt}"}]}`),
	jsonCommand("subscriptions list").shapeOnly(), jsonCommand("subscriptions describe table").shapeOnly(),
	httpRequest("GET /v1/subscriptions").shapeOnly(), httpRequest("GET /metrics"),
	command("subscriptions pause table"), command("subscriptions resume table"),
	post("POST /v1/subscriptions/table/pause", `{}`), post("POST /v1/subscriptions/table/resume", `{}`),
	command("subscriptions rebuild table --dry-run"), post("POST /v1/subscriptions/mails/rebuild", `{}`),
	command("subscriptions restart table --from start --yes"), command("subscriptions wait table"),
	post("POST /v1/subscriptions/mails/restart", `{"from":"start"}`).ignoring("events"),
	command("subscriptions replay table"), post("POST /v1/subscriptions/table/replay", `{}`),
	command("subscriptions skip nowhere orders/o-1 1"), post("POST /v1/subscriptions/nowhere/skip", `{}`),
	command("subscriptions wait nowhere"),

	// Entities.
	jsonCommand(`send tally/ann Add {"N":3} --id 1`), jsonCommand("entities verify tally"),

	// Retention, deletion and erasure.
	command("append people/ann Seen --id 1"), command("append people/bob Seen --id 1"), command("append people/cid Seen --id 1"),
	command("append people/cid Seen --id 2"), command("append people/dan Seen --id 1"), command("append people/eve Seen --id 1"),
	jsonCommand("erase people/ann").shapeOnly(), jsonCommand("erase people/ann --yes").shapeOnly(),
	jsonCommand("erase people/cid --event 1 --yes").shapeOnly(), jsonCommand("streams delete people/bob --yes").shapeOnly(),
	post("POST /v1/topics/people/erasures", `{"keys":["dan"]}`).shapeOnly(),
	post("POST /v1/topics/people/delete-stream", `{"key":"eve"}`).shapeOnly(),
	jsonCommand("erasures people/ann").shapeOnly(), httpRequest("GET /v1/topics/people/erasures").shapeOnly(),
	jsonCommand("read people"), jsonCommand("streams list people"),
	apply("kind: topic\nname: people\nkeep: {events: 1000}", ""), jsonCommand("topics describe people").shapeOnly(),
	command("topics delete people --with-events"), post("POST /v1/topics/people/delete", `{"dry_run":true}`),
	jsonCommand("topics delete people --with-events --yes"), command("append people/ann Seen"),

	// Tokens and access control.
	command("tokens create ops").saveAs("ops.token"), command("tokens create billing --expires 90d").saveAs("billing.token"),
	command("tokens create billing"), command("tokens create spare"), post("POST /v1/tokens", `{"name":"web"}`),
	jsonCommand("tokens list"), httpRequest("GET /v1/tokens"), command("tokens revoke spare"), httpRequest("DELETE /v1/tokens/web"),
	apply(accessRules, ""), jsonCommand("access check token:billing append orders"),
	jsonCommand("access check token:billing append audit"), jsonCommand("access check token:ops admin --group group:corp/finance"),
	post("POST /v1/access/check", `{"subject":"token:billing","action":"read","topic":"billing-1"}`),
	jsonCommand("access status --since 1h").shapeOnly(), httpRequest("GET /v1/access").shapeOnly(),
	command("access block token:web"), command("access unblock token:web"),
	post("POST /v1/access/block", `{"subject":"token:web"}`), post("POST /v1/access/unblock", `{"subject":"token:web"}`),
	command("access enable"), command("access enable --force --token-file {dir}/ops.token"),
	command("read orders"), command("read orders --token-file {dir}/billing.token"),
	command("read audit --token-file {dir}/billing.token"), jsonCommand("whoami --token-file {dir}/billing.token"),
	httpRequest("GET /v1/topics/orders/events"), httpRequest("GET /v1/whoami", "Authorization", "Bearer {saved}"),
	httpRequest("GET /v1/topics/audit/events", "Authorization", "Bearer {saved}"), httpRequest("GET /v1/whoami", "Authorization", "Bearer nonsense"),
	post("POST /v1/access/open", `{}`, "Authorization", "Bearer {saved}"),
	command("access disable --token-file {dir}/ops.token"), post("POST /v1/access/close", `{}`), post("POST /v1/access/open", `{}`),

	// Every field of the YAML, and its stored form.
	command("shards add"), command("apply - --force").with(everyField), jsonCommand("get"),
})
