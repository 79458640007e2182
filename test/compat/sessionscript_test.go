package compat

func run(args ...string) exchange { return exchange{Run: args} }

func (x exchange) with(input string, headers ...string) exchange {
	x.Input, x.Header = input, map[string]string{}
	for i := 0; i < len(headers); i += 2 {
		x.Header[headers[i]] = headers[i+1]
	}
	return x
}

func httpRequest(request string, headers ...string) exchange {
	return exchange{Request: request}.with("", headers...)
}

const (
	typeJSON   = "application/json"
	typeEvent  = "application/cloudevents+json"
	typeEvents = "application/cloudevents-batch+json"
	typeLines  = "application/x-ndjson"
	typeStream = "text/event-stream"
)

func post(request, body string, headers ...string) exchange {
	return exchange{Request: request}.with(body, append([]string{"Content-Type", typeJSON}, headers...)...)
}

// sessionScript is the script for recording the next release. It covers every command and route, with every flag and
// parameter that works on one node. A recorded release keeps the script that it was recorded with.
var sessionScript = []exchange{
	run("version", "-o", "json"), run("--version"), run("help", "append"), run(), run("nonsense"), run("append", "--nonsense"), run("completion", "bash"), run("completion", "tcsh"),

	run("append", "orders/42", "OrderPlaced", `{"total": 12}`, "--expect", "none", "--id", "placed", "--meta", "actor=ann", "--meta", "x=y=z", "--tag", "vip", "--tag", "new", "-o", "json"),
	run("append", "orders/42", "OrderPlaced", `{"total": 12}`, "--expect", "none", "--id", "placed", "--meta", "actor=ann", "--meta", "x=y=z", "--tag", "vip", "--tag", "new", "-o", "json"),
	run("append", "orders/42", "OrderPlaced", `{"total": 13}`, "--id", "placed"),
	run("append", "orders/42", "OrderPaid", "12", "--expect", "7"),
	run("append", "orders/42", "NoteAdded", "call back", "--expect=exists", "--id=noted", "--output=json", "--timeout=5s"),
	run("append", "orders/42", "Seen", "--expect", "2", "--id", "seen", "-o", "json"),
	run("append", "orders/a/b", "Scanned", "-", "--content-type", "text/csv", "--id", "scan", "-o", "json").with("a,b\n"),
	run("append", "nowhere/1", "Seen", "--no-create"), run("append", "Bad Topic/1", "Seen"), run("append", "orders/1"), run("append", "orders/1", "Seen", "--id", ""),
	run("append", "orders/1", "Seen", "--addr", "127.0.0.1:1", "--timeout", "100ms"),

	run("read", "orders/42", "-o", "json"), run("read", "orders", "-o", "json"), run("read", "orders/42"), run("read", "orders/42", "--from", "2", "--limit", "1", "-o", "json"),
	run("read", "orders", "--type", "OrderPlaced,Seen", "--tag", "vip", "-o", "json"), run("read", "orders", "--key-prefix", "a/", "-o", "json"),
	run("read", "orders", "--where", "data.total > 10", "-o", "json"), run("read", "orders", "--where", "data.total >"), run("read", "orders", "--tail", "2", "-o", "json"),
	run("read", "orders", "--backwards", "--limit", "1", "-o", "json"), run("read", "orders", "--stale", "-o", "json"), run("read", "orders", "--by-time", "-o", "json"),
	run("read", "--shard", "1", "--from", "3", "-o", "json"), run("read", "orders/42", "--from", "id:noted", "-o", "json"), run("read", "orders", "--from", "-2h", "-o", "json"),
	run("read", "orders", "--from", "time:2020-01-01", "-o", "json"), run("read", "orders", "--from", "end", "-o", "json"), run("read", "orders", "--follow", "--limit", "1", "-o", "json"),
	run("read", "orders", "--cursor", "billing", "--limit", "2", "-o", "json"), run("read", "orders", "--cursor", "billing", "-o", "json"), run("read", "nowhere"), run("read"),

	run("cursors", "list", "--prefix", "b", "--limit", "5", "-o", "json"), run("cursors", "get", "billing", "-o", "json"), run("cursors", "set", "copy", "{position}", "-o", "json"),
	run("cursors", "set", "copy", "{position}", "--expect", "", "-o", "json"), run("cursors", "set", "copy", "nonsense"), run("cursors", "delete", "copy"), run("cursors", "delete", "copy"), run("cursors", "get", "copy"),

	run("shards", "add", "--replicas", "1", "-o", "json"), run("shards", "list", "-o", "json"), run("shards", "replicate", "1", "1"), run("shards", "move", "1", "n1", "n9"),
	run("topics", "create", "wide", "--partitions", "2", "-o", "json"), run("topics", "create", "second", "--shard", "2", "-o", "json"), run("topics", "create", "beside", "--colocate", "wide", "-o", "json"),
	run("topics", "create", "wide"), run("topics", "list", "-o", "json"), run("topics", "list", "--prefix", "w", "-o", "json"), run("topics", "describe", "orders", "-o", "json"), run("topics", "describe", "nowhere"),
	run("topics", "counts", "orders", "--from", "-2h", "--to", "end", "--buckets", "2", "-o", "json"), run("topics", "delete", "beside"), run("topics", "delete", "orders"), run("streams", "list", "orders", "-o", "json"),

	run("import", "-", "--topic", "copied", "-o", "json").with(`{"specversion":"1.0","id":"1","source":"/shop","type":"Seen","subject":"home","data":{"by":"me"}}` + "\n" + `{"specversion":"1.0","id":"2","source":"/shop","type":"Seen","subject":"home","data":2}`),
	run("import", "-", "--topic", "copied", "-o", "json").with(`{"specversion":"1.0","id":"1","source":"/shop","type":"Seen","subject":"home","data":{"by":"me"}}`),
	run("import", "-", "--topic", "keyed", "--key-from", "data.user", "--on-error", "skip", "-o", "json").with(`{"specversion":"1.0","id":"1","source":"/shop","type":"Seen","data":{"user":"ann"}}` + "\nnonsense\n"),
	run("import", "-", "--topic", "copied").with("nonsense"), run("import", "missing.ndjson", "--topic", "copied"), run("import", "-"), run("import", "-", "--topic", "nowhere", "--no-create").with(`{"specversion":"1.0","id":"1","source":"/","type":"Seen"}`),
	run("export", "--topic", "copied"), run("export", "--topic", "orders", "--from", "start", "--type", "Seen"), run("export", "--topic", "orders", "--tag", "vip", "--key-prefix", "4", "--where", "true"), run("export", "--topic", "nowhere"),

	run("send", "tally/ann", "Add", `{"N": 3}`, "--id", "three", "--state", "--expect", "none", "--meta", "actor=ann", "-o", "json"), run("send", "tally/ann", "Add", `{"N": 3}`, "--id", "three", "-o", "json"),
	run("send", "tally/ann", "Add", `{"N": -1}`), run("send", "tally/ann", "Add", `{"N": 1}`, "--expect", "9"), run("send", "tally/ann", "Unknown"), run("send", "nobody/1", "Add", "--timeout", "100ms"),
	run("state", "tally/ann", "-o", "json"), run("state", "tally/ann", "--at", "1", "-o", "json"), run("state", "tally/none"),

	run("status", "-o", "json"), run("cluster", "status", "-o", "json"), run("cluster", "add", "n2=127.0.0.1:1"), run("cluster", "drain", "n9"), run("cluster", "undrain", "n1"), run("cluster", "remove", "n9"), run("cluster", "transfer", "1", "n1"),
	run("check", "missing", "-o", "json"), run("recover", "missing"),

	post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Placed","id":"p1","data":{"n": 1.50},"metadata":{"actor":"ann"},"tags":["vip"],"schema_version":2,"time":"2020-01-02T03:04:05Z","source":"/shop"}]}`, "If-None-Match", "*"),
	post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Placed","id":"p2","data_base64":"AP8=","content_type":"application/octet-stream"}],"expectation":1}`),
	post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Paid"}]}`, "If-Match", `"1"`), post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Paid"}],"expectation":"none"}`),
	post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Paid","data":"x"}]}`, "Idempotency-Key", "pay-1", "If-Match", "*"), post("POST /v1/streams/web/a%2Fb/events", `{"events":[{"type":"Paid","data":"x"}]}`, "Idempotency-Key", "pay-1", "If-Match", "*"),
	post("POST /v1/topics/web/events", `{"key":"k","events":[{"type":"Seen","id":"s"}]}`), post("POST /v1/topics/nowhere/events?no_create=true", `{"events":[{"type":"Seen"}]}`),
	post("POST /v1/topics/web/events", `{"specversion":"1.0","id":"c1","source":"/shop","type":"Seen","subject":"ce","data":{"by":"me"}}`, "Content-Type", typeEvent),
	post("POST /v1/topics/web/events", `[{"specversion":"1.0","id":"c2","source":"/shop","type":"Seen","subject":"ce"},{"specversion":"1.0","id":"c3","source":"/shop","type":"Seen","subject":"cf"}]`, "Content-Type", typeEvents),
	post("POST /v1/streams/web/note/events", "call back", "Content-Type", "text/plain", "Ce-Type", "Noted", "Ce-Id", "n1", "Ce-Source", "/me"),
	post("POST /v1/commits", `{"command_id":"t1","streams":[{"topic":"web","key":"x","expectation":"none","events":[{"type":"Out","data":5}]},{"topic":"web","key":"y","events":[{"type":"In","data":5}]}]}`),
	post("POST /v1/commits", "nonsense"), post("POST /v1/commits", `{"nonsense":1}`), post("POST /v1/commits", "{}", "Content-Type", "text/plain"),

	httpRequest("GET /v1/streams/web/a%2Fb/events"), httpRequest("GET /v1/streams/web/a%2Fb/events?from=2&limit=1"), httpRequest("GET /v1/streams/web/a%2Fb/events?direction=backwards&limit=1"), httpRequest("GET /v1/streams/web/a%2Fb/events?from=id:p2&stale=true"),
	httpRequest("HEAD /v1/streams/web/a%2Fb/events"), httpRequest("GET /v1/topics/web/events?type=Seen&type=In&key_prefix=c"), httpRequest("GET /v1/topics/web/events?tag=vip&where=data.n%3E1"), httpRequest("GET /v1/topics/web/events?envelope=cloudevents&limit=2"),
	httpRequest("GET /v1/topics/web/events?order=recorded"), httpRequest("GET /v1/topics/web/events?from=pos:{position}"), httpRequest("GET /v1/topics/web/events", "Accept", typeLines), httpRequest("GET /v1/topics/web/events?limit=2", "Accept", typeEvents),
	httpRequest("GET /v1/topics/web/events?limit=3", "Accept", typeStream), httpRequest("GET /v1/shards/1/events?limit=2"), httpRequest("GET /v1/topics/nowhere/events"), httpRequest("GET /v1/topics/web/events?nonsense=1"), httpRequest("GET /v1/topics/web/events?from=nonsense"),
	httpRequest("GET /v1/topics/web/events", "Accept", "image/png"),

	post("POST /v1/entities/tally/bob/commands/Add?return_state=true", `{"N":2}`, "Idempotency-Key", "two", "Ce-Actor", "ann"), post("POST /v1/entities/tally/bob/commands/Add", `{"N":2}`, "Idempotency-Key", "two"),
	post("POST /v1/entities/tally/bob/commands/Add?expect=7", `{"N":2}`), post("POST /v1/entities/tally/bob/commands/Add", `{"N":2}`, "If-Match", `"7"`), post("POST /v1/entities/tally/bob/commands/Add", `{"N":-2}`),
	httpRequest("GET /v1/entities/tally/bob/state"), httpRequest("GET /v1/entities/tally/bob/state?revision=1"), httpRequest("GET /v1/entities/tally/bob/state?at=1"), httpRequest("GET /v1/entities/tally/none/state"), httpRequest("GET /v1/entities/tally/bob/events"),
	httpRequest("DELETE /v1/entities/tally/bob", "Idempotency-Key", "end"), httpRequest("GET /v1/entities/tally/bob/state"), post("POST /v1/entities/tally/bob/commands/Add", `{"N":2}`),

	post("PUT /v1/cursors/web", `{"position":"{position}"}`), post("PUT /v1/cursors/web", `{"position":"{position}"}`, "If-None-Match", "*"), httpRequest("GET /v1/cursors/web"), httpRequest("GET /v1/cursors?prefix=w&limit=3"), httpRequest("GET /v1/cursors?after=billing"),
	httpRequest("DELETE /v1/cursors/web"), httpRequest("GET /v1/cursors/web"),
	post("PUT /v1/topics/made", `{"partitions":2}`), post("PUT /v1/topics/made", `{}`), httpRequest("GET /v1/topics/made"), httpRequest("GET /v1/topics?prefix=w&limit=1"), httpRequest("GET /v1/topics?after=web"), httpRequest("GET /v1/topics/web/streams?prefix=c&limit=1"), httpRequest("GET /v1/topics/web/streams?after=ce"),
	httpRequest("GET /v1/topics/web/counts?from=-2h&to=end&buckets=2"),

	httpRequest("GET /v1/status"), httpRequest("GET /v1/cluster"), httpRequest("GET /v1/cluster/nodes/n1"), httpRequest("GET /v1/cluster/nodes/n9"), post("POST /v1/cluster/nodes", `{"node_id":"n3","peer_address":"127.0.0.1:1"}`), httpRequest("DELETE /v1/cluster/nodes/n3"), httpRequest("DELETE /v1/cluster/nodes/n9?accept_data_loss=true"),
	httpRequest("POST /v1/cluster/nodes/n1/undrain"), httpRequest("POST /v1/cluster/nodes/n9/drain"), httpRequest("GET /v1/shards"), post("POST /v1/shards", `{"factor":1}`), post("POST /v1/shards", `{"replicas":1}`), post("POST /v1/shards/1/move", `{"from_node_id":"n1","to_node_id":"n9"}`),
	post("POST /v1/shards/1/replicate", `{"factor":1}`), post("POST /v1/shards/1/transfer", `{"node_id":"n1"}`),
	httpRequest("GET /health"), httpRequest("GET /ready"), httpRequest("GET /version"), httpRequest("GET /"), httpRequest("GET /docs"), httpRequest("GET /openapi.yaml"), httpRequest("GET /openapi.json"), httpRequest("GET /nowhere"), httpRequest("PATCH /v1/topics"), httpRequest("GET /metrics"),
	httpRequest("OPTIONS /v1/topics", "Origin", "https://example.org", "Access-Control-Request-Method", "GET"), httpRequest("GET /v1/topics?limit=1", "Origin", "https://example.org"), post("POST /v1/topics/web/events", `{"events":[{"type":"Seen"}]}`, "Origin", "https://elsewhere.example"),
}
