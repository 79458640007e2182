package compat

import (
	_ "embed"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestLevel9Session replays the commands and requests for history, typed SQL, unique constraints, ownership and auditing.
func TestLevel9Session(t *testing.T) {
	testkit.Slow(t, "runs dozens of commands")
	t.Parallel()
	replay(t, "level9.json", newSession, inProcess)
}

// TestLevel9SessionWithOldClient replays the same session with the previous release's command line.
func TestLevel9SessionWithOldClient(t *testing.T) {
	t.Parallel()
	replay(t, "level9.json", newSession, previous.binary(t))
}

//go:embed level9.yaml
var level9Resources string

// level9Past writes the events that queries of the past see. It leaves their end in {position}.
var level9Past = []exchange{
	command("tokens create analyst").saveAs("analyst.token"),
	apply(level9Resources, ""),
	command(`send tally/ann Add {"N":1}`),
	command(`send tally/bob Add {"N":2}`),
	command(`append reviews/r-1 Posted {"by":"ann"} --id 1`),
	command(`append reviews/r-2 Posted {"by":"bob"} --id 2`),
	command(`append reviews/r-3 Posted {"by":"cid"} --id 3`),
	command(`append visits/v-1 Seen {} --tag customer:ann --id 4`),
	command(`append parcels/p-1 shop.Sent - --content-type application/protobuf --id 5`).with("\x0a\x04Oslo"),
	command(`append account/ann Paid {"amount":"100.25"} --id 6 --token-file {dir}/analyst.token`),
	jsonCommand(`append account/bob Paid {"amount":"20.55"} --id 7`),
}

// level9Present changes a row, deletes another, and replaces bob's claim of 2 with one of 12.
var level9Present = []exchange{
	command(`append account/ann Paid {"amount":"-30"} --id 8`),
	command(`append account/bob Closed {} --id 9`),
	command(`send tally/bob Add {"N":10}`),
}

// level9Script is recorded as level9.json. A recorded release keeps the script that it was recorded with.
var level9Script = withCheckpoints(slices.Concat(level9Past, level9Present, []exchange{
	// History and typed SQL.
	sqlCommand("select key, amount, author from balances order by key", "--at", "pos:{position}"),
	post("POST /v1/query", `{"sql":"select sum(amount) from balances","at":"pos:{position}","typed":true}`).ignoring("at"),
	sqlCommand("select key, amount, valid_from, valid_to from balances_history order by _from"),
	sqlCommand("select amount * 2 as twice, amount > 0 as positive from balances", "--typed"),
	sqlCommand("select * from balances", "--at", "nonsense"),
	sqlCommand("select * from balances_history", "--at", "pos:{position}"),
	jsonCommand("views describe sums").shapeOnly(),

	// Unique constraints and deployments.
	jsonCommand(`send tally/cid Add {"N":1}`),
	post("POST /v1/transactions", `{"commands":[{"kind":"tally","key":"cid","command":"Add","data":{"N":12}}]}`),
	jsonCommand(`send tally/cid Add {"N":2} --strict --state-version 2`),
	jsonCommand("state tally/bob --state-version 2"),
	command("unique wait sums"),
	jsonCommand("unique list"),
	jsonCommand("unique describe sums"),
	command("unique describe nowhere"),
	httpRequest("GET /v1/constraints"),

	// Callers, descriptors and the audit log.
	jsonCommand("read account --with-caller"),
	httpRequest("GET /v1/streams/account/ann/events?with_caller=true"),
	sqlCommand("select data from events where topic = 'parcels'"),
	command("tokens revoke analyst"),
	sqlCommand("select type, _caller_via, data ->> 'operation' as operation from events " +
		"where topic = 'audit' and type = 'Requested' order by offset"),
	command("append audit/forged Requested {}"),

	// Erasure by owner.
	command("erase --owner customer/ann"),
	post("POST /v1/owners/customer/ann/erasure", `{"dry_run":true}`),
	jsonCommand("erase --owner customer/ann --yes").ignoring("state", "topics"),
	jsonCommand("erasures --owner customer/ann").until(`"state": ?"(removed|erased)"`),
	jsonCommand("erasures --owner customer/ann").ignoring("state"),
	httpRequest("GET /v1/owners/customer/ann/erasure").ignoring("state"),
	command("erase --owner nowhere/ann --yes"),

	// The stored form of the YAML.
	command("schema unique"),
	command("schema ownership"),
	command("schema audit"),
	command("schema descriptors"),
	jsonCommand("get"),
}))
