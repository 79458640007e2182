// Package backed appends to topics whose truth is in another system.
//
// Every record over there is an event here, in that system's order, whoever wrote it; a source brings them in (package capture). An append
// is judged by the log, written over there, and answered when it has come back. So conditions, ids and conflicts are the log's own, and a
// conflict never reaches the other system.
//
// # What it promises
//
//   - Of two appends that expect the same revision one succeeds at most, unless somebody else writes the stream over there in that moment:
//     then the record stands, and the outcome says that the append was overtaken. Conflict always means that nothing was written.
//   - A repeat never writes twice, and gets the truth.
//   - An answered append is in the log.
//   - Who waits gets an answer at his deadline: that nothing was written, or that it is not known. What was written stays under way.
//
// # Why that holds
//
// One writer at a time has the right to write for the topic: who takes it over leaves marks in all parts, and judges nothing before the log
// has everything up to them, which only the shard's leader can write. Appends to one stream that expect something wait for each other. A
// writer who got no answer is given up: the next one takes over, and what has not come by then was not written, and is judged anew. The
// rules were found by visiting all states of small worlds; each is needed.
//
// A crash at any point loses callers alone: nothing is kept here that the log or the other system does not have.
//
// The Core is stepped: time, and what became of what it asked for, are its arguments. It does not know what the other system is.
package backed
