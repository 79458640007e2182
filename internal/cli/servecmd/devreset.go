package servecmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/datadir"
)

// pendingReset is a data directory that --reset has moved aside. It is deleted only once the application has started,
// because a port in use, or a script whose interpreter is missing, is not noticed earlier. The zero value does nothing.
type pendingReset struct {
	dir     string
	tempDir string // a temporary directory that contains it
}

// beginReset moves a data directory aside, if it exists. It fails if the directory is in use or has other contents.
func beginReset(dir string) (pendingReset, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return pendingReset{}, nil
	}
	if err := datadir.CheckUnused(vfs.OS(), dir); err != nil {
		return pendingReset{}, withDataHint(err)
	}
	tempDir, err := os.MkdirTemp(filepath.Dir(dir), "reset-")
	if err != nil {
		return pendingReset{}, errUnwritableData(filepath.Dir(dir), err)
	}
	r := pendingReset{dir: dir, tempDir: tempDir}
	if err := os.Rename(dir, r.oldData()); err != nil {
		_ = os.Remove(tempDir) // it is empty
		return pendingReset{}, errs.New(errs.Invalid, "cannot reset %s: %w; delete its contents yourself", dir, err)
	}
	return r, nil
}

func (r pendingReset) oldData() string { return filepath.Join(r.tempDir, filepath.Base(r.dir)) }

// commit deletes the old data.
func (r pendingReset) commit(a *command.App) {
	if r.tempDir == "" {
		return
	}
	if err := os.RemoveAll(r.tempDir); err != nil {
		a.Note("gesta: cannot delete the old data: %v; delete %s yourself", err, r.tempDir)
	}
}

// undo restores the old data, in place of any directory that the failed start has created.
func (r pendingReset) undo(a *command.App) {
	if r.tempDir == "" {
		return
	}
	created, err := beginReset(r.dir)
	if err == nil {
		created.commit(a)
		err = os.Rename(r.oldData(), r.dir)
	}
	if err != nil {
		a.Note("gesta: cannot restore %s: %v; the old data is in %s", r.dir, err, r.oldData())
		return
	}
	_ = os.Remove(r.tempDir) // it is empty
}
