package meta

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// A corrupt meta log or snapshot is not repaired piecemeal, because the other members have the whole state and it is
// small. The member moves its files aside and starts an empty log, like a member that is far behind. It keeps its term
// and vote, and is in doubt about every entry that its log may have held (see package replica). Its leader then sends
// it entries or a snapshot. The installation intent file makes this atomic; a state with index 0 stands for an empty
// replica.
//
// This is impossible for a sole replica, without an intact hard state, or if no log file remains: there is then no peer
// to ask, or no bound on what the replica has acknowledged. Open fails with an explanation in those cases.

// quarantineDir is the subdirectory that receives the corrupt files. They are kept for diagnosis; correctness does not
// depend on them.
const quarantineDir = "damaged"

// isFileCorruption reports whether an error indicates corruption in a file.
func isFileCorruption(err error) bool {
	return errs.CodeOf(err) == errs.Corrupt && errs.As(err).Details["file"] != ""
}

// repair makes a corrupt directory usable again. If that is impossible, it returns the error with a remedy.
func (n *raftNode) repair(log seglog.Options, cause error) error {
	if !isFileCorruption(cause) {
		return cause
	}
	const unknown = "this node's Raft term and vote are lost; " + replica.LostStateRemedy
	if !replica.HasPeers(n.o.FS, n.o.Dir) {
		if replica.VerifyState(n.o.FS, n.o.Dir) != nil {
			return errUnrepairable(unknown, cause)
		}
		return errUnrepairable("no other replica exists; restore the directory "+n.o.Dir+" from the latest intact backup. Events are stored in the shards and are not affected", cause)
	}
	kept, err := replica.PrepareLogReset(log)
	if errs.CodeOf(err) == errs.Corrupt {
		return errUnrepairable(unknown, cause)
	}
	if err != nil {
		return errors.Join(cause, err)
	}
	n.o.Logger.Error("meta group log is corrupt; moving it aside and fetching the state from other members",
		"aside", filepath.Join(n.o.Dir, quarantineDir), "error", cause)
	return errors.Join(writeIntent(n.o.FS, n.o.Dir, &installation{State: newState(), Conf: kept.Conf, ConfIndex: kept.ConfIndex, MaxLostIndex: kept.MaxLostIndex}), finishInstall(log))
}

// errUnrepairable adds a remedy to an error for corruption that this node cannot repair. It preserves the file and
// offset of the cause.
func errUnrepairable(remedy string, cause error) error {
	e := errs.New(errs.Corrupt, "meta group is corrupt (%w), and %s", cause, remedy)
	for name, value := range errs.As(cause).Details {
		e = e.With(name, value)
	}
	return e
}

// quarantine moves the log and the snapshot to quarantineDir, overwriting files from an earlier corruption. It is
// idempotent.
func quarantine(o seglog.Options) error {
	quarantined := filepath.Join(o.Dir, quarantineDir)
	names, err := o.FS.List(o.Dir)
	if err == nil {
		err = o.FS.MkdirAll(quarantined)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if filepath.Ext(name) != ".seg" && name != snapshotName {
			continue
		}
		if err := o.FS.Rename(filepath.Join(o.Dir, name), filepath.Join(quarantined, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(o.FS.SyncDir(quarantined), o.FS.SyncDir(o.Dir))
}

// SalvagedMembers returns the members that can be read from the quarantined files, until the state has arrived from the
// other members. Their old addresses are this node's best guess at whom to contact.
func (n *raftNode) SalvagedMembers() []Member {
	if !n.repairing.Load() {
		return nil
	}
	members, _ := ReadTopology(n.o.FS, filepath.Join(n.o.Dir, quarantineDir))
	return members
}

// ReadTopology returns the members and shards that can be read from a closed meta directory.
func ReadTopology(fsys vfs.FS, dir string) ([]Member, []Shard) {
	c := readCatalog(fsys, dir)
	return c.Members(), c.Shards()
}

// readCatalog returns a catalog with the state of a closed directory, as far as it is readable.
func readCatalog(fsys vfs.FS, dir string) *catalog {
	s, err := loadSnapshot(fsys, dir)
	if err != nil {
		s = newState()
	}
	c := &catalog{}
	c.setState(s)
	_, _ = seglog.Verify(seglog.Options{FS: fsys, Dir: dir, Shard: group, SegmentBytes: segmentBytes}, func(e seglog.Entry, _ string, _ int64) error {
		_, err := c.applyEntry(e)
		return err
	})
	return c
}
