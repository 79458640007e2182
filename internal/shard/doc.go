// Package shard implements one replicated log of events. It validates appends, assigns offsets and revisions, and
// serves reads in a single order. It builds on package replica for Raft, package seglog for segment files and package
// index for lookups. Package cluster opens the shards of a node.
//
// Start with [Shard.Submit] in call.go, then follow an append through resolve.go, validate.go, build.go and apply.go.
// Append conditions start in conditions.go, reads in read.go, deletion in remove.go, and background work in
// maintainer.go.
//
// # Terms
//
//   - A commit is one atomic append to one or more streams. An entry is one Raft log entry, identified by its index; it
//     holds a batch of commits as a sequence of records, the first of which is a header called the prelude. An
//     [EntryDecoder] decodes consecutive entries.
//   - An offset numbers an event within the shard, and a revision within its stream. A stream's head is its newest
//     event. A tombstone is an event that marks its stream as deleted. A posting is the index's reference to an event.
//   - A snapshot (State in identifiers) is an entity's state, stored with an event. It is unrelated to a Raft snapshot.
//   - System topics hold Gesta's own data, such as subscription cursors.
//   - A segment is one file of the log, identified by its first entry index. A full segment is sealed: it becomes
//     immutable and gets an index table on disk. Unsealed segments are indexed in memory. A [SealedSegment] describes a
//     sealed segment's file to other replicas.
//   - A task is an append being processed. The resolver performs its disk lookups.
//   - A read barrier waits until all acknowledged writes are applied locally. A confirmation round is a Raft
//     ReadIndex request, which proves that the leader is still the leader.
//   - A removal record is a log entry that deletes events. A trim deletes whole segments from the start of the log.
//     Other removed events are hidden from readers at once, and stay in their file until compaction rewrites it. An
//     erasure is a removal whose files must be rewritten soon. A removal list (event.RemovalList) holds the offsets of
//     all removed events of one segment.
//   - A segment's generation is the index of the removal record for which it was last compacted, or 0. The index has an
//     unrelated generation, a counter that changes when data moves from memory to its tables.
//   - A history is one line of descent of the log, with a random ID that client positions carry. A forced recovery or a
//     restore forks a new history; see [Lineage].
//   - A replica has a voting restriction if it may have lost entries that it acknowledged; see
//     replica.VotingRestriction.
//
// # Guarantees
//
//   - An accepted commit is acknowledged only after the Raft group has committed its entry. Offsets and revisions are
//     assigned without gaps.
//   - Expectations and append conditions are validated against all committed entries and all entries that this leader
//     has proposed. A rejection is always justified; see "Replies that write nothing".
//   - A retried event ID or command ID within the deduplication window receives the original outcome. With an exact
//     expected revision, this holds indefinitely.
//   - Readers see only applied entries, in whole commits and in log order.
//
// # Structure
//
// [Core] contains all logic for validating, proposing, applying and completing calls. One goroutine drives it, and
// time, messages and completed writes are passed in as arguments, so a simulator can run several cores
// deterministically from a seed. [Stepped] wraps a Core for that purpose.
//
// [Shard] is the runtime around one Core. Its parts are:
//
//   - mainLoop, the goroutine that drives the Core, and mailbox, which carries requests to it;
//   - admission, which limits the queued appends and rejects them on a full disk;
//   - replica.Pump, the goroutine that writes entries to disk;
//   - store, through which readers on any goroutine use the log and the index;
//   - maintainer, whose goroutines preallocate, seal, compact and delete segments.
//
// The core never reads the disk. The submitting goroutine looks up the data that validation needs from sealed segments
// (stream heads and events with the same ID) before it queues the task. The index generation shows whether a segment
// was sealed in between, in which case the lookups are repeated. Unsealed data is in memory and is consulted during
// validation.
//
// # Why validating before replication is safe
//
// The log contains only accepted commits, which a leader validated before replicating them. This relies on the
// following:
//
//   - Proposals are never forwarded.
//   - A leader validates only after an entry of its own term is applied, so its index contains every entry of earlier
//     terms.
//   - Validation takes the leader's own pending proposals into account (see pendingState).
//   - The entries of one term commit in order or not at all.
//   - Each entry carries the term and first offset for which it was validated, and Apply rejects a mismatch.
//   - A change of role or term discards all validation results.
//
// # Append conditions
//
// An [event.Condition] covers a range of the log that may be long, and that ends in entries that are not committed yet.
// It is checked in two parts, which meet at search.checkedTo:
//
//   - The resolver searches the index up to the applied offset (conditionsearch.go). A search has a budget. If that is
//     exhausted, the append fails with errs.Busy and a position from which the next attempt continues. The position is
//     bound to the condition, the aliases of its types and the history; any other value restarts the search.
//   - The core searches the rest in recentEvents, an index of the newest events that this leader has numbered. If that
//     does not reach back to checkedTo, the core waits until the missing entries are applied and resolves the task again.
//     A short range that recentEvents covers is left entirely to the core.
//
// Both parts compare each candidate exactly, and report the first match. IDs are checked before conditions, so a retry
// never conflicts with its own events. Removals are checked in the core, because one may be applied after the search.
//
// # Unique values
//
// A commit states all unique values of an entity ([event.Claims]), and any tombstone releases them. If they differ from
// the recorded ones, the leader adds an event to the entity's claim stream; see package claim. It rejects the commit if
// the entity acquires a value that another has after the commit, so entities can swap values. This check also has two
// parts:
//
//   - The resolver reads the entity's newest claim event, and searches the tag index for other holders (claimsearch.go).
//   - The core overrides those results for the streams in recentClaims, which must reach back to the resolver's offset
//     (claims.go). It waits only if one of several holders has just released the value.
//
// Claim events are not part of a commit's IDs or outcome, so a retry is recognized whatever it claims. Superseded ones
// may be removed, and their hashes then leave the tag tables. A trim stops before an entity's current values.
//
// # Replies that write nothing
//
// A conflict, a duplicate's outcome or a stream head may depend on proposed entries that can still be lost, or may come
// from a leader that has been deposed without knowing it. Each such reply therefore waits until the entries proposed at
// its validation are applied, and until something after the validation confirms this replica's leadership: a later
// entry of its own being applied, or a ReadIndex round. One confirmation covers all waiting replies.
//
// # Catching up from segments
//
// A replica that is far behind is offered a [Manifest] of the leader's sealed segments (see Options.OnSnapshotOffer).
// Its host runs [Fetch] while the shard is open, closes the shard, runs [Install], reopens the shard, and calls
// ReportSnapshot on the leader's shard. Fetched files are fully verified before they receive a segment's name, are
// durable before anything depends on them, and are never fetched twice. install.go explains why Install is crash-safe.
// Package replica explains why the rest of the old log can be discarded.
//
// # Entry format
//
//	prelude | [command [reply]] [state] event … event* | [command [reply]] [state] event … event* | …
//
// A transaction has one record in place of the command and reply, and the states of all its streams.
//
// The records marked * carry the EndOfCommit flag. Package event defines the record formats, and package seglog their
// framing and checksums.
package shard
