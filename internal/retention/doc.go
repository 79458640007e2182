// Package retention enforces retention policies and carries out deletions and GDPR erasures. A [Worker] runs on each
// shard's leader. It compares the log with the topics' policies and asks the shard to remove the events that have
// expired or been superseded.
//
// Start with [Retention.RunOnLeader] in retention.go and the job list in jobs.go. plan.go decides which events have
// expired, and trim.go and expire.go delete them. compaction.go deletes superseded events, and erasureservice.go,
// erase.go and erasejob.go implement erasure, and eraseactions.go extends it to an entity's timers and actions.
// policies.go reads the policies from the cluster's metadata, and topics.go has the operations on whole topics.
// causes.go records why events are removed, and losses.go reads that. receipts.go lists erasures, and facts.go collects
// the facts from which package receipt computes their receipts.
//
// # Terms
//
//   - A policy ([Policy]) is a topic's keep setting. A job is one kind of retention work, and a round runs each job
//     once.
//   - A segment is one file of a shard's log, described by a shard.SegmentStats. The open segment receives appends; all
//     others are sealed. To roll is to seal the open segment early.
//   - Trimming deletes whole segments from the start of the log. An expiry deletes one topic's oldest events from
//     segments that cannot be trimmed. Compaction deletes individual events that a newer event or snapshot has
//     superseded.
//   - A removal is the log record that deletes events. They are hidden from readers at once, and leave the disk when
//     their segment is deleted or rewritten. A selection is the set of events collected for the next removal.
//   - A deletion removes a stream's events. An erasure also sets a deadline for rewriting the files. Its receipt lists
//     the parties ([receipt.Holder]) that may still have a copy.
//   - A reader is a subscription or the source of a derived topic. Its retention hold is how long it may delay the
//     deletion of events that it has not processed. A parked event is one that it has set aside after a failed
//     delivery. A [Blocker] is a reader that blocks deletion.
//   - The deduplication window is the period in which a shard recognizes a retried append by its event IDs.
//   - A cursor is the stream in the system topic @cursors that stores the checkpoint of a subscription or source.
//
// # Guarantees
//
//   - An event is deleted only if a policy or an explicit request selects it. A topic without a policy keeps
//     everything, and does not delay the deletion of other topics' events.
//   - All state is stored in the log and in the topic resources, so the worker of the next term resumes where the
//     previous one stopped.
//   - The jobs of a shard run sequentially, so each job sees the removals of the previous one.
//   - A failed job is retried and does not block the other jobs.
//
// # Deletion and erasure
//
// A request is recorded in the system topic @erasures, in the same commit as the stream's tombstone, so that an
// ordinary client append never removes anything. The newest event of each @erasures stream holds the progress of one
// request. First, the events are hidden from readers. Once their IDs have left the deduplication window, a removal
// record causes the files to be rewritten. Each node reports the last removal applied to its files, and the erasure
// receipt is computed from those reports. A crash between two steps repeats the last step, which is idempotent.
//
// # Out of scope
//
// Package shard hides events and rewrites files. Applying policies and authorizing requests are handled by other
// packages. Package holders finds the subscriptions, derived topics and backups that need or have copies of events.
// Package receipt decides what a receipt reports, and describes how to add a kind of holder.
package retention
