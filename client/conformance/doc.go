// Package conformance tests whether a handler or a client library, written in any language, implements Gesta's
// protocols. It acts as the server and follows a script.
//
// # Handler scripts
//
// A handler attaches to a [Server] through gesta.v1.Runtime and receives the frames of a script, and its results are
// compared with the expected ones. The built-in scripts use the kind "account", which docs/guides/testing-handlers.md
// describes. Use [Parse] to load scripts for other kinds.
//
// A script has one step per line:
//
//	# …           a comment
//	requires NAME skips the script unless the handler's Hello declares the command NAME
//	> FRAME       sends a ServerFrame, written as JSON
//	< RESULT      waits for the Result with this task_id, which must match
//	credit N      waits until the handler has granted exactly N credits in addition to those in its Hello
//	drain         asks the handler to drain; it must send Goodbye or close its side of the stream
//	end           closes the connection; the handler must attach again
//
// JSON members are named as in the .proto files. The value of a "data" member is the JSON that the bytes contain; other
// bytes are written as {"base64": "…"}. A result matches if it has all expected members with the same values.
// Additional members are allowed, lists must have the same length, "*" matches any value that is present, and "*text*"
// matches a string that contains the text. A script that does not finish with drain or end has an implicit end.
//
// # Client drivers
//
// A client library is tested through a driver: a small program that translates JSON into calls of the library's public
// API. It has no retry, failover or validation logic of its own. It reads one call per line from standard input, writes
// one message per line to standard output, logs to standard error, and exits with status 0 when its input ends.
//
//	→ {"id": 7, "client": "c1", "op": "head", "topic": "orders", "key": "o-1"}
//	← {"id": 7, "result": {"revision": 3}}
//
// Calls run concurrently: the driver starts a thread or task for each one and reads the next line at once. A call
// prints any number of {"id", "item"} messages and then exactly one {"id", "result"} or {"id", "error"}. Lines can be
// several megabytes long, must not interleave, and are flushed immediately. An error has this form:
//
//	{"code": "unknown_outcome", "message": "…", "details": {"name": "value"}, "ids": ["…"]}
//
// The code and details are the server's; a rejected command has the code "rejected" and the detail "rejection_code".
// With unknown_outcome, "ids" lists the event IDs of an append or commit in order, or the ID of a command or deletion.
// An exception that is not the library's error type has the code "driver".
//
// "client" names one of several independent clients in the process. It is created by connect, which has returned before
// the client's other calls are sent. The operations follow. A member marked ? may be absent, and the library's default
// then applies. Results may have additional members.
//
//	connect        addrs, timeout_ms?, token?, token_file?, tls_ca?, tls_cert?, tls_key?  → {}
//	close                                                                   → {}
//	append         topic, key, events, expect?, command_id?                 → {revision, position, repeated}
//	commit         streams: [{topic, key, events, expect?}], command_id?    → {revisions, position, repeated}
//	head           topic, key                                               → {revision}
//	read           topic, key?, from?, limit?, follow?, backwards?, types?, batches?, take?, stall?  → items, {}
//	cursor         name                                                     → {position}
//	set_cursor     name, position, expect?                                  → {}
//	subscribe      name, concurrency?                                       → items, until close
//	release                                                                 → {}
//	execute        key, command, data, command_id?, expect?                 → {revision, reply, repeated}
//	state          key                                                      → {revision, state}
//	delete_entity  key, command_id?                                         → {revision}
//	serve          service                                                  → nothing, until close
//
// connect creates a client, which must not need a server yet. timeout_ms is the deadline of each call. token_file and
// the tls members are paths, and tls_ca enables TLS. close closes the client and ends its open calls, whose remaining
// messages are ignored.
//
// An event to append is {type, data, id?}, where data is any JSON value. expect is "any", "none", "exists" or a
// revision; for set_cursor it is a position, and for execute a revision. "revision" is the stream's last revision after
// the write, and "revisions" has one for each stream. Revisions are JSON numbers.
//
// read reads a stream if key is present, and otherwise a topic. from has the syntax of ReadRequest.from. Each event is
// printed as the item {topic, key, revision, id, type, data}. With "batches": true, each batch is instead printed as
// the item {events, position}, even if it has no events. With "take": N, the driver leaves its loop after N items, as
// an application would with break. With "stall": N, it waits inside its loop after N items, until release.
//
// subscribe prints each delivery as an item like that of read, from within the callback. The event's type then selects
// what the callback does: "Fail" throws an ordinary error, "Park" parks the event with the reason "parked by driver",
// "Later" asks for a retry after 1.5 seconds, "Block" waits for release and then returns, and any other type returns.
// release opens a gate of the client that then stays open.
//
// execute, state, delete_entity and serve use the kind "account" of the handler scripts. command is the name of one of
// its commands, and data, reply and state are JSON values.
package conformance
