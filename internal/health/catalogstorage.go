package health

var retentionProblems = section{
	title: "Retention and erasure",
	entries: []Definition{{
		code: EntitiesExpiring, Kind: "topic", Severity: Warning, Advice: true,
		meaning: `
A topic with entities has the limit ~keep.age~, ~keep.bytes~ or ~keep.events~. **An entity whose events have all expired
starts again from an empty state,** and one that has lost some can fail with ~trimmed~. The problem does not delay the
deletion. A new policy waits for one hour, unless it was applied with ~--now~.`,
		remedy: "replace the limits with ~keep.state~, or accept the loss with ~keep.expire_entities: true~",
		details: `
- To keep the states, remove the limits and apply the topic. That stops the expiry, but only a
  [backup](restore-runbook.md) has the events that are already deleted. To bound the topic's size, use
  [~keep.state~](../guides/retention-and-compaction.md#compaction-by-snapshot).
- If the entities are meant to expire, as sessions are, add ~expire_entities: true~ to ~keep~.`,
	}, {
		code: RetentionStalled, Kind: "shard", Severity: Warning,
		meaning: `Expired events are not deleted, or are still in a node's files after a day. Failures are retried.`,
		remedy:  "correct the cause; retention resumes automatically",
		details: `
A rewrite needs room for one segment and its index. Resolve any [corrupt](#replica_corrupt) or
[stopped](#replica_stopped) replica first. Rewrites wait for index merges, so check the disk if a merge makes no
progress.`,
	}, {
		code: ErasureStalled, Kind: "shard", Severity: Error,
		meaning: `An erasure makes no progress, so its receipt stays incomplete.`,
		remedy:  "correct the cause; the erasure resumes automatically",
		details: `The causes are the same as for [retention_stalled](#retention_stalled).`,
	}, {
		code: ErasureIncomplete, Kind: "ownership", Severity: Warning, Advice: true,
		meaning: `
A restore could not [repeat the erasure](../reference/backups.md#erasures) of an owner completely, so some of that
owner's events may be readable. The problem omits the owners' IDs, but the restore's plan lists them.`,
		remedy: "run ~gesta erasures --owner SUBJECT/ID~ for the owners in the restore's plan, correct the cause, and " +
			"repeat the request",
		details: `To repeat the request, run ~gesta erase --owner NAME/ID~.`,
	}, {
		code: RetentionPaused, Kind: "cluster", Severity: Warning,
		meaning: `
Retention is paused. **Resuming deletes the expired events at once, including events that you have just restored.**`,
		remedy: "check the policies, then run ~gesta topics resume-retention --all~, which deletes the expired events",
		details: `
Before you resume, run ~gesta apply --dry-run --now FILE~ to see what a topic's policy deletes and which readers are
affected.`,
	}, {
		code: RetentionHoldExpiring, Kind: "topic", Severity: Warning,
		meaning: `
A subscription or derived topic has used half of its [retention
hold](../guides/retention-and-compaction.md#lagging-readers). When the hold expires, the events are deleted and the
reader stops with ~trimmed~.`,
		remedy: "let the reader catch up, or extend its hold",
		details: `
Increase a subscription's ~hold~ only if the disk has room. If you delete the reader instead, **the events expire
without reaching it**.`,
	}},
}

var backupProblems = section{
	title: "Backups",
	intro: `Start with ~gesta backup status~ and ~gesta backup list~.`,
	entries: []Definition{{
		code: BackupStalled, Kind: "backup", Severity: Error,
		meaning: `Uploads fail or hang, so losing all nodes would lose everything since the recovery point.`,
		remedy:  "correct the cause; uploads resume automatically",
		details: `
Check the store, its credentials, its mount and the backup's secrets. The alert also fires if the recovery point is 15
minutes old. Raise that threshold if the backup's ~every~ is longer.`,
	}, {
		code: BackupStopped, Kind: "backup", Severity: Error,
		meaning: `
The backup has [diverged](../reference/backups.md#diverged-backups): two clusters wrote to one timeline, or this one
started from an old copy.`,
		remedy: "see ~gesta backup status --backup SUBJECT~",
		details: `
Stop the wrong cluster, and run ~gesta backup resume --new-timeline~ on the right one. The old timeline stays
restorable, but **events that only the wrong cluster accepted are not merged**.`,
	}, {
		code: BackupPaused, Kind: "backup", Severity: Warning,
		meaning: `The backup is paused.`,
		remedy:  "run ~gesta backup resume --backup SUBJECT~",
	}, {
		code: BackupCorrupt, Kind: "backup", Severity: Error,
		meaning: `Objects are missing or corrupt. The cluster uploads them again if it still has their data.`,
		remedy:  "run ~gesta backup verify --backup SUBJECT~",
		details: `Also check that no lifecycle rule deletes or archives current objects.`,
	}, {
		code: BackupGap, Kind: "backup", Severity: Warning,
		meaning: `
Events were deleted before they were uploaded, during an outage or a pause, or objects were lost. Times before and after
the gap can be restored.`,
		remedy: "see ~gesta backup status --backup SUBJECT~ for the times that cannot be restored",
		details: `
The problem ends when the gap leaves the window, or with ~gesta backup resume --new-timeline~. Neither makes the times
in the gap restorable.`,
	}, {
		code: BackupInflated, Kind: "backup", Severity: Warning, Advice: true,
		meaning: `
In the backup, the segments that erasures have replaced take more than twice the space of the current segments.`,
		remedy: "if erased events may stay on disk for longer, set ~erase_every~ on all nodes, for example to 7d, and " +
			"erase without ~--now~",
		details: `
The advice ends when [~erase_every~](../reference/erasure-and-retention.md#scheduled-rewrites) is at least ~1d~, or when
the replaced segments expire.`,
	}, {
		code: BackupUnverified, Kind: "backup", Severity: Warning,
		meaning: `No verification has finished for two days.`,
		remedy:  "run ~gesta backup verify --backup SUBJECT~",
		details: `The command reports the error. The credentials must allow listing and reading objects.`,
	}, {
		code: BackupExpiryFailing, Kind: "backup", Severity: Warning,
		meaning: `
The backup cannot delete expired objects, so the repository keeps growing, and erased events outlive the window.`,
		remedy:  "allow the backup to delete its objects",
		details: `Check the credentials, object locks and the bucket policy. Expiry is retried every hour.`,
	}},
}
