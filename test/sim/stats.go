package sim

// Stats counts the events of a run, so that a test can verify that the run exercised something.
type Stats struct {
	// ImportedStreams counts the streams that started above revision 1.
	ImportedStreams int

	Acked, Duplicates, Conflicts, Unknown, Crashes, Killed, Elections, Truncations, Sealed, CorruptedTails, Rejected int
	// Failed transfers, shipped files and installed manifests.
	FailedTransfers, Shipped, Installed int
	// Corrupted sealed segments, corruption found by reads, segments repaired by scrubbing and at open, and salvaged
	// active segments.
	Corrupted, Detected, Repaired, RepairedAtOpen, Salvaged int
	// Proposed membership changes, leadership transfers, and removed and lost nodes.
	Changes, Transfers, Removed, Lost int
	// Committed removals, and compactions during the run.
	Removals, Compacted int
	// Schema changes recorded in the log, and appends rejected by a schema.
	SchemaChanges, Violations int
	// Written commits with conditions, and appends rejected by a condition.
	MetConditions, UnmetConditions int
	// Written commits with unique values, and commits rejected for a duplicate.
	Claims, RejectedClaims int
	// ServedReads counts the successful reads of Config.Reads.
	ServedReads int
	Reads       ReadStats
	// Backup holds the counts of a run with Config.Backup.
	Backup BackupStats
}
