package health

const freeSpaceRemedy = "enlarge the volume or free space on it; never delete files in the data directory; " +
	"preview a retention policy with ~gesta apply --dry-run~, and use ~keep.state~ for entities, which limits would reset"

var nodeProblems = section{
	title: "Nodes",
	entries: []Definition{{
		code: NodeDown, Kind: "node", Severity: Error,
		meaning: `
A member sends no heartbeats. Other nodes take over its leadership of each shard that still has a quorum.`,
		remedy: "start the node or restore its network; if it is permanently lost, run ~gesta cluster remove SUBJECT~",
		details: `
1. If you cannot reach the node either, see [GestaDown](#gestadown).
2. If you can, run ~gesta status~ against it. If it reports its peers as down, check the network between the peer ports
   (~--peer-listen~).
3. If it is permanently lost, [replace it](clustering.md#replace-a-lost-node). Shards that still have a quorum lose no
   events, but **the files of its SQLite subscriptions are lost** with it.`,
	}, {
		code: NodeNotReady, Kind: "node", Severity: Error,
		meaning: `The node is not ready to serve requests. ~/ready~ shows the failing check and the reason.`,
		remedy:  "see the node's ~/ready~ and its log",
		details: `
- ~disk~: See [disk_full](#disk_full) and [data_directory_failed](#data_directory_failed).
- ~cluster~: The node is isolated, is catching up, or has a [stalled](#replica_stalled) or [stopped](#replica_stopped)
  replica. During a rolling upgrade, it may also be rebuilding its views, whose progress ~gesta views list~ shows. Do
  not restart other nodes until it is ready. If a [forced
  recovery](disaster-recovery.md#the-cluster-has-lost-its-quorum) has replaced its cluster, stop the node.
- ~starting~: The node is starting, and the reason lists the peers that it waits for. Startup takes longer after a crash
  or to rebuild an index. After an upgrade, it can wait for [an old member](upgrades.md#a-member-that-never-returns).
- ~draining~: The node is shutting down.`,
	}, {
		code: NodeUnchecked, Kind: "node", Severity: Warning,
		meaning: `
A running member did not report its problems. It is starting, is overloaded, or its disk hangs.`,
		remedy: "see the node's log",
	}, {
		code: RequestsFailing, Kind: "node", Severity: Error,
		meaning: `Requests keep failing on a node. The problem is only a warning while most requests succeed.`,
		remedy:  "resolve the other problems first, then see the error's code in docs/reference/errors.md",
		details: `
The subject is ~NODE/TYPE~. Two types have their own remedies:

- For ~connections~, raise the open file limit.
- For ~memory~, raise ~memory_limit~.

The other types are ~appends~, ~reads~, ~queries~, ~admin~ and ~authentication~.`,
	}, {
		code: DataDirectoryFailed, Kind: "node", Severity: Error,
		meaning: `
The data directory is not writable, was replaced, or lacks a file. A single node rejects appends while the segment that
receives them is missing.`,
		remedy: "restore the directory's mount or permissions; if files were deleted, see " +
			"docs/operations/runbook.md#data_directory_failed before you stop the node",
		details: `
- If files were moved, move them back. If only ~lock~ was deleted, restart the node.
- A cluster repairs missing sealed segments. For other files, [replace the node](clustering.md#replace-a-lost-node).
- **Stopping a single node loses the deleted files that it still has open.** First export what it can read, and check
  the recovery point in ~gesta backup status~. Then [restore the backup](backup-and-restore.md).`,
	}, {
		code: ConfigurationInvalid, Kind: "node", Severity: Warning,
		meaning: `
The configuration file, a TLS file, ~admin_token_file~ or the ~webhooks~ file can no longer be loaded, so the node would
not start. A certificate that is not valid yet is also reported, and so is a renewed one that no longer matches
~tls.peer_ca~ or the peer address.`,
		remedy: "correct the file before the node restarts; the check repeats every 30 seconds",
	}, {
		code: ResourceUnusable, Kind: "resource", Severity: Warning,
		meaning: `
A node cannot read a secret of a source, subscription, backup or issuer, or cannot connect with that secret. The
resource may still work on another node, over an open connection or with cached keys, but would fail after a failover or
a restart. The cause names the node.`,
		remedy: "correct the node's secret or its access to the external system; a rejected login is retried " +
			"automatically, or at once if you resume the resource",
		details: `
The probe logs in to a database or a broker, opens a backup's repository, or fetches an issuer's keys. In a cluster, it
also connects to a webhook, without sending a request. It skips paused and disabled resources.

The probe logs in again every 5 minutes, and within seconds of a change to the definition or a secret. A rejected login
is [retried with a backoff](../guides/managing-resources.md#rejected-logins), so that it does not lock the account, and
the problem lasts until that node has logged in. You can resume a resource even if it is not paused.`,
	}, {
		code: PeerRejected, Kind: "node", Severity: Warning,
		meaning: `The node keeps rejecting a peer.`,
		remedy:  "correct the rejected node's certificate, cluster or address, or stop it",
		details: `
If the peer was removed from the cluster, stop it. If two processes use one node ID, a machine or data directory was
cloned. Move the clone's directory aside, and start the clone with an empty directory and another ~--node-id~.`,
	}, {
		code: ClockSkew, Kind: "node", Severity: Warning,
		meaning: `
The node's clock differs from most others by more than half a second. Recorded times come from the leader's clock, so a
node that differs from the majority by a second does not lead.`,
		remedy:  "synchronize the clocks with NTP",
		details: `Check ~chronyc tracking~, and slew the clock rather than step it.`,
	}, {
		code: DiskFilling, Kind: "node", Severity: Warning, Advice: true,
		meaning: `The disk [is predicted](storage.md#prevent-a-full-disk) to reach ~min_free_disk~ within a week.`,
		remedy:  freeSpaceRemedy,
		details: `
If ~gesta_shard_log_disk_bytes~ and ~gesta_shard_index_bytes~ account for the growth, you can also [compress
sooner](storage.md#compression) or [delete events](storage.md#delete-events). **Retention limits reset entities and
delete the rows of views.** If those metrics do not account for the growth, find out what else writes to the volume.`,
	}, {
		code: CompressionStalled, Kind: "shard", Severity: Warning, Advice: true,
		meaning: `
A node cannot [compress](storage.md#compression) a segment, and retries every minute. The segment is unchanged.`,
		remedy: "correct the cause; compression resumes automatically",
		details: `
Compression needs room for one segment. If the cause reports no progress, check the disk. Erasures and retention wait for
a compression that hangs, and raise ~erasure_stalled~ or ~retention_stalled~.`,
	}, {
		code: DiskLow, Kind: "node", Severity: Warning,
		meaning: `Free space is below twice ~min_free_disk~.`,
		remedy:  freeSpaceRemedy,
		details: `
See [Free disk space](storage.md#free-disk-space). You can also [move a shard](clustering.md#move-a-shard) to another
node.`,
	}, {
		code: DiskFull, Kind: "node", Severity: Error,
		meaning: `Free space is below ~min_free_disk~. Appends fail with ~no_space~ unless another node can lead.`,
		remedy:  freeSpaceRemedy,
		details: `
The node resumes automatically [when it has space](storage.md#disk-full). Do not set retention limits on a topic with
entities, because **[they lose their state](#entities_expiring)**.

**A source that exceeds its ~wal_limit~ can drop its slot after five minutes, which loses unread outbox events
permanently.** First [pause it](storage.md#disk-full) with ~gesta sources pause NAME~, without ~--drain~.`,
	}, {
		code: CertificateExpiring, Kind: "certificate", Severity: Warning,
		meaning: `
A certificate is in its last 30 days, or in the last quarter of a shorter lifetime. The check covers the node's
certificates, the CAs in their chains, the peer CA, and the client CA that expires last. After expiry, existing
connections continue but new connections fail.`,
		remedy: "replace the certificate's files; the node reloads them",
		details: `
Replace them on every node. If the problem remains, see [configuration_invalid](#configuration_invalid).`,
	}, {
		code: TokenExpiring, Kind: "token", Severity: Warning,
		meaning: `A token is in its last 30 days, or in the last quarter of a shorter lifetime.`,
		remedy:  "replace the token with ~gesta tokens rotate NAME~, or revoke it if it is unused",
		details: `Distribute the new secret to its clients. The problem ends when the token expires.`,
	}, {
		code: AuditGap, Kind: "node", Severity: Warning,
		meaning: `
The node could not store a record in the [audit log](audit.md), usually because its shard had no leader.`,
		remedy:  "save the lines with \"audit record not stored\" from the log of node ~SUBJECT~",
		details: `The problem ends after 24 hours, or when the node restarts.`,
	}},
}

var shardProblems = section{
	title: "Shards and replicas",
	intro: `Shard 0 is the meta group. A replica's subject is ~NODE/SHARD~.`,
	entries: []Definition{{
		code: NoLeader, Kind: "shard", Severity: Error,
		meaning: `
The shard cannot commit. A normal [failover](../concepts/durability-and-fault-tolerance.md) takes about a second, so
this problem usually means that a majority of the shard's voters are down, disconnected, stopped or out of space. An
isolated node reports the problem too, so the alert fires only if most nodes agree. A shard with one voter also reports
it while its disk is very slow.`,
		remedy: "start the shard's stopped nodes, and check the load, disk and network of running ones; see ~gesta " +
			"cluster status~",
		details: `
Resolve the problems of the shard's nodes and replicas first. If the nodes are permanently lost, see [Disaster
recovery](disaster-recovery.md). **It can lose acknowledged events,** including outbox events that the database no
longer has.`,
	}, {
		code: QuorumAtRisk, Kind: "shard", Severity: Warning,
		meaning: `The shard loses its quorum if another node fails.`,
		remedy:  "bring the missing voters back before you stop another node; see ~gesta cluster status~",
		details: `
The cause names the voter. Start it, free its disk, or [replace it](clustering.md#replace-a-lost-node).`,
	}, {
		code: UnderReplicated, Kind: "shard", Severity: Warning,
		meaning: `The shard has fewer replicas than its replication factor, or a new replica cannot join.`,
		remedy: "add or start a node, cancel a move with ~gesta shards cancel SUBJECT~, or lower the factor with " +
			"~gesta shards replicate SUBJECT N~",
		details: `
With a lower factor, the shard tolerates fewer failures. See also [Move a shard](clustering.md#move-a-shard).`,
	}, {
		code: ReplicaLagging, Kind: "replica", Severity: Warning,
		meaning: `The replica is more than a minute behind, and cannot become the leader.`,
		remedy:  "check the node's disk and network",
		details: `
If the node's ~rate(gesta_catch_up_fetched_bytes_total[5m])~ is above 0, it is fetching segments; wait. Otherwise check
its [disk](#gestasyncslow), CPU and network (~rate(gesta_peer_messages_dropped_total[5m])~).`,
	}, {
		code: ReplicaStalled, Kind: "replica", Severity: Error,
		meaning: `The replica has entries to apply and does not advance, or it keeps rejecting appends.`,
		remedy:  "check the node's disk, its network and its log",
		details: `
The usual cause is a full or hung disk; check ~dmesg~. If the replica is the leader, check the other voters. The replica
resumes automatically.`,
	}, {
		code: ReplicaStopped, Kind: "replica", Severity: Error,
		meaning: `
The replica failed to open, or a write to its log failed. Acknowledged events are safe, and other nodes continue to
serve the shard.`,
		remedy: "correct the cause, then restart the node",
		details: `
1. Check the cause and ~dmesg~.
2. If the disk is healthy again, restart the node.
3. Otherwise save a copy of the data directory, and [replace the node](clustering.md#replace-a-lost-node) or, for a
   single node, [restore a backup](backup-and-restore.md). **A restore loses the events after the backup's recovery
   point.** Entities, timers and views return to that time, and an outbox cannot deliver those events again.`,
	}, {
		code: ReplicaCorrupt, Kind: "replica", Severity: Error,
		meaning: `A segment is corrupt and has not been repaired from another replica.`,
		remedy: "check the disk, and see docs/operations/corruption.md; a sealed segment is checked again every " +
			"minute, and other files after a restart",
		details: `
Start any nodes that are down, so that the replica can fetch their copy. The problem ends once a sealed segment is
intact. After any other repair, restart the node.`,
	}, {
		code: WorkerStalled, Kind: "worker", Severity: Error,
		meaning: `
A background worker on a shard's leader has panicked, or has made no progress for a minute. The subject names the worker
and the shard, as in ~schemas/1~. The workers for timers, retention and the erasure of owners raise ~timers_stalled~,
~retention_stalled~ and ~erasure_stalled~ instead.`,
		remedy: "correct the cause; the worker resumes automatically",
		details: `
- If the worker hangs, check the node's disk and the external systems that it uses. If they are healthy, restart the
  node.
- A panic is a bug, so report it with the stack trace from the node's log. The worker restarts within ten seconds, and
  the problem ends when it has run for a minute without another panic.`,
	}},
}
