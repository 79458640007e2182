package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
)

const lockName = "lock"

// Dir is a data directory that this process has locked.
type Dir struct {
	dir      string
	fs       vfs.FS
	mu       sync.Mutex
	identity Identity // guarded by mu; see Identity
	lock     io.Closer
	lockFile fs.FileInfo // nil on a simulated file system
	checking sync.Mutex  // keeps Check from writing after Close
	closed   bool        // guarded by checking
	// Fresh is true if this process initialized the directory.
	Fresh bool
	// DropTokens is true if a forced recovery that completes during this start must revoke all tokens.
	DropTokens bool
}

// invalidSetting returns the error for a setting of the node that does not match the directory.
func invalidSetting(name, format string, args ...any) error {
	return errs.New(errs.Invalid, name+" (--"+strings.ReplaceAll(name, "_", "-")+") "+format, args...).With("field", name)
}

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// Open creates the data directory if necessary, locks it, and loads or creates the node's identity.
func Open(fsys vfs.FS, dir, nodeID string) (*Dir, error) {
	return OpenWith(fsys, dir, nodeID, RandomIncarnation)
}

// OpenWith is like Open, but takes the incarnation of a new identity from random.
func OpenWith(fsys vfs.FS, dir, nodeID string, random func() uint64) (*Dir, error) {
	if err := createDataDir(fsys, dir); err != nil {
		return nil, err
	}
	if err := checkDataDir(fsys, dir); err != nil {
		return nil, err
	}
	lock, err := lockDataDir(fsys, dir)
	if err != nil {
		return nil, err
	}
	f := &Dir{dir: dir, fs: fsys, lock: lock}
	f.lockFile, _ = os.Stat(f.Path(lockName))
	// The previous process may have been killed after renaming a file but before syncing the directory.
	if err = fsys.SyncDir(dir); err == nil {
		err = f.loadOrCreateIdentity(nodeID, random)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return f, nil
}

// CheckUnused returns an error unless dir is empty or is a data directory that no process has open.
func CheckUnused(fsys vfs.FS, dir string) error {
	if err := checkDataDir(fsys, dir); err != nil {
		return err
	}
	lock, err := lockDataDir(fsys, dir)
	if err != nil {
		return err
	}
	return lock.Close()
}

func createDataDir(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return invalidSetting("data", "cannot be created: %w", err)
	}
	// Make the new directory entry durable. If we lack permission to sync the parent, its durability is not our
	// responsibility.
	if err := fsys.SyncDir(filepath.Dir(filepath.Clean(dir))); err != nil && !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("sync the parent directory of %s: %w", dir, err)
	}
	return nil
}

// allowedInNewDir lists the entries that a directory without node.yaml may contain: leftovers from a crash during
// initialization, and files that the operating system creates.
var allowedInNewDir = []string{lockName, recoverName, identityTemp, "lost+found", ".DS_Store"}

// checkDataDir rejects a directory that is neither empty nor a data directory. It runs before anything is written.
func checkDataDir(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return invalidSetting("data", "cannot be read: %w", err)
	}
	if slices.Contains(names, restoringName) {
		return errRestoreUnfinished(dir)
	}
	if slices.Contains(names, identityName) {
		return nil
	}
	for _, name := range names {
		if name == "shards" || name == "meta" {
			return errs.New(errs.Corrupt, "%s is missing although the directory contains data; restore this file from the latest backup of the directory", filepath.Join(dir, identityName)).With("file", filepath.Join(dir, identityName))
		}
		if !slices.Contains(allowedInNewDir, name) {
			return invalidSetting("data", "is %s, which is neither empty nor a Gesta data directory (it contains %s); choose a new or empty directory", dir, abbreviateList(names))
		}
	}
	return nil
}

// abbreviateList joins the first few names with commas, and replaces the rest with an ellipsis.
func abbreviateList(names []string) string {
	const maxShown = 3
	if len(names) > maxShown {
		return strings.Join(names[:maxShown], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// ownLocks is the set of *dirLock that this process holds or is acquiring.
var ownLocks sync.Map

// dirLock is the lock of a data directory.
type dirLock struct {
	dir  fs.FileInfo // identifies the directory, whichever path leads to it; nil on a simulated file system
	lock io.Closer
}

// Close releases the lock.
func (l *dirLock) Close() error {
	defer ownLocks.Delete(l)
	return l.lock.Close()
}

// lockDataDir locks a data directory. If it is in use, the error says whether this process or another one uses it.
func lockDataDir(fsys vfs.FS, dir string) (_ io.Closer, err error) {
	l, name := &dirLock{}, filepath.Join(dir, lockName)
	if l.dir, _ = os.Stat(dir); l.dir != nil {
		ownLocks.Store(l, nil)
	}
	if l.lock, err = fsys.Lock(name); err == nil {
		return l, nil
	}
	ownLocks.Delete(l)
	for other := range ownLocks.Range {
		if os.SameFile(other.(*dirLock).dir, l.dir) {
			return nil, errs.New(errs.Unavailable, "data directory %s is already open in this process; share that node, close it first, or use another directory", dir).With("file", name)
		}
	}
	return nil, lockFailed(dir, err)
}

func lockFailed(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return invalidSetting("data", "is %s, which is not writable (%w); make the user that runs gesta its owner, or choose another directory", dir, err)
	}
	if errs.CodeOf(err) != errs.Unavailable {
		return fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	return errs.New(errs.Unavailable, "data directory %s is in use by another process; stop that process or use another directory", dir).With("file", filepath.Join(dir, lockName))
}

func (d *Dir) loadOrCreateIdentity(nodeID string, random func() uint64) error {
	i, err := readIdentity(d.fs, d.dir)
	switch {
	case err == nil && (nodeID == "" || nodeID == i.NodeID):
		d.identity = i
		return nil
	case err == nil && d.awaitsFirstStart():
		d.identity = i
		return d.nameRestoredNode(nodeID)
	case err == nil && !i.unused():
		return invalidSetting("node_id", "is %s, but data directory %s belongs to node %s; a node ID cannot change after the node has joined a cluster", nodeID, d.dir, i.NodeID)
	case err != nil && !isNotExist(err):
		return err
	}
	d.identity, d.Fresh = newIdentity(nodeID, random), true
	if err := WriteIdentity(d.fs, d.dir, d.identity); err != nil {
		return fmt.Errorf("create %s: %w", filepath.Join(d.dir, identityName), err)
	}
	return nil
}

// Identity returns a copy of the node's identity.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.identity
}

// SetCluster durably records the cluster to which the directory belongs. closed is true if this node bootstrapped the
// cluster in enforced mode.
func (d *Dir) SetCluster(id string, founders []cluster.Founder, closed bool) error {
	return d.updateIdentity(func(i *Identity) { i.ClusterID, i.Founders, i.AccessEnforced = id, founders, closed })
}

// AddGroup durably records that the directory has a replica of a Raft group.
func (d *Dir) AddGroup(group uint32) error {
	return d.updateIdentity(func(i *Identity) { i.Groups = append(slices.Clone(i.Groups), group) })
}

func (d *Dir) updateIdentity(change func(*Identity)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.identity
	change(&i)
	if err := WriteIdentity(d.fs, d.dir, i); err != nil {
		return err
	}
	d.identity = i
	return nil
}

// Path returns the path of a file or subdirectory.
func (d *Dir) Path(parts ...string) string {
	return filepath.Join(append([]string{d.dir}, parts...)...)
}

// readFile returns the contents of a file in the directory.
func (d *Dir) readFile(name string) ([]byte, error) {
	file, err := d.fs.Open(d.Path(name))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(file, 0, size))
}

// remove durably removes a file from the directory.
func (d *Dir) remove(name string) error {
	return errors.Join(d.fs.Remove(d.Path(name)), d.fs.SyncDir(d.dir))
}

// Close releases the lock.
func (d *Dir) Close() error {
	d.checking.Lock()
	defer d.checking.Unlock()
	d.closed = true
	return d.lock.Close()
}
