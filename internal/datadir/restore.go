package datadir

import (
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// The files of a restore in the data directory.
const (
	// restoringName is the marker that keeps a node from starting. A restore writes it first and removes it last.
	restoringName = "restoring"
	// restoredName holds an Undone. The first start removes it once it has repeated the erasures.
	restoredName = "restored"
)

// RestoreDir is a locked data directory into which a backup is being restored.
type RestoreDir struct {
	dir *Dir
}

// CheckRestoreDir returns an error unless dir is missing, is empty, or contains an interrupted restore, in which case
// resumes is true.
func CheckRestoreDir(fsys vfs.FS, dir string) (resumes bool, err error) {
	names, err := fsys.List(dir)
	if err != nil && !isNotExist(err) {
		return false, invalidSetting("data", "cannot be read: %w", err)
	}
	if slices.Contains(names, restoringName) {
		return true, nil
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return name == restoringName+vfs.ReplaceExt || slices.Contains(allowedInNewDir, name)
	})
	if len(names) > 0 {
		return false, errs.New(errs.Exists, "cannot restore into %s: it is not empty (it contains %s); choose a new or empty directory", dir, abbreviateList(names)).With("field", "data")
	}
	return false, nil
}

// errRestoreUnfinished returns the error for a directory that has the restoringName marker.
func errRestoreUnfinished(dir string) error {
	return errs.New(errs.Conflict, "%s contains an unfinished restore; run gesta backup restore again to complete it, or delete the directory", dir).With("field", "data")
}

// BeginRestore locks a directory that CheckRestoreDir accepts, and durably marks it so that no node starts in it.
func BeginRestore(fsys vfs.FS, dir string) (*RestoreDir, error) {
	if _, err := CheckRestoreDir(fsys, dir); err != nil { // before the lock file is created
		return nil, err
	}
	if err := createDataDir(fsys, dir); err != nil {
		return nil, err
	}
	lock, err := lockDataDir(fsys, dir)
	if err != nil {
		return nil, err
	}
	d := &Dir{dir: dir, fs: fsys, lock: lock, identity: newIdentity("", RandomIncarnation)}
	if _, err = CheckRestoreDir(fsys, dir); err == nil {
		err = vfs.Replace(fsys, d.Path(restoringName), []byte("A restore is in progress. Run gesta backup restore again to complete it.\n"))
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return &RestoreDir{d}, nil
}

// Replica returns the replica ID of the restored node.
func (r *RestoreDir) Replica() uint64 { return r.dir.identity.Incarnation }

// Finish completes a restore whose meta group and shards are durable. It gives the directory an identity in the cluster
// that was backed up, and has the first start perform a forced recovery and repeat the erasures.
func (r *RestoreDir) Finish(clusterID string, shards []uint32, how Recovery, work Undone) error {
	d := r.dir
	if err := d.writeUndone(work); err != nil {
		return err
	}
	if err := d.writeRecoveryMarker(&how); err != nil {
		return err
	}
	err := d.updateIdentity(func(i *Identity) {
		i.ClusterID, i.Groups = clusterID, append([]uint32{0}, shards...)
		i.Founders = []cluster.Founder{{Replica: i.Incarnation, Node: i.NodeID}}
	})
	if err != nil {
		return err
	}
	return d.remove(restoringName)
}

// Close releases the lock.
func (r *RestoreDir) Close() error { return r.dir.Close() }

// CheckUnreachable returns an error if the peer address of a node of the backed-up cluster accepts connections.
func (r Recovery) CheckUnreachable(members []meta.Member) error {
	if m := reachableMember(r.dialer(), members); m != nil {
		return errs.New(errs.Conflict, "node %s of the backed-up cluster is reachable at %s; stop all its nodes first. If the address belongs to another process, or you want a second cluster, pass --allow-reachable-nodes", m.Node, m.Peer).
			With("node", m.Node)
	}
	return nil
}

// awaitsFirstStart reports whether the directory was restored and has not yet become a cluster of its own. Its meta
// group does not list this node until then.
func (d *Dir) awaitsFirstStart() bool {
	_, restored := d.fs.Stat(d.Path(restoredName))
	_, recovering := d.fs.Stat(d.Path(recoverName))
	return restored == nil && recovering == nil
}

// nameRestoredNode records the node ID with which a restored directory is first started.
func (d *Dir) nameRestoredNode(nodeID string) error {
	return d.updateIdentity(func(i *Identity) {
		i.NodeID, i.Founders = nodeID, []cluster.Founder{{Replica: i.Incarnation, Node: nodeID}}
	})
}
