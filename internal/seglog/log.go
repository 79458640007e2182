package seglog

import (
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Options specifies a log's location and, for a new log, its parameters.
type Options struct {
	FS  vfs.FS
	Dir string
	// Shard identifies the log. It seeds every checksum, so files from another log read as corrupt.
	Shard uint64
	// SegmentBytes is the size at which a segment of a new log is full, from 4 KiB to 1 GiB. An existing log keeps its
	// own.
	SegmentBytes int64
	// MaxBatchEntries limits the entries in one write (default 1,024). A change takes effect with the next segment,
	// because the value bounds the loss from a truncated batch.
	MaxBatchEntries int
	// OpenFiles limits the idle sealed segment files that stay open (default 256).
	OpenFiles int
	// Salvage lets Open truncate the last segment at corruption that cannot be a torn write, instead of failing with
	// errs.Corrupt. The lost entries may have been acknowledged and committed. The caller must be able to fetch them
	// elsewhere, and must distrust its log up to Truncation.HighestIndex.
	Salvage bool
	// StartSegment makes Open ignore the segments before the one that starts at this index. They may be corrupt or
	// missing, and are left unchanged.
	StartSegment uint64
	// Salt returns the random salt of each new segment. If it is nil, crypto/rand is used. Simulations set it for
	// determinism.
	Salt     func() uint64
	Listener *Listener

	frames *frameCache // that of an open log, or nil
}

const (
	minSegmentBytes = 4 << 10
	maxSegmentBytes = 1 << 30
	defaultBatch    = 1024
	maxBatchLimit   = 1 << 20
)

// normalize validates the options and fills in the defaults.
func (o *Options) normalize() error {
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes > maxSegmentBytes {
		return errs.New(errs.Invalid, "seglog: invalid segment size %d: must be between 4 KiB and 1 GiB", o.SegmentBytes)
	}
	if o.MaxBatchEntries < 0 || o.MaxBatchEntries > maxBatchLimit {
		return errs.New(errs.Invalid, "seglog: invalid batch size %d: must be between 1 and %d entries", o.MaxBatchEntries, maxBatchLimit)
	}
	if o.MaxBatchEntries == 0 {
		o.MaxBatchEntries = defaultBatch
	}
	if o.Salt == nil {
		o.Salt = randomSalt
	}
	if o.Listener == nil {
		o.Listener = &Listener{}
	}
	return nil
}

// randomSalt is the default for Options.Salt.
func randomSalt() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never returns an error; it crashes the program instead
	return le.Uint64(b[:])
}

// Listener receives notifications from the log. The functions run on the calling goroutine with locks held, so they
// must return quickly and must not call the log. Any field may be nil.
type Listener struct {
	Synced        func(elapsed time.Duration, bytes, entries int) // a batch is durable
	Rolled        func(first uint64)                              // a new segment received its first batch
	Preallocated  func(elapsed time.Duration)                     // the next segment's file is ready
	Sealed        func(first uint64)
	Truncated     func(from uint64)
	TailTruncated func(Truncation)
	Poisoned      func(error)
}

// Log is an open segment log. Append, Mark, Truncate, Trim and Close are for a single writer. Preallocate, Seal and any
// number of reads may run concurrently with it.
type Log struct {
	segmentSet // serves all reads; the other fields belong to the write side

	o       Options
	failure atomic.Pointer[errs.Error] // set once the log is poisoned or closed

	spareBytes atomic.Int64 // the size of next when PreallocatedBytes last saw it

	writing       sync.Mutex // serializes the writer's calls
	sealing       sync.Mutex // serializes Seal and segment removal; acquire after writing
	preallocating sync.Mutex // guards next; acquire after writing

	tail         *tail    // the active segment
	next         *spare   // the file for the next segment, or nil
	bulk         bool     // the previous segment had large batches; guarded by preallocating
	logFirst     uint64   // the first index of the log, as recorded on disk
	maxLostIndex uint64   // see Recovery.MaxLostIndex
	buf          []byte   // the encoded batch, reused between writes
	digests      []uint32 // of the entries being appended; see validate
	closed       bool
}

// usable returns the error that poisoned the log, if any.
func (l *Log) usable() error {
	if e := l.failure.Load(); e != nil {
		return e
	}
	return nil
}

// Usable returns nil while the log accepts writes, and an error once it is poisoned or closed.
func (l *Log) Usable() error { return l.usable() }

// poison rejects all further writes. After a failed write or fsync, the contents of the disk are unknown until the log
// is reopened.
func (l *Log) poison(action string, cause error) error {
	code, hint := errs.Unavailable, "reopen the log"
	if noSpace(cause) {
		code, hint = errs.NoSpace, "free space on the volume, then reopen the log"
	}
	e := errs.New(code, "seglog: the log in %s no longer accepts writes: failed to %s: %w; %s", l.o.Dir, action, cause, hint)
	if l.failure.CompareAndSwap(nil, e) && l.o.Listener.Poisoned != nil {
		l.o.Listener.Poisoned(e)
	}
	return l.failure.Load()
}

// publish makes the current state of the active segment visible to readers.
func (l *Log) publish() {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	next := *l.state.Load()
	next.active = l.tail.view()
	l.state.Store(&next)
}

// Shard returns the shard number that seeds the checksums.
func (l *Log) Shard() uint64 { return l.o.Shard }

// containing returns the segment that contains entry i.
func (s *state) containing(i uint64) (*segment, error) {
	if i < s.first() {
		return nil, errs.New(errs.Trimmed, "seglog: entry %d has been trimmed; the first entry is %d", i, s.first())
	}
	if i > s.active.last {
		return nil, errs.New(errs.NotFound, "seglog: entry %d does not exist yet; the last entry is %d", i, s.active.last)
	}
	return s.find(i), nil
}

// Segment describes one segment file.
type Segment struct {
	Name        string
	First, Last uint64 // Last is 0 if the segment is empty
	Term        uint64 // term of the last entry, or of the entry before an empty segment
	Bytes       int64  // size of its entries and batch headers, before compression
	Full        bool   // it accepts no more entries
	Sealed      bool
	Packed      bool // its file is compressed on this replica
	Generation  uint64
	Digest      [32]byte // set when sealed; the same on all replicas for one generation
}

// describe returns the exported description of the segment.
func (s *segment) describe() Segment {
	d := Segment{
		Name: s.name, First: s.head.first, Last: s.last, Bytes: s.end, Full: s.full(), Sealed: s.foot != nil,
		Generation: s.head.generation, Packed: s.file.packedBytes > 0,
	}
	if s.empty() {
		d.Last = 0
	}
	if d.Term = s.head.prevTerm; len(s.runs) > 0 {
		d.Term = s.runs[len(s.runs)-1].term
	}
	if s.foot != nil {
		d.Digest = s.foot.digest
	}
	return d
}

// Close writes a mark (an empty batch that proves the earlier ones complete), unless the log is poisoned, and closes
// the files. Reads in progress complete normally; later reads fail.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	var err error
	if l.usable() == nil {
		err = l.mark(l.tail.commit)
	}
	l.failure.CompareAndSwap(nil, errs.New(errs.Unavailable, "seglog: the log in %s is closed", l.o.Dir))
	l.sealing.Lock()
	defer l.sealing.Unlock()
	l.preallocating.Lock()
	defer l.preallocating.Unlock()
	if l.next != nil {
		l.next.discard(l.o.FS)
		l.next = nil
	}
	for _, s := range l.state.Load().all() {
		if cerr := s.file.release(); cerr != nil && err == nil {
			err = fmt.Errorf("seglog: close %s: %w", s.file.path, cerr)
		}
	}
	return err
}

// now returns the current time if the listener measures durations, and otherwise the zero time without reading the
// clock.
func now(l *Listener) time.Time {
	if l.Synced == nil && l.Preallocated == nil {
		return time.Time{}
	}
	return time.Now()
}
