package seglog

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// makeDurable persists the data that Open found, before anything depends on it. The previous process may have been
// killed before an fsync, or the fsync may have failed. After a failure the kernel treats the pages as clean although
// the disk lacks them, so another fsync does nothing and the data must be written again. Only the newest batch, the
// newest seal and the file names can be affected, because each is written only after its predecessor is durable.
func (l *Log) makeDurable(dir *segmentDir, sc *scan) error {
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return recoveryError("sync", l.o.Dir, err)
	}
	if err := rewriteLastSeal(dir); err != nil {
		return err
	}
	t := sc.tail
	if err := vfs.Rewrite(t.file.f, sc.newest.before.end, t.end); err != nil {
		return recoveryError("rewrite the last batch of", t.file.path, err)
	}
	if sc.newest.kind == batchTruncation {
		return l.zeroTail(t, t.size) // also clear the remains of the truncated batch
	}
	return syncFile(t.file)
}

// rewriteLastSeal writes the seal of the newest sealed segment again and syncs it; see Log.makeDurable.
func rewriteLastSeal(dir *segmentDir) error {
	for _, f := range slices.Backward(dir.files) {
		if !f.sealed {
			continue
		}
		if f.file.packedBytes > 0 {
			return nil // it was durable before it got its name
		}
		if _, err := f.file.acquire(); err != nil {
			return err
		}
		defer f.file.done()
		if _, err := f.file.f.WriteAt(f.seal.encode(&f.head), sealOffset); err != nil {
			return recoveryError("reseal", f.file.path, err)
		}
		return syncFile(f.file)
	}
	return nil
}

// zeroTail zeroes the file from the end of the batches up to offset to, and syncs it.
func (l *Log) zeroTail(t *tail, to int64) error {
	if err := writeZeros(t.file.f, t.end, to); err != nil {
		return recoveryError("clear the corrupt batch in", t.file.path, err)
	}
	return syncFile(t.file)
}

// syncFile syncs a file during recovery.
func syncFile(f *file) error {
	if err := f.f.SyncData(); err != nil {
		return recoveryError("sync", f.path, err)
	}
	return nil
}

// recoveryError returns the error for a failed write or sync in Open. action is a verb phrase that the path completes.
func recoveryError(action, path string, err error) error {
	if noSpace(err) { // a copy-on-write file system needs space to overwrite data
		return errs.New(errs.NoSpace, "seglog: no space to %s %s: %w; free space on the volume", action, path, err)
	}
	return errs.New(errs.Unavailable, "seglog: %s %s: %w", action, path, err)
}
