// Package replica implements one member of a Raft group on top of etcd's raft library. Raft entries are stored directly
// in a segment log (package seglog); there is no separate write-ahead log. Each shard and the meta group run one
// [Replica] per node.
//
// Start with replica.go (the step loop) and disk.go (storage). The rest of this comment explains the safety rules that
// the package adds to Raft, which assumes that a disk never loses data.
//
// # Terms
//
//   - The owner is the caller that drives a Replica and its Disk: a shard or the meta group.
//   - The hard state is the term, vote, configuration and voting restriction, which are stored outside the log.
//   - A batch is a group of entries that is written with one fsync. A mark is a write that follows the last batch when
//     the log is idle, and proves that the batch was synced. A sealed segment is a log file that is no longer appended
//     to.
//   - A voting restriction limits the votes of a replica that may have lost acknowledged entries. The hard state
//     records it in MaxLostIndex and MaxLostTerm.
//   - A run is one incarnation of a replica, from Open to Close, with a random run ID. The file that stores the IDs
//     is named "openings".
//   - A stale copy is a replica directory that was restored from an earlier copy.
//   - A fingerprint is a checksum of an entry's content. A stamp is the data that this package adds to a Raft message:
//     the sender's run ID, its last index and a fingerprint.
//   - A side-channel message is a pre-vote with a special context, which replicas exchange without passing it to Raft.
//   - A [Pump] stores a replica's writes on its own goroutine, and [WriteScheduler] limits how many pumps of a node
//     write at once.
//
// # Guarantees
//
// An entry is acknowledged to the group only after it is on stable storage (Write, then Wrote). Committed entries are
// applied once per open, in order and without gaps. Proposals are never forwarded: Propose either assigns the entry the
// index Next() in the current term, or has no effect.
//
// # Responsibilities of the caller
//
// The package is a deterministic state machine. The caller supplies time (Tick), sends and delivers messages, and
// stores each Write in order whenever it chooses. The contents of entries are opaque.
//
// # Storage
//
// Entries and the commit index are stored in the log. The hard state is stored in two copies in the file "hardstate",
// which is written only when it changes. Run IDs are stored in the file "openings". The hard state is written before
// the entries of the same step, so the log never has an entry from a term that the hard state has not seen. The commit
// index is never written by itself but is included in the next batch. On open it is the highest value found, clamped to
// the last index. Losing a newer value means that entries are committed again; it never loses an entry.
//
// # At most one leadership per term
//
// A replica requests votes only after its new term and its vote for itself are durable. Raft would let it request them
// immediately, because its own vote counts only once stored, but the other votes can form a majority without it. If a
// replica elected that way crashed before storing its term, it would start the same term again, receive the same votes,
// and lead the term twice, with different entries at the same index and term.
//
// # Reads
//
// Confirm obtains an index that covers every entry committed before the call. The leader proves that it still leads
// with a round of heartbeats, unless it and the requesting follower are a majority (readindex.go). No clock is involved.
//
// # The voting restriction
//
// If the last, unmarked batch is corrupt when the log is opened, that batch is truncated (see seglog). It may never
// have been acknowledged (a torn write during a power failure), or it may have been acknowledged and corrupted later.
// The two cases are indistinguishable. In a group with several voters, the replica therefore persists the highest index
// and term that the batch could have held. Until its log has caught up with this bound, the replica is restricted:
//
//   - It neither votes for a log that is older than the bound (by term, then index) nor requests real votes. The
//     exception is when every other voter has reported its log, on request, since the restart, and the candidate's log
//     is at least as new as all of them. Then no voter has the lost entries.
//   - Unless that exception applies, it ignores granted pre-votes. Otherwise it would vote for itself in ever higher
//     terms and reject the candidate that can win.
//   - It ignores a leader that was elected before the restart. That leader may count the truncated entries as stored
//     here, and Raft never lowers a match index. The replica asks the leader to transfer leadership to another voter.
//     Failing that, its silence costs the leader its quorum. A leader with no other voter to transfer to is sent a
//     newer term. A leader of a later term starts with fresh match indexes.
//
// Once the replica has caught up, Raft's own rules suffice and the restriction ends. It has caught up when its log has
// grown past the bound, or when it has an entry from a later term than the bound. Such an entry arrived after the
// truncation, from a leader that had everything committed before its term, and two logs that share an entry are
// identical up to it. The index alone would not be enough: it is only an upper bound, and if the batch header was
// corrupt it lies a maximum-size batch ahead.
//
// The replica queries the voters of K, the newest configuration it has applied, including both halves if K is joint.
// Every change of voters, even a single removal, goes through a joint configuration. To see that this is safe, let e be
// an entry that was acknowledged here, committed, and lost only here.
//
//   - Suppose e was committed under K or its successor. (It cannot be a later one: a leader proposes a change only
//     after applying the previous one, its messages mark that one as committed, and this replica acknowledges only
//     after applying and saving it.) Then a majority of one half of K has e: of K itself, of the old half of the joint
//     configuration that follows K, or, if K is joint, of the half that remains.
//   - Suppose e was committed under an earlier configuration. The entry that created K follows e in the log and was
//     committed under K's predecessor. That is the old half of K if K is joint, and otherwise a joint configuration
//     whose new half is K, or one with the same voters. A majority of those voters has both entries.
//
// In both cases, if that majority includes more than this replica, another queried voter has e and reports a log that
// contains it, so no older log gets the vote. The argument does not cover losses on several replicas, or a sole voter
// (see below).
//
// A voter reports its log only when everything it held at the time of the request is durable. Other members of the
// majority may receive e only after they have reported. But the leader that counts e as stored here has had e since it
// sent it, so its report includes e even if its own disk is slower.
//
// The request and the response carry a nonce that is generated when this replica is opened, so an outdated response
// from before the restart is ignored. A queried voter responds even if it has missed the change that made it a voter. A
// voter that is permanently gone blocks the restricted replica, and with it any group that needs that replica for a
// majority. There is no safe way to continue, because the two may be the majority that had e. The replica reports which
// voters it is waiting for (Replica.VotingRestriction), and an operator must decide.
//
// # Stale copies
//
// A stale copy of the directory looks intact but lacks entries and votes. It is detected when a peer remembers a run
// that the directory does not record (runs.go, stale.go), or when a leader counts more entries as committed here than
// the log has. From then on the replica has a restriction with no bound. The rule above applies to every log, with two
// additions. First, the replica may already have voted in any term that another voter has reached, so it votes only in
// a term later than all reported terms. Second, a leader of any term may be counting forgotten acknowledgements. Each
// leader therefore names the run whose acknowledgements it counts, and the replica accepts the leader only if it names
// none, or one since the copy was detected. The restriction ends with the first entry of that leader's term, which
// follows all committed entries.
//
// Entries are lost permanently only if the copy goes undetected, which happens when it is newer than the last run that
// the peers know. A majority that includes it continues without the forgotten entries, and new entries reuse the terms
// and indexes of entries stored elsewhere. The package therefore does not rely on Raft to decide whether two entries
// are equal (stamp.go, divergence.go, agreement.go). A leader sends a fingerprint of the entry that precedes the ones
// in its message, and the follower compares it and any overlapping entries. Two logs that share an entry by content are
// identical up to it, because every replica that accepted the entry had the same predecessors. A leader that lacks a
// locally committed entry is ignored, and such a candidate gets no vote. If both sides have committed different
// entries, the follower stops (see DivergedAtDetail).
//
// # Removed replicas
//
// When a group no longer uses a replica, its log can be deleted to reclaim space (PrepareLogDeletion). The replica may
// have been part of the majority for an entry, and a voter that missed the change may still request its vote. So its
// hard state is kept, with a restriction that covers the whole log, and the rule above applies. It also does not report
// its log until it has caught up again: other members may have deleted their logs too, and their reports would end each
// other's restriction. It rejoins like any lagging replica.
//
// # A sole voter
//
// A sole voter has no peer to query. This remains true until the group leaves the joint configuration that adds other
// voters, because it still decides alone in the old half. After truncating the last batch it continues and reports the
// truncation. A log that has lost more does not open. A sole voter sends entries only after they are durable locally.
// Otherwise learners could be ahead of it, and if they were promoted at that moment they would vote neither for it nor,
// unaware of their promotion, for each other. If corruption that looks like a torn batch leaves it behind them at that
// moment anyway, entries that only it acknowledged may be lost, and an operator must decide.
//
// # Lagging replicas
//
// For Raft, the log begins a few segments before the active one (Config.CatchUpSegments). Everything earlier is sealed,
// and therefore committed and applied, and remains available to readers. A leader offers a snapshot to a replica that
// is further behind. The snapshot consists of the state machine's data (Config.Snapshot) and the configuration as of
// its last entry. The hard state retains configurations back to the newest sealed segment, so adding a replica, which
// is itself a later entry, never has to wait for a segment to fill.
//
// The receiver does not pass the offer to Raft, which would discard the log immediately. It passes an empty append at
// the same entry, which also implies that the entry is committed. If the log has the entry, Raft acknowledges it and
// nothing is missing. Otherwise the offer is returned in Output.Offers, and the replica keeps voting and appending. Its
// owner fetches the data, closes the replica, calls Install, reopens it, and has ReportSnapshot called on the leader.
// Correctness depends neither on that call nor on the offer's delivery: a leader that gets no response for a few
// election timeouts offers again, and the response reveals the replica's position.
//
// Install discards the part of the log that diverges from the offered one. Let (i, t) be the offered entry, which is
// committed and missing from the log. (The owner checks this with Disk.HasEntry after closing the replica, because the
// log may have caught up.) Suppose that an entry above i in this log is committed, now or later, by a leader that
// counted this replica's acknowledgement. That leader and all later ones have the entry, and have or will have (i, t).
// Two logs that share an entry are identical up to it, so this log would have (i, t). It does not, so no such entry is
// needed, and an append from the leader would replace it too. The term and vote are kept, except that a term below t is
// raised to t with no vote. A restriction is also kept until the log reaches its bound, through appends or the
// installation.
//
// A replica that is not in its own configuration never campaigns. It is opened with the group's initial configuration,
// receives entries from index 1 or a snapshot, and learns the membership from them.
//
// # Corruption
//
// If a peer needs entries from a corrupt sealed segment, the log is treated as beginning after that segment, and the
// peer is offered a snapshot. Corruption in entries that this replica needs itself stops the replica (Output.Fatal).
//
// If the last segment is corrupt before its last batch, the log does not open, unless the group has several voters and
// seglog.Options.Salvage is set. Then the log is truncated at the corruption. The truncated entries may have been
// acknowledged and committed, just like a corrupt last batch, so the voting restriction applies unchanged. Its bound is
// the highest index that the segment could have held, with the term of the hard state, which no entry exceeds. The
// replica catches up as if it had never had the entries.
//
// A hard state with no intact copy does not open, because the vote is unknown and cannot be bounded. Such a replica
// must rejoin with an empty directory and a new ID, and the group removes the old ID.
//
// A directory that has been lost entirely looks like one that never existed. The owner therefore records elsewhere
// which replicas have existed and opens those without initial voters (OpenDisk), which never creates a replica. It
// records a replica after the new directory is durable and before any message is sent. After a power failure before
// that point, the directory exists, has promised nothing, and can be opened either way. After that point it also
// exists. So only a lost replica is recorded and has no directory. The same applies to the directory of a removed
// replica: a voter that missed the removal may request its vote, and a vote based on an empty log could elect a second
// leader.
package replica
