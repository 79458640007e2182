package index

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// incomingFileName is the name of the link through which a table is passed to Pebble, which then removes it.
	incomingFileName = "incoming.sst"
	// minFreeBytes is the free disk space that is required, because Pebble cannot recover from a truncated manifest.
	minFreeBytes = 8 << 20
)

// Ingest verifies all checksums of a table file and ingests it atomically and durably, replacing any earlier table of
// the segment. It then drops the segment's active table. The file is left in place; within one file system it is
// hard-linked rather than copied.
//
// Ingest returns errs.Corrupt if the file is corrupt or belongs to another segment, and errs.NotFound if it is missing;
// rebuild it in both cases. After errs.NoSpace, retry when there is space. errs.Unavailable means that the index
// directory is corrupt and will be emptied by the next Open. After any failure, the active table remains and reads
// continue to work.
func (ix *Index) Ingest(segment uint64, file string) error {
	startedAt := time.Now()
	<-ix.warm.ids
	s, err := ix.verify(segment, file)
	if err != nil {
		return err
	}
	ix.ingestMu.Lock()
	defer ix.ingestMu.Unlock()
	if err := ix.ingestFile(s, file); err != nil {
		return wrapNoSpace(fmt.Errorf("ingest index table %s: %w", file, err))
	}
	if err := ix.publish(s); err != nil {
		return err
	}
	if l := ix.o.Listener; l != nil && l.Ingested != nil {
		l.Ingested(s.SegmentSummary, time.Since(startedAt))
	}
	return nil
}

// wrapNoSpace converts ENOSPC to errs.NoSpace.
func wrapNoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return errs.New(errs.NoSpace, "%w; free disk space and retry", err)
	}
	return err
}

// verify checks every block of a table file and reads its summary.
func (st *store) verify(number uint64, file string) (*segment, error) {
	f, err := st.fs.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errs.New(errs.NotFound, "index table %s is missing and must be rebuilt", file)
	}
	if err != nil {
		return nil, err
	}
	s, err := readSummary(number, f)
	if err != nil {
		return nil, errs.New(errs.Corrupt, "index table %s is corrupt or has an unsupported version, and must be rebuilt: %w", file, err).With("file", file)
	}
	return s, nil
}

// readSummary verifies the block checksums of the table file f, checks that it belongs to the segment with this number,
// and returns its metadata. It closes f.
func readSummary(number uint64, f vfs.File) (*segment, error) {
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, readerOptions())
	if err != nil {
		return nil, err // NewReader has closed the file
	}
	defer r.Close()
	if err := r.ValidateBlockChecksums(); err != nil {
		return nil, err
	}
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	kv := it.First()
	if kv == nil || string(kv.K.UserKey) != string(appendKey(nil, number, kindSummary)) {
		return nil, fmt.Errorf("index file does not belong to segment %d", number)
	}
	v, _, err := kv.Value(nil)
	if err != nil {
		return nil, err
	}
	s := &segment{}
	return s, s.decode(number, v)
}

// ingestFile links the table file under a temporary name and passes that to Pebble.
func (ix *Index) ingestFile(s *segment, file string) error {
	if ix.corrupt.Load() {
		return errs.New(errs.Unavailable, "index in %s is corrupt; restart the server to rebuild it from the log", ix.o.Dir)
	}
	if du, err := ix.fs.GetDiskUsage(ix.o.Dir); err == nil && du.AvailBytes < minFreeBytes {
		return errs.New(errs.NoSpace, "only %d bytes are free on the disk of %s, but %d are required; free space and retry", du.AvailBytes, ix.o.Dir, minFreeBytes)
	}
	tmp := ix.fs.PathJoin(ix.o.Dir, incomingFileName)
	if err := ix.fs.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := vfs.LinkOrCopy(ix.fs, file, tmp); err != nil {
		return err
	}
	return ix.guardManifestWrite(func() error {
		if ix.sealed(s.Segment) == nil {
			return ix.db.ingest(tmp)
		}
		return ix.db.replace(tmp, appendKey(nil, s.Segment, 0), appendKey(nil, s.Segment, kindEnd))
	})
}

// publish makes an ingested segment visible and then drops its active table. While both exist, the table shadows the
// segment for readers and is used to update the caches.
//
// The order matters. Once the head cache's generation increases, heads that were looked up in older segments are
// rejected, so they cannot replace the heads that are inserted next.
func (ix *Index) publish(s *segment) error {
	t := ix.view.Load().table(s.Segment)
	if t == nil {
		ix.heads.markPartial()
	}
	ix.version.Add(1)
	ix.change(func(v *view) *view { return v.ingested(s) })
	generation := ix.heads.generation.Add(1)
	if err := ix.updateCaches(s); err != nil {
		return err
	}
	if t == nil {
		ix.heads.clear()
	} else {
		t.freeze()
		ix.cacheHeads(t, generation)
	}
	// Increase the generation before dropping the table. A reader that finds it unchanged after its lookups saw the
	// table, and from now on SealedHead and SealedIDs cover all of the table's events.
	ix.generation.Add(1)
	if t != nil {
		ix.change(func(v *view) *view { return v.withoutActive(s.Segment) })
	}
	return nil
}
