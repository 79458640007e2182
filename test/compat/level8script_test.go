package compat

import (
	_ "embed"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestLevel8Session replays the commands and requests for views, SQL, transactions, append conditions and problems.
func TestLevel8Session(t *testing.T) {
	testkit.Slow(t, "runs dozens of commands")
	t.Parallel()
	replay(t, "level8.json", newOperationSession, inProcess)
}

// TestLevel8SessionWithOldClient replays the same session with the previous release's command line.
func TestLevel8SessionWithOldClient(t *testing.T) {
	t.Parallel()
	replay(t, "level8.json", newOperationSession, previous.binary(t))
}

//go:embed level8fields.yaml
var level8Fields string

// level8RemoteFields has the fields of feature level 8 whose resources must contain an address.
const level8RemoteFields = `
kind: backup
name: h-bucket
to:
  s3: {bucket: acme, endpoint: "https://127.0.0.1:1", region: eu-west-1, credentials: {secret: s3}, ca: /nonexistent/ca.pem}
encryption: {key: {secret: key}}
---
kind: source
name: h-kafka
topic: h-clicks
kafka: {brokers: ["127.0.0.1:1"], topic: clicks, structured_cloudevents: keep}
`

func sqlCommand(statement string, flags ...string) exchange {
	return run(append([]string{"sql", statement, "-o", "json"}, flags...)...)
}

// level8Script is recorded as level8.json. A recorded release keeps the script that it was recorded with.
var level8Script = withCheckpoints(slices.Concat(storeOrders, storeRotatedToken, []exchange{
	// Transactions.
	jsonCommand("transact - --id t-1").with(addToBoth),
	post("POST /v1/transactions", addToBoth),
	jsonCommand("transact -").with(rejectedTransaction),
	post("POST /v1/transactions", rejectedTransaction),
	post("POST /v1/transactions",
		`{"commands":[{"kind":"tally","key":"ann","command":"Add","data":{"N":1},"expected_revision":99}]}`),
	post("POST /v1/transactions", `{"commands":[]}`),
	jsonCommand("read tally --commit-ends"),

	// Guards and append conditions.
	jsonCommand("append school/a Opened --id 1 --tag course:go --fail-if-events-match type=Opened,tag=course:go"),
	jsonCommand("append school/a Enrolled --id 2 --fail-if-events-match tag=course:go --after {position}"),
	command("append school/b Opened --fail-if-events-match tag=course:go"),
	jsonCommand("append school/b Opened --id 3 --guard school/a=2"),
	command("append school/c Opened --guard school/a=none"),
	post("POST /v1/streams/school/c/events", `{"events":[{"type":"Opened"}],`+
		`"conditions":[{"topic":"school","fail_if_events_match":{"items":[{"tags":["course:go"]}]}}]}`),
	jsonCommand("read school --query tag=course:go --query type=Enrolled"),

	// Queries.
	sqlCommand("select * from orders order by key"),
	sqlCommand("select key from orders where customer = :name order by key", "--param", "name=ann"),
	sqlCommand("select ? as n", "--param", "42", "--stale"),
	sqlCommand("select nonsense from orders"),
	sqlCommand("delete from orders"),
	sqlCommand(".tables"),
	post("POST /v1/query", `{"sql":"select * from orders where quantity > ? order by key","params":[0]}`),
	sqlCommand("select count(*) from orders", "--after", "{position}"),
	post("POST /v1/query", `{"sql":"select sum(total), decimal_sum(total), max(placed), sum(paid) > 0 from orders"}`),
	post("POST /v1/query", `{"sql":"select nonsense from orders"}`),
	httpRequest("GET /v1/query/tables"),

	// Views.
	command("schema view"),
	jsonCommand("views list").shapeOnly(),
	jsonCommand("views describe orders").shapeOnly(),
	httpRequest("GET /v1/views").shapeOnly(),
	command("views rebuild orders"),
	post("POST /v1/views/lines/rebuild", `{}`),
	command("views wait orders"),
	command("views describe nowhere"),
	command("delete view history"),

	// Operations, and the stored form of the YAML.
	httpRequest("GET /v1/problems").shapeOnly(),
	post("POST /v1/tokens/rotated/rotate", `{}`).shapeOnly(),
	command("tokens rotate nowhere"),
	command(`send planner/ann Plan {"N":1,"Timer":"a","Year":2101}`),
	command("timers cancel planner --all --command Add --yes"),
	jsonCommand("timers list planner/ann"),
	command("apply - --force").with(level8Fields),
	command("apply - --force").with(level8RemoteFields),
	jsonCommand("get"),
}))

const rejectedTransaction = `{"commands":[
{"kind":"tally","key":"ann","command":"Add","data":{"N":1}},
{"kind":"tally","key":"bob","command":"Add","data":{"N":-1}}]}`
