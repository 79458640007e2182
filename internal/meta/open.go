package meta

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Open opens the meta group's directory and starts the replica.
func Open(o Options) (*Meta, error) {
	m := &Meta{o: o, inFlight: map[uint64]*proposal{}, confirmations: map[uint64]chan uint64{}, wake: make(chan struct{}, 1), stop: make(chan struct{}), ended: make(chan struct{}), caughtUp: make(chan struct{})}
	if err := m.openOrRepair(); err != nil {
		return nil, err
	}
	m.startPump()
	m.publish()
	m.running.Go(m.loop)
	if v := m.disk.State.Load().Conf.Voters; len(v) == 1 && v[0] == o.Replica {
		if err := m.catchUp(); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// openOrRepair opens the directory. It runs at startup, and again after a snapshot installation or corruption.
func (m *Meta) openOrRepair() error {
	log := seglog.Options{FS: m.o.FS, Dir: m.o.Dir, Shard: group, SegmentBytes: cmp.Or(m.o.segment, segmentBytes), MaxBatchEntries: 1024, Salt: m.o.Salt, Listener: &seglog.Listener{Poisoned: m.o.Poisoned}}
	if err := finishInstall(log); err != nil {
		return fmt.Errorf("install meta group snapshot: %w", err)
	}
	err := m.open(log)
	if err != nil {
		if err = m.repair(log, err); err == nil {
			err = m.open(log)
		}
	}
	return err
}

func (m *Meta) open(log seglog.Options) error {
	disk, err := replica.OpenDisk(log, m.o.Voters)
	if err != nil {
		return fmt.Errorf("open meta log: %w", err)
	}
	if m.o.Hold != nil {
		if err := m.o.Hold(); err != nil {
			_ = disk.Close()
			return fmt.Errorf("record meta group replica: %w", err)
		}
	}
	m.disk, m.o.Voters = disk, nil // a reopened replica is not new
	if err := m.load(); err != nil {
		_ = disk.Close()
		return fmt.Errorf("load meta: %w", err)
	}
	m.rep, err = replica.Open(replica.Config{
		ID: m.o.Replica, Disk: disk, ElectionTicks: 10, HeartbeatTicks: 2, EntryBytes: entryBytes, UncommittedBytes: 8 * entryBytes,
		CacheBytes: entryBytes, Logger: m.o.Logger, Snapshot: m.offer,
	}, m)
	if err != nil {
		_ = disk.Close()
		return err
	}
	m.repairing.Store(disk.Log.Last() == 0 && disk.Doubt() > 0)
	// Entries without a command do not advance the state's index.
	m.markApplied(max(m.state.Load().Index, disk.Loadable()))
	return nil
}

func (m *Meta) startPump() {
	pump, pumpDone := replica.NewPump(m.disk, m.wrote), make(chan struct{})
	m.pump, m.pumpDone = pump, pumpDone
	m.running.Go(func() {
		defer close(pumpDone)
		pump.Run()
	})
}

// catchUp waits until a sole replica has applied everything that it ever acknowledged. Its last entries are committed
// again only with the first entry of the new term.
func (m *Meta) catchUp() error {
	<-m.caughtUp
	m.mu.Lock()
	err := m.stopped
	m.mu.Unlock()
	if err != nil {
		_ = m.Close()
		return fmt.Errorf("open meta: %w", err)
	}
	return nil
}

// load reads the snapshot and replays the committed entries after it.
func (m *Meta) load() error {
	s, err := loadSnapshot(m.o.FS, m.o.Dir)
	if isFileCorruption(err) && m.disk.Log.First() == 1 {
		m.o.Logger.Error("meta group snapshot is corrupt; replaying the full log, and the next snapshot will replace it", "error", err)
		s, err = newState(), nil
	}
	if err != nil {
		return err
	}
	m.snapshot = s.Index
	m.setState(s)
	if first := m.disk.Log.First(); first > s.Index+1 {
		return errMissingEntries(m.o.Dir, first, s.Index)
	}
	for i := s.Index + 1; i <= m.disk.Loadable(); i++ {
		es, err := m.disk.Log.Entries(i, i+1, 1)
		if err != nil {
			return err
		}
		if _, err := m.fold(es[0]); err != nil {
			return err
		}
	}
	return nil
}

func errMissingEntries(dir string, first, snapshot uint64) error {
	name := filepath.Join(dir, snapshotName)
	return errs.New(errs.Corrupt, "meta log is missing entries: it starts at entry %d, but its snapshot ends at %d", first, snapshot).
		With("file", name).With("offset", "0")
}

// fold applies an entry's command unless the state already includes it. refusal is the result for the proposer.
func (m *Meta) fold(e replica.Entry) (refusal, err error) {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 || e.Index <= m.state.Load().Index {
		return nil, nil
	}
	w := seglog.WalkRecords(e.Data)
	for w.Next() {
		next, no, err := m.state.Load().apply(e.Index, w.Payload())
		if err != nil {
			return nil, err
		}
		refusal = no
		m.setState(next)
	}
	return refusal, w.Err()
}
