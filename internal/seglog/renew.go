package seglog

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

// renew makes durable what Open has found, before anything rests on it: the process before may have been killed in front of a sync, or the
// sync has failed, and then the system takes pages for written that the disk does not have; syncing them again does nothing. So they are
// written again. In doubt are the newest batch, the newest seal and the names, because each comes only when the one before is durable.
func (l *Log) renew(fold *folder, sc *scan) error {
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return notRenewed("sync", l.o.Dir, err)
	}
	if err := renewSeal(fold); err != nil {
		return err
	}
	t := sc.tail
	if err := vfs.Rewrite(t.file.f, sc.newest.before.end, t.end); err != nil {
		return notRenewed("rewrite the last batch of", t.file.path, err)
	}
	if sc.newest.kind == batchCut {
		return l.clear(t, t.size) // what is left of the batch that was cut, too
	}
	return syncFile(t.file)
}

func renewSeal(fold *folder) error {
	for _, f := range slices.Backward(fold.files) {
		if !f.sealed {
			continue
		}
		if _, err := f.file.acquire(); err != nil {
			return err
		}
		defer f.file.done()
		if _, err := f.file.f.WriteAt(f.seal.encode(&f.head), sealOffset); err != nil {
			return notRenewed("reseal", f.file.path, err)
		}
		return syncFile(f.file)
	}
	return nil
}

// clear makes what is behind the batches zero, up to a place in the file, and syncs it.
func (l *Log) clear(t *tail, to int64) error {
	if err := fill(t.file.f, t.end, to); err != nil {
		return notRenewed("clear the corrupt batch in", t.file.path, err)
	}
	return syncFile(t.file)
}

func syncFile(f *file) error {
	if err := f.f.SyncData(); err != nil {
		return notRenewed("sync", f.path, err)
	}
	return nil
}

func notRenewed(doing, path string, err error) error {
	if noSpace(err) { // where a file system writes to another place what is written again
		return errs.New(errs.NoSpace, "seglog: no space to %s %s: %w; free space on the volume", doing, path, err)
	}
	return errs.New(errs.Unavailable, "seglog: %s %s: %w", doing, path, err)
}
