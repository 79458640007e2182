package index

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Loc is the location of an event's record in the log.
type Loc struct {
	Entry uint64 // Raft index of the entry
	Off   uint32 // byte offset of the record in the entry's data
	Size  uint32 // size of the record's payload in bytes
}

// Event holds the indexed fields of an event. The index copies the slices.
type Event struct {
	Offset, Revision uint64
	Topic, Key, Type []byte   // at most 255 bytes for the topic and 64 KiB for the key
	Tags             []uint64 // the TagHash of each tag
	ID               uint64   // IDHash
	Loc              Loc
	Time             int64 // recorded time in Unix nanoseconds
}

// Head identifies the last event of a stream.
type Head struct {
	Revision, Offset uint64
	Time             int64 // like Event.Time; ActiveHead and SealedHead leave it zero
}

// StreamHead is the key and head of a stream in a known topic.
type StreamHead struct {
	Key []byte
	Head
}

// Posting is an event found in a stream or a topic. Revision is zero in a topic's postings.
type Posting struct {
	Offset, Revision uint64
	Loc              Loc
}

// Options specifies the index's location and memory budgets.
type Options struct {
	// Dir is the index directory. Open creates it, and empties it if its contents are unusable.
	Dir string
	// FS holds Dir and the files passed to Build and Ingest. If it is nil, the real file system is used.
	FS vfs.FS
	// BlockCacheBytes limits the block cache for ingested tables.
	BlockCacheBytes int64
	// HeadsCacheBytes limits the cache of stream heads in ingested segments. The Bloom filters of unmerged segments may
	// use an additional half of it.
	HeadsCacheBytes int64
	// IDWindow is the number of recent events whose IDs SealedIDs finds, at about 4.5 bytes of memory each. The default
	// is 10 million.
	IDWindow uint64
	// TermBytes limits the memory for the types and tags of each segment. The default is 128 MiB.
	TermBytes int
	// ReserveBytes is the disk space that building posting tables leaves free.
	ReserveBytes uint64
	// ReadOnly prevents changes to the directory. Open fails on corruption instead of emptying it, and nothing can be
	// ingested.
	ReadOnly bool
	// Listener, if not nil, receives notifications.
	Listener *Listener
}

// Listener receives notifications from the index. Any field may be nil. The functions must not block.
type Listener struct {
	// Discarded is called when an unusable directory is emptied.
	Discarded func(dir string, reason error)
	// OnCorruption is called when corruption is found. The next Open empties the directory.
	OnCorruption func(dir string, reason error)
	// Built is called after a table is written.
	Built func(BuiltTable, time.Duration)
	// Ingested is called after a table is ingested.
	Ingested func(SegmentSummary, time.Duration)
}

// defaultIDWindow is the default for Options.IDWindow.
const defaultIDWindow = 10_000_000

// Index is the index of one shard. Begin, Add, AddCommand and Reset must be called from one goroutine. Build and Ingest
// may be called from another, one at a time. All other methods are safe for concurrent use.
//
// It has three parts: the store holds the files, the viewHolder publishes which tables are readable, and the
// sealedCaches keep frequent lookups off the disk. Index itself coordinates the operations that span them.
type Index struct {
	store
	viewHolder
	sealedCaches

	generation atomic.Uint64 // see Generation
	current    *table        // the table that Add writes to; used only by the goroutine that calls Add

	ingestMu sync.Mutex // held while Pebble has a table that the view lacks
	saved    uint64     // the store version that the summary file reflects; see saveSummaries
	width    int        // number of tables per merge

	wantsTags      atomic.Bool   // Merge maintains tag tables
	wantsPostings  atomic.Bool   // Merge maintains posting tables
	postingDemand  atomic.Int64  // see postingTableDemand
	mergeRequested chan struct{} // signaled when wantsTags or wantsPostings is set
}

// Generation returns a counter that changes just before an active table is dropped. Earlier results of SealedHead and
// SealedIDs may then lack events that ActiveHead and ActiveIDs no longer return. To combine the two, read Generation
// before the sealed lookup and after the active one, and retry if it changed.
func (ix *Index) Generation() uint64 { return ix.generation.Load() }

// Begin starts the active table for a segment, which is identified by its first entry, and freezes the previous table.
// Later calls to Add go to the new table. Calling Begin again for the same segment continues its table.
func (ix *Index) Begin(segment uint64) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	if t := v.table(segment); t != nil && !t.frozen.Load() {
		ix.current = t
		return
	}
	events, streams := 0, 0
	if ix.current != nil {
		ix.current.freeze()
		events, streams = int(ix.current.rows.len()+ix.current.commands.len()), int(ix.current.streams.len())
	}
	ix.current = newTable(segment, events, streams, ix.o.TermBytes)
	ix.view.Store(v.withActive(ix.current))
}

// Add indexes committed events of the current segment, in offset order. Readers see all of them or none.
func (ix *Index) Add(events []Event) {
	if len(events) > 0 {
		ix.current.add(events)
	}
}

// AddCommand indexes the hash of a command ID (see CommandHash), so that a retried command can be recognized. offset is
// that of its commit's first event, from which Locate finds the log entry. Call it after Add for that commit. The Loc
// argument is unused, because the whole entry is read.
func (ix *Index) AddCommand(hash uint64, _ Loc, offset uint64) { ix.current.addCommand(hash, offset) }

// mergeNew appends the elements of more that are not in dst yet.
func mergeNew(dst, more []uint64) []uint64 {
next:
	for _, m := range more {
		for _, d := range dst {
			if d == m {
				continue next
			}
		}
		dst = append(dst, m)
	}
	return dst
}

// AddRemoval records that an entry of the current segment is a removal record.
func (ix *Index) AddRemoval(entry uint64) { ix.SetRemovalInfo(RemovalInfo{Removal: entry}) }

// SetRemovalInfo records the compaction and removal metadata of the current segment.
func (ix *Index) SetRemovalInfo(p RemovalInfo) {
	t := ix.current
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.Generation > 0 {
		t.removalInfo.Generation, t.removalInfo.EndOffset, t.removalInfo.EndTime = p.Generation, p.EndOffset, p.EndTime
	}
	t.removalInfo.Removal = max(t.removalInfo.Removal, p.Removal)
}
