package meta

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// openRaftNode opens the directory and loads its state into c. The replica does not run until launch is called.
func openRaftNode(o Options, c *catalog) (*raftNode, error) {
	n := &raftNode{
		o: o, catalog: c, inFlight: map[uint64]*proposal{}, confirmations: map[uint64]chan uint64{},
		wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}), caughtUp: make(chan struct{}),
	}
	if err := n.openOrRepair(); err != nil {
		return nil, err
	}
	n.publish()
	return n, nil
}

// launch starts the pump and the loop. A sole replica also waits until it has caught up, and is closed if that fails.
func (n *raftNode) launch() error {
	n.startPump()
	n.running.Go(n.loop)
	if v := n.disk.State.Load().Conf.Voters; len(v) == 1 && v[0] == n.o.Replica {
		return n.catchUp()
	}
	return nil
}

// openOrRepair opens the directory. It runs at startup, and again after a snapshot installation or corruption.
func (n *raftNode) openOrRepair() error {
	log := seglog.Options{FS: n.o.FS, Dir: n.o.Dir, Shard: group, SegmentBytes: cmp.Or(n.o.segmentBytes, segmentBytes), MaxBatchEntries: 1024, Salt: n.o.Salt, Listener: &seglog.Listener{Poisoned: n.o.Poisoned}}
	if err := finishInstall(log); err != nil {
		return fmt.Errorf("install meta group snapshot: %w", err)
	}
	err := n.open(log)
	if err != nil {
		if err = n.repair(log, err); err == nil {
			err = n.open(log)
		}
	}
	return err
}

// open opens the log, loads the state and creates the Raft replica.
func (n *raftNode) open(log seglog.Options) error {
	disk, err := replica.OpenDisk(log, n.o.Voters)
	if err != nil {
		return fmt.Errorf("open meta log: %w", err)
	}
	if n.o.RecordReplica != nil {
		if err := n.o.RecordReplica(); err != nil {
			_ = disk.Close()
			return fmt.Errorf("record meta group replica: %w", err)
		}
	}
	n.disk, n.o.Voters = disk, nil // a reopened replica is not new
	if err := n.load(); err != nil {
		_ = disk.Close()
		return fmt.Errorf("load meta: %w", err)
	}
	n.rep, err = replica.Open(replica.Config{
		ID: n.o.Replica, Disk: disk, ElectionTicks: 10, HeartbeatTicks: 2, EntryBytes: entryBytes, UncommittedBytes: 8 * entryBytes,
		CacheBytes: entryBytes, Logger: n.o.Logger, Snapshot: n.offer,
	}, n)
	if err != nil {
		_ = disk.Close()
		return err
	}
	n.repairing.Store(disk.Log.Last() == 0 && disk.RestrictionIndex() > 0)
	// Entries without a command do not advance the state's index.
	n.markApplied(max(n.catalog.state.Load().Index, disk.LoadableIndex()))
	return nil
}

// startPump starts the goroutine that writes to the log.
func (n *raftNode) startPump() {
	pump, pumpDone := replica.NewPump(n.disk, n.wrote), make(chan struct{})
	n.pump, n.pumpDone = pump, pumpDone
	n.running.Go(func() {
		defer close(pumpDone)
		pump.Run()
	})
}

// catchUp waits until a sole replica has applied everything that it ever acknowledged. Its last entries are committed
// again only with the first entry of the new term.
func (n *raftNode) catchUp() error {
	<-n.caughtUp
	n.mu.Lock()
	err := n.stopped
	n.mu.Unlock()
	if err != nil {
		_ = n.Close()
		return fmt.Errorf("open meta: %w", err)
	}
	return nil
}

// load reads the snapshot and replays the committed entries after it.
func (n *raftNode) load() error {
	s, err := loadSnapshot(n.o.FS, n.o.Dir)
	if isFileCorruption(err) && n.disk.Log.First() == 1 {
		n.o.Logger.Error("meta group snapshot is corrupt; replaying the full log, and the next snapshot will replace it", "error", err)
		s, err = newState(), nil
	}
	if err != nil {
		return err
	}
	n.snapshot = s.Index
	n.catalog.setState(s)
	if first := n.disk.Log.First(); first > s.Index+1 {
		return errMissingEntries(n.o.Dir, first, s.Index)
	}
	for i := s.Index + 1; i <= n.disk.LoadableIndex(); i++ {
		es, err := n.disk.Log.Entries(i, i+1, 1)
		if err != nil {
			return err
		}
		if _, err := n.catalog.applyEntry(es[0]); err != nil {
			return err
		}
	}
	return nil
}

// errMissingEntries returns the error for a gap between the snapshot's last index and the log's first.
func errMissingEntries(dir string, first, snapshot uint64) error {
	name := filepath.Join(dir, snapshotName)
	return errs.New(errs.Corrupt, "meta log is missing entries: it starts at entry %d, but its snapshot covers only the entries up to %d", first, snapshot).
		With("file", name).With("offset", "0")
}
