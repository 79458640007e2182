// Package derived makes topics of other topics: a source whose other system is Gesta.
//
// # What it promises
//
//   - Every event that the declaration wants has its results in the derived topic, exactly once: the cursor, a
//     position in each shard that is read, is written in their commit.
//   - The results of a stream come in its order. Those of a commit are in one commit, unless they are more than a
//     commit takes, or one of them ends a stream that goes on.
//   - A result has an id that comes from the place of its event, so that it is the same however often it is made.
//   - What cannot be made becomes an event that says so, of type gesta.refused, and the others go on.
//   - When a shard no longer has what follows the cursor, the topic stops and says what is missing.
//
// # How it is made
//
// A mapping says what becomes of an event. For each shard that is read a follower does so, and gathers results in
// pieces, each of which is a commit; the feed hands them out. A derived topic that lies on several shards has a
// worker in each, which reads everything and makes what lies in its own shard: so none has to ask another.
package derived
