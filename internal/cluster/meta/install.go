package meta

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// A replica that is behind the first entry of its leader's log receives a snapshot of the whole state. Installing it
// changes the snapshot, the log and the hard state, so it starts by writing an intent file. Until that file has its
// final name, the directory is unchanged. From then on the only possible outcome is the state that it describes, and
// every open completes the installation first. Each step is idempotent, and the intent file is deleted last.

// intentName is the name of the intent file, which describes an installation in progress.
const intentName = "install"

// installation is the content of a leader's snapshot offer and of the intent file.
type installation struct {
	State        *state       `json:"state"` // as of State.Index
	Term         uint64       `json:"term"`  // of the entry at State.Index
	Conf         replica.Conf `json:"conf"`
	ConfIndex    uint64       `json:"conf_index"`
	MaxLostIndex uint64       `json:"doubt,omitempty"` // this replica's own; see package replica
}

// offer returns a snapshot of the current state for a lagging follower. Raft calls it in the loop.
func (n *raftNode) offer() (replica.Snapshot, error) {
	s := *n.catalog.state.Load()
	s.Index = n.applied
	in := installation{State: &s}
	var err error
	if in.Term, err = n.disk.Log.Term(s.Index); err != nil || s.Index == 0 {
		return replica.Snapshot{}, errs.New(errs.Unavailable, "cannot create a Raft snapshot of the meta group: no entries applied yet: %w", err)
	}
	var ok bool
	if in.Conf, in.ConfIndex, ok = n.disk.ConfAt(s.Index); !ok {
		return replica.Snapshot{}, errs.New(errs.Unavailable, "cannot create a Raft snapshot: the group membership at entry %d is no longer known", s.Index)
	}
	body, err := json.Marshal(in)
	return replica.Snapshot{Index: s.Index, Term: in.Term, Data: encodeSnapshot(body)}, err
}

// decodeInstallation verifies and decodes a snapshot offer or an intent file. name identifies it in errors.
func decodeInstallation(name string, b []byte) (*installation, error) {
	body, err := snapshotBody(name, b)
	if err != nil {
		return nil, err
	}
	in := &installation{State: newState()}
	if err := json.Unmarshal(body, in); err != nil || in.State == nil {
		return nil, errs.New(errs.Corrupt, "%s does not contain a valid meta group state", name).With("file", name).With("offset", "0")
	}
	return in, nil
}

// install replaces this replica's state and log with a leader's snapshot and reopens the replica, unless the log has
// caught up meanwhile. Proposals in flight fail with an unknown outcome.
func (n *raftNode) install(offer replica.Snapshot) error {
	in, err := decodeInstallation("the leader's snapshot", offer.Data)
	if err == nil && (in.State.Index == 0 || in.State.Index != offer.Index || in.Term != offer.Term) {
		err = errs.New(errs.Invalid, "cannot install the leader's meta group snapshot: it ends at entry %d of term %d, so it is empty or is not the snapshot that the leader announced", in.State.Index, in.Term)
	}
	if err != nil {
		n.o.Logger.Error("rejected a meta group snapshot from the leader", "replica", offer.From, "error", err)
		return nil
	}
	if n.disk.HasEntry(offer.Index, offer.Term) {
		return nil
	}
	n.o.Logger.Info("meta group replica is far behind; installing the leader's snapshot", "index", offer.Index)
	n.quiesce()
	// The last writes may have completed meanwhile.
	held := n.disk.HasEntry(offer.Index, offer.Term)
	in.MaxLostIndex = n.disk.RestrictionIndex()
	if err := n.disk.Close(); err != nil {
		return err
	}
	if !held {
		if err := writeIntent(n.o.FS, n.o.Dir, in); err != nil {
			return err
		}
	}
	if err := n.openOrRepair(); err != nil { // completes the installation
		return err
	}
	if n.pump != nil {
		n.startPump()
	}
	if n.o.Changed != nil {
		n.o.Changed()
	}
	return nil
}

// quiesce stops the disk writer and fails the proposals that only the old replica could resolve.
func (n *raftNode) quiesce() {
	if n.pump != nil {
		n.pump.Close()
		<-n.pumpDone
	}
	n.writes = nil
	n.mu.Lock()
	n.inbox.wrote = nil
	n.mu.Unlock()
	for index, c := range n.inFlight {
		c.complete(0, errs.New(errs.UnknownOutcome, "this replica fell behind while the change was replicating; the change may have been applied, retry"))
		delete(n.inFlight, index)
	}
	n.role, n.leader = replica.Follower, 0
}

// writeIntent durably writes the intent file, which commits the directory to the installation.
func writeIntent(fsys vfs.FS, dir string, in *installation) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	return vfs.Replace(fsys, filepath.Join(dir, intentName), encodeSnapshot(body))
}

// finishInstall completes the installation described by the intent file, if there is one. It must run before anything
// else opens the directory.
func finishInstall(o seglog.Options) error {
	name := filepath.Join(o.Dir, intentName)
	b, err := readFile(o.FS, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	in, err := decodeInstallation(name, b)
	if err != nil {
		return err
	}
	if in.State.Index == 0 {
		if err := quarantine(o); err != nil {
			return err
		}
	}
	if err := saveSnapshot(o.FS, o.Dir, in.State); err != nil {
		return err
	}
	err = replica.Install(o, replica.Installation{
		Assembly: seglog.Assembly{Index: in.State.Index, Term: in.Term, MaxLostIndex: in.MaxLostIndex},
		Conf:     in.Conf, ConfIndex: in.ConfIndex,
	})
	if err != nil {
		return err
	}
	return errors.Join(o.FS.Remove(name), o.FS.SyncDir(o.Dir))
}
