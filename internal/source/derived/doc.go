// Package derived implements derived topics, which Gesta fills by filtering, splitting, mapping or rekeying the events
// of other topics. It is a connector for package source whose upstream system is Gesta itself.
//
// # Guarantees
//
//   - The results of every selected event are written exactly once, because the checkpoint (a position in each input
//     shard) is stored in the same commit.
//   - The results of a stream keep its order. The results of one commit are written in one commit, unless they exceed
//     the commit limits or one of them deletes a stream that has further results.
//   - A result's ID is computed from the position of its input event, so it is the same on every attempt.
//   - If the mapping fails for an event, an event of type gesta.refused records the error and processing continues.
//   - If a shard no longer has the events after the checkpoint, the source stops and reports the gap.
//   - The stored checkpoint passes an input event within seconds, even if the event has no result.
//
// # Design
//
// A mapping (mapping.go, derive.go) turns one input event into its results. One follower per input shard applies the
// mapping and collects the results into chunks, and the feed returns each chunk as a batch. A derived topic that spans
// several shards has a worker on each. Every worker reads all input and keeps only the results for its own shard, so
// the workers need no coordination.
package derived
