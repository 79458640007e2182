// Package registry holds events against the schemas that are declared.
//
// # What it promises
//
//   - Every commit is held against all schemas that hold where its shard's log is, whatever way it came: Check is asked beside the shard's leader.
//   - Where a change of the schemas holds from is a place in the shard's log (Lead). A node that does not know the change yet waits for it.
//   - No error, count or log shows a value of the data. They name fields, rules, and what the schema says.
//   - A schema is compiled once for each change.
//   - Events that are Protobuf messages are given as JSON to whoever looks into them, and made of JSON where that is appended.
//
// # What it does not know
//
// Where shards are, how what is declared is kept, and how events are stored.
//
// # Failure
//
// What it counts is in memory, for the time in which a node leads. A crash forgets the counts, and nothing else.
package registry
