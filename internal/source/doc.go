// Package source brings the facts of other systems into the log.
//
// A source has a worker beside the leader of the shard that it writes to, for one term. Its core is stepped: time, what
// came, and what became of appends are its arguments, so that the simulator plays it. A thin runtime reads from the other
// system, which is behind Origin, and appends to the log.
//
// # What it promises
//
//   - A source's cursor is written in the commit of the events that it brought: no crash repeats or loses anything, and of
//     two workers one loses.
//   - A transaction over there is one commit here; one that is too large comes in ordered parts that say so.
//   - The other system is told only of what a cursor in the log says.
//   - When something is missing over there, the source stops and says what; it never begins anew in silence.
package source
