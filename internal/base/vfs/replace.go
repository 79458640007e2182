package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"
)

// ReplaceExt is the suffix of the temporary file that Replace writes. A crash can leave one behind, which the next
// Replace removes.
const ReplaceExt = ".tmp"

// Replace atomically and durably sets the content of a small file, creating it if necessary. A crash leaves either the
// old or the new content.
func Replace(fsys FS, name string, b []byte) error {
	temp := name + ReplaceExt
	if err := fsys.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := writeNew(fsys, temp, b); err != nil {
		return err
	}
	if err := fsys.Rename(temp, name); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}

func writeNew(fsys FS, name string, b []byte) error {
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.SyncData()
	}
	return errors.Join(err, f.Close())
}
