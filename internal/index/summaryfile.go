package index

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The summary file (named "marks") caches the summaries of the ingested tables, so that Open does not have to read each
// table. It is written on Close and periodically. Open reads the summaries of tables that are missing from the file or
// have been replaced.
const (
	summaryFileName  = "marks"
	summaryFileMagic = "gstamks1"
	// summarySaveChanges is the number of changes after which the file is rewritten.
	summarySaveChanges = 256
)

// tableID identifies an ingested table. Pebble never reuses a file number.
type tableID struct{ number, size uint64 }

// ingestedTables calls f for every table in Pebble, in segment order.
func (st *store) ingestedTables(f func(id tableID, segment uint64) error) error {
	return st.db.tables(func(id tableID, key []byte) error {
		if len(key) != keyPrefixLen || key[8] != kindSummary {
			return errMalformed
		}
		return f(id, keySegment(key))
	})
}

// saveSummaries writes the summary file if there have been at least after changes since the last write. A failure only
// slows the next start.
func (ix *Index) saveSummaries(after uint64) {
	version := ix.version.Load()
	if ix.o.ReadOnly || ix.corrupt.Load() || version-ix.saved < after {
		return
	}
	ix.ingestMu.Lock()
	defer ix.ingestMu.Unlock()
	b := []byte(summaryFileMagic)
	err := ix.ingestedTables(func(id tableID, segment uint64) error {
		if s := ix.sealed(segment); s != nil {
			summary := s.append(nil)
			for _, v := range []uint64{id.number, id.size, segment, uint64(len(summary))} {
				b = binary.AppendUvarint(b, v)
			}
			b = append(b, summary...)
		}
		return nil
	})
	if err == nil && ix.writeSummaries(binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))) == nil {
		ix.saved = version
	}
}

// writeSummaries atomically replaces the summary file with b.
func (st *store) writeSummaries(b []byte) error {
	path := st.fs.PathJoin(st.o.Dir, summaryFileName)
	f, err := st.fs.Create(path+".tmp", writeCategory)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return st.fs.Rename(path+".tmp", path)
}

// savedSummaries reads the summary file. It ignores errors, because the file is only a cache.
func (st *store) savedSummaries() map[tableID]*segment {
	all := map[tableID]*segment{}
	b, err := readAll(st.fs, st.fs.PathJoin(st.o.Dir, summaryFileName))
	end := len(b) - 4
	if err != nil || end < len(summaryFileMagic) || string(b[:len(summaryFileMagic)]) != summaryFileMagic || crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return all
	}
	for in := (decoder{b: b[len(summaryFileMagic):end]}); len(in.b) > 0; {
		id, s := tableID{in.uvarint(), in.uvarint()}, &segment{}
		if s.decode(in.uvarint(), in.bytes(in.uvarint())) != nil || in.malformed {
			break
		}
		all[id] = s
	}
	return all
}

// dropSummaries removes the summary file from an index without tables. If the directory was partly emptied, Pebble
// restarts its file numbers.
func (st *store) dropSummaries() error {
	err := st.fs.Remove(st.fs.PathJoin(st.o.Dir, summaryFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, syncDir(st.fs, st.o.Dir))
}

// readAll returns the contents of a file.
func readAll(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	b := make([]byte, info.Size())
	_, err = f.ReadAt(b, 0)
	return b, err
}
