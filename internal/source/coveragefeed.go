package source

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// CoverageFeed is implemented by a Feed that captures tables, so that the core can record which times the log covers.
//
// The feed's checkpoint has an entry for each table in the member "tables", in which "unread" is true until a snapshot
// is complete, and "to" is empty while the source skips existing rows. It has the member "part" within a split
// transaction. If opening the feed changes these members, its first batch has the changes.
type CoverageFeed interface {
	TableDescriber
	// Sync reads the end of the upstream log, and waits until the feed has made batches of everything before it. Unlike
	// Drain, it waits for no snapshot and causes no write.
	Sync(ctx context.Context) (SyncPoint, error)
}

// TableDescriber interprets the entries of a checkpoint's member "tables".
type TableDescriber interface {
	// DescribeTable must not block, because it runs on the worker's loop.
	DescribeTable(name string, entry []byte) TableCoverage
}

// TableCoverage describes how completely a table is captured.
type TableCoverage struct {
	// Topic is empty if the table is not captured, or shares its topic, so that no captured view can read it.
	Topic string
	// Rows is zero if the table is not captured, or has no key.
	Rows coverage.Rows
	// NeedsSnapshot is set if the log lacks rows or changes until a snapshot has ended.
	NeedsSnapshot bool
	// MissedChanges is set if the stream may have omitted changes while the table already needed a snapshot.
	MissedChanges bool
	// NotStreamed is set if the stream omits some kinds of changes.
	NotStreamed bool
	// SkipsRows is set if the source starts to capture tables without their existing rows.
	SkipsRows bool
	// ContinuesImport is set if an import supplies those rows before the source moves to its final topic.
	ContinuesImport bool
	// SnapshotLeads is set if the table's snapshots can include transactions that the stream delivers later.
	SnapshotLeads bool
	// Collations is the value of coverage.Record.Collations. It is immutable.
	Collations map[string]coverage.Collation
	// TimeZone is the database's name for its default time zone.
	TimeZone string
}

// Reread describes a snapshot whose rows are all committed, and whose deletions follow.
type Reread struct {
	coverage.Rows
	// HasForeignRows is set if the snapshot has left rows of another source.
	HasForeignRows bool
}

// SyncPoint is the result of CoverageFeed.Sync.
type SyncPoint struct {
	// Batch is the number of the batch that completes the changes.
	Batch uint64
	// Checked is when the catalog last had no change that these batches omit. It is zero if the stream reports them all.
	Checked time.Time
	// CatalogVersion changes if DescribeTable may return another result for the same entry.
	CatalogVersion uint64
}
