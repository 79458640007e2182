package node

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

const lockName = "lock"

// folder is a data folder that this process holds.
type folder struct {
	dir      string
	fs       vfs.FS
	mu       sync.Mutex
	identity Identity // see who
	fresh    bool     // made just now
	lock     io.Closer
	// dropTokens: a recovery that ends at this start revokes all tokens.
	dropTokens bool
}

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// openFolder makes the folder when there is none, takes it for this process, and finds out who the node is.
func openFolder(fsys vfs.FS, dir, nodeID string) (*folder, error) {
	if err := makeFolder(fsys, dir); err != nil {
		return nil, err
	}
	if err := checkOurs(fsys, dir); err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return nil, lockFailed(dir, err)
	}
	f := &folder{dir: dir, fs: fsys, lock: lock}
	// A file that replaced another is durable, but perhaps not its name: the process before may have been killed in front of that.
	if err = fsys.SyncDir(dir); err == nil {
		err = f.identify(nodeID)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return f, nil
}

func makeFolder(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return refuse("data", "cannot be created: %w", err)
	}
	// Its name must last as long as what is in it. Not every system lets the folder above be synced by us; then it is not ours to.
	if err := fsys.SyncDir(filepath.Dir(filepath.Clean(dir))); err != nil && !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("sync the parent directory of %s: %w", dir, err)
	}
	return nil
}

// ours are the names that a folder without node.yaml may have: what a crash while it was made leaves behind, and what a
// volume has of its own.
var ours = []string{lockName, recoverName, identityTemp, "lost+found", ".DS_Store"}

// checkOurs refuses a folder that holds something else, before anything is written to it.
func checkOurs(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return refuse("data", "cannot be read: %w", err)
	}
	if slices.Contains(names, identityName) {
		return nil
	}
	for _, name := range names {
		if name == "shards" || name == "meta" {
			return errs.New(errs.Corrupt, "%s is missing although the directory contains data; restore this file from the latest backup of the directory", filepath.Join(dir, identityName)).With("file", filepath.Join(dir, identityName))
		}
		if !slices.Contains(ours, name) {
			return refuse("data", "is %s, which is neither empty nor a Gesta data directory (it contains %s); choose a new or empty directory", dir, some(names))
		}
	}
	return nil
}

func some(names []string) string {
	const most = 3
	if len(names) > most {
		return strings.Join(names[:most], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

func lockFailed(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return refuse("data", "is %s, which is not writable (%w); make the user that runs gesta its owner, or choose another directory", dir, err)
	}
	if errs.CodeOf(err) != errs.Unavailable {
		return fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	return errs.New(errs.Unavailable, "data directory %s is in use by another process; stop that process or use another directory", dir).With("file", filepath.Join(dir, lockName))
}

func (f *folder) identify(nodeID string) error {
	i, err := readIdentity(f.fs, f.dir)
	switch {
	case err == nil && (nodeID == "" || nodeID == i.NodeID):
		f.identity = i
		return nil
	case err == nil && !i.unused():
		return refuse("node_id", "is %s, but data directory %s belongs to node %s; a node ID cannot change after the node has joined a cluster", nodeID, f.dir, i.NodeID)
	case err != nil && !isNotExist(err):
		return err
	}
	f.identity, f.fresh = newIdentity(nodeID), true
	if err := writeIdentity(f.fs, f.dir, f.identity); err != nil {
		return fmt.Errorf("create %s: %w", filepath.Join(f.dir, identityName), err)
	}
	return nil
}

// who gives the identity as it is now.
func (f *folder) who() Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.identity
}

// belong makes the folder belong to a cluster, durably; closed: it founded that closed.
func (f *folder) belong(id string, founders []cluster.Founder, closed bool) error {
	return f.become(func(i *Identity) { i.ClusterID, i.Founders, i.Closed = id, founders, closed })
}

// hold notes that the folder has a replica of a group, durably.
func (f *folder) hold(group uint32) error {
	return f.become(func(i *Identity) { i.Groups = append(slices.Clone(i.Groups), group) })
}

func (f *folder) become(change func(*Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := f.identity
	change(&i)
	if err := writeIdentity(f.fs, f.dir, i); err != nil {
		return err
	}
	f.identity = i
	return nil
}

func (f *folder) path(parts ...string) string {
	return filepath.Join(append([]string{f.dir}, parts...)...)
}

func (f *folder) close() error { return f.lock.Close() }
