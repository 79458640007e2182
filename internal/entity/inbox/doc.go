// Package inbox makes the delivery of commands to entities idempotent, without a time limit. It records the outcome of
// each command as a receipt in the system topic @inbox, in the shard of the target entity.
//
// Each pair of sender and target has one stream, whose newest event holds the sequence and the outcome of the pair's
// last command. [Deliver] reads it, and then writes the next receipt with the revision that it has read as a condition:
// in the commit of the decision if that has events, and otherwise on its own. A delayed attempt therefore fails once
// any other attempt has recorded an outcome.
//
// # Guarantees
//
//   - A command is accepted at most once, whether or not it writes events. The handler may be asked more than once.
//   - After Deliver has returned a refusal, no earlier attempt and no sender of an earlier term can get the command
//     accepted. Only another call of Deliver in the same or a later term leads to a new decision.
//   - A command that is marked as final has exactly one outcome: a recorded refusal is never decided again.
//   - A command is not decided after a later command of its pair has been, unless it is marked as late.
//   - If a restore rewinds a sender to before it parked a command, Deliver refuses that command again, or reports the
//     success of its late delivery.
//
// # Assumptions
//
// A sender delivers the commands of a pair one at a time, in the order of their sequences. It stores its decision to
// give up on a refused command before it sends the next one.
//
// # Retention
//
// Compaction keeps the newest receipt of each stream, and trimming deletes receipts with their segment. A receipt holds
// no payload or message, and its key consists of hashes, so erasure does not need to find it.
package inbox
