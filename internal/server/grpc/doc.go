// Package grpc serves the gRPC services of api/gesta/v1 by translating their calls to the gateway. It builds on package
// rpc and inherits its guarantees.
//
// In addition, it guarantees the following:
//   - Before an append stream ends, it answers every accepted call exactly once, in any order. Calls that it did not
//     accept have not reached the log. Calls reach the gateway in the order received.
//   - A lookup stream answers each read or query once, within about a second. What it cannot finish, it reports as
//     incomplete.
//   - A connection never exceeds its limit of bytes in flight. At the limit, unary appends and commands fail with busy,
//     and streams are not read. A command stream with independent calls is always read, and fails single calls instead.
//   - A read response contains each event's bytes exactly as the gateway's reader returned them, copied once.
//   - Draining lets calls in flight finish, and ends unbounded streams with unavailable and the detail
//     reason = draining.
//
// Appends, commands, transactions, lookups and reads bypass the generated code: they work on wire bytes and
// refer to a frame's few fields by number. Start reading at [New], and then callstream.go and appendstream.go.
//
// # Frames on the hot path
//
//	AppendStreamRequest   1 calls: AppendCall{1 call_id, 2 request, 3 timeout{1 seconds, 2 nanos}}
//	AppendStreamResponse  1 replies: AppendReply{1 call_id, 2 response, 3 error{1 code, 2 message, 3 details}}
//	LookupStreamRequest   1 calls: LookupCall{1 call_id, 2 read, 3 timeout, 4 query}
//	LookupStreamResponse  1 replies: LookupReply{1 call_id, 2 read{1 responses}, 3 error, 4 query, 5 incomplete}
//	AppendResponse        1 streams{1 first_revision, 2 last_revision, 3 first_offset, 4 last_offset}, 2 position,
//	                      3 repeated, 4 created_topics
//	ReadResponse          1 events, 2 position, 3 live, 4 resolved_offset, 5 shard, 6 history
//
// Tests verify these encodings against the generated code.
package grpc
