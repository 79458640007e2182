package meta

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

// A damaged log, or snapshot, of one member is not mended piece by piece: the others have the whole state, and it is small. The member sets
// aside what it has and begins its log anew, as a member that was left far behind, with its term and vote, and with a doubt about all
// that its log can have held (see package replica). Its leader then gives it entries or the state. The note that Install begins with
// makes it one step: a state with index 0 stands for nothing at all.
//
// Alone, or without a whole hard state, or when no file of the log is left, there is nobody to ask, or no bound to what this replica has
// acknowledged: then it is not opened, and says so.

// asideDir is the folder in the meta group's folder with what was damaged. It is kept for who looks for the cause; nothing rests on it.
const asideDir = "damaged"

// damaged tells that an error is of bytes on disk.
func damaged(err error) bool {
	return errs.CodeOf(err) == errs.Corrupt && errs.As(err).Details["file"] != ""
}

// mend makes the folder open again after damage, and gives the error with what to do when that cannot be.
func (m *Meta) mend(log seglog.Options, cause error) error {
	if !damaged(cause) {
		return cause
	}
	const unknown = "this node's Raft term and vote are lost; " + replica.Remedy
	if !replica.HasPeers(m.o.FS, m.o.Dir) {
		if replica.VerifyState(m.o.FS, m.o.Dir) != nil {
			return hopeless(unknown, cause)
		}
		return hopeless("no other replica exists; restore the directory "+m.o.Dir+" from the latest intact backup. Events are stored in the shards and are not affected", cause)
	}
	kept, err := replica.Forget(log)
	if errs.CodeOf(err) == errs.Corrupt {
		return hopeless(unknown, cause)
	}
	if err != nil {
		return errors.Join(cause, err)
	}
	m.o.Logger.Error("meta group log is corrupt; moving it aside and fetching the state from other members",
		"aside", filepath.Join(m.o.Dir, asideDir), "error", cause)
	return errors.Join(writeNote(m.o.FS, m.o.Dir, &installation{State: newState(), Conf: kept.Conf, ConfIndex: kept.ConfIndex, Doubt: kept.Doubt}), finishInstall(log))
}

// hopeless says what to do about damage that this node cannot mend; the file and the offset stay those of the cause.
func hopeless(what string, cause error) error {
	e := errs.New(errs.Corrupt, "meta group is corrupt (%w), and %s", cause, what)
	for name, value := range errs.As(cause).Details {
		e = e.With(name, value)
	}
	return e
}

// moveAside puts the log and the snapshot into the folder for what was damaged, in place of what an earlier damage has left there. It may
// be done again.
func moveAside(o seglog.Options) error {
	aside := filepath.Join(o.Dir, asideDir)
	names, err := o.FS.List(o.Dir)
	if err == nil {
		err = o.FS.MkdirAll(aside)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if filepath.Ext(name) != ".seg" && name != snapshotName {
			continue
		}
		if err := o.FS.Rename(filepath.Join(o.Dir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(o.FS.SyncDir(aside), o.FS.SyncDir(o.Dir))
}

// Remains are the members that can be made out in what was set aside, while the group's state has not come from the others yet: where
// they were then is the best that this node knows about whom to ask.
func (m *Meta) Remains() []Member {
	if !m.mending.Load() {
		return nil
	}
	members, _ := In(m.o.FS, filepath.Join(m.o.Dir, asideDir))
	return members
}

// In reads what can be made out in a folder of the meta group that nobody has open: the members, and the shards.
func In(fsys vfs.FS, dir string) ([]Member, []Shard) {
	m := stateIn(fsys, dir)
	return m.Members(), m.Shards()
}

// stateIn is a Meta that only has the state of a folder that nobody has open, as far as it can be made out.
func stateIn(fsys vfs.FS, dir string) *Meta {
	s, err := loadSnapshot(fsys, dir)
	if err != nil {
		s = newState()
	}
	m := &Meta{}
	m.keep(s)
	_, _ = seglog.Verify(seglog.Options{FS: fsys, Dir: dir, Shard: group, SegmentBytes: segmentBytes}, func(e seglog.Entry, _ string, _ int64) error {
		_, err := m.fold(e)
		return err
	})
	return m
}
