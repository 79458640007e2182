package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Disk is the storage of one replica: its log and its hard state. Only the owner's goroutine may call Store and Mark.
type Disk struct {
	Log   *seglog.Log
	State *StateFile
	// Truncation describes the possibly torn last batch that was truncated when the log was opened, if any.
	Truncation *seglog.Truncation

	fs  vfs.FS
	dir string

	commit   uint64 // the highest commit index found at open
	loadable uint64 // see LoadableIndex
}

// OpenDisk opens a replica's directory. A new replica starts with the given voters. With no voters the replica must
// already exist, and an empty directory is an error. The Salvage option applies only in a group with several voters,
// because a sole voter would permanently lose acknowledged entries.
func OpenDisk(o seglog.Options, voters []uint64) (*Disk, error) {
	if err := checkNotLost(o.FS, o.Dir, len(voters) > 0); err != nil {
		return nil, err
	}
	o.Salvage = o.Salvage && hasPeers(o.FS, o.Dir)
	log, rec, err := seglog.Open(o)
	if err != nil {
		return nil, err
	}
	state, err := openState(o.FS, filepath.Join(o.Dir, stateName), len(voters) > 0 && log.Last() == 0 && log.First() == 1, voters)
	if err != nil {
		_ = log.Close()
		return nil, err
	}
	d := &Disk{Log: log, State: state, Truncation: rec.Truncation, fs: o.FS, dir: o.Dir, commit: rec.Commit}
	if err := d.recoverState(rec.MaxLostIndex, rec.AtTruncation); err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}

// hasPeers reports whether the hard state lists several voters, both before and after any change in progress.
func hasPeers(fsys vfs.FS, dir string) bool {
	c, err := ReadConf(fsys, dir)
	return err == nil && c.HasMultipleVoters()
}

// LostStateRemedy explains how to recover a replica that has lost its durable state. A copy of the directory also lacks
// the acknowledgements and votes since it was made. On a single node that loses those events. In a cluster it can make
// the group lose entries that it counts as stored here.
const LostStateRemedy = "on a single node, restore the data directory from the latest intact backup; in a cluster, remove the node " +
	"(gesta cluster remove) and restart it with an empty data directory, never with a copy"

// ErrLostState is wrapped by the errors of a replica that has lost its durable state. Its text is the remedy.
var ErrLostState = errors.New(LostStateRemedy)

// checkNotLost returns an error if dir has no log although it once held a replica. That is the case if the replica is
// not new, or if a hard state exists, because the first segment is durable before the hard state is created.
func checkNotLost(fsys vfs.FS, dir string, isNew bool) error {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil // opening the log reports the same error
	}
	state, log := slices.Contains(names, stateName), slices.ContainsFunc(names, func(n string) bool { return filepath.Ext(n) == ".seg" })
	if log || !state && isNew {
		return nil
	}
	problem := "is missing or empty, but previously held a replica"
	if state {
		problem = "has Raft hard state but no log segments"
	}
	return errs.New(errs.Corrupt, "%s %s; %w", dir, problem, ErrLostState).With("file", dir).With("offset", "0")
}

// recoverState persists the voting restriction caused by a truncation and computes the commit and loadable indexes.
// lostUpTo is the highest index that the truncated batch may have held, or 0. cut is set if the log ends at a
// truncation, in which case an earlier open may have crashed before it persisted the restriction.
func (d *Disk) recoverState(lostUpTo uint64, cut bool) error {
	st := d.State.Load()
	// Record the restriction even if the configuration has one voter. That voter may be another replica, and this
	// replica's promotion may be in an entry that it has not applied or has lost.
	if lostUpTo > st.MaxLostIndex || lostUpTo > 0 && cut {
		if err := d.State.Update(func(h *HardState) { h.restrict(lostUpTo, d.end()) }); err != nil {
			return err
		}
	}
	// Only applied entries are trimmed, and the remaining batch headers may not record that commit index yet.
	d.commit = max(d.commit, d.Log.First()-1)
	for _, s := range d.Log.Segments() {
		if s.Sealed {
			// Only committed entries are sealed, and the newest batch headers may not record that commit index yet.
			d.commit = max(d.commit, s.Last)
		}
	}
	// A configuration is saved when its entry is applied, so that entry is committed.
	d.commit = max(d.commit, min(st.ConfIndex, d.Log.Last()))
	d.loadable = d.commit
	for i := max(st.ConfIndex+1, d.firstUnsealed()); i <= d.commit; i++ {
		conf, err := d.isConf(i)
		if err != nil {
			return err
		}
		if conf {
			d.loadable = i - 1
			break
		}
	}
	return nil
}

// end returns the term and index of the last entry.
func (d *Disk) end() logEnd {
	last := d.Log.Last()
	term, _ := d.Log.Term(last) // the term is known back to the entry before the first
	return logEnd{term, last}
}

// firstUnsealed returns the lowest index that can hold a configuration change missing from the hard state. Changes are
// saved when they are applied, and a segment is sealed only after it is applied.
func (d *Disk) firstUnsealed() uint64 {
	for _, s := range d.Log.Segments() {
		if !s.Sealed {
			return max(s.First, d.Log.First())
		}
	}
	return d.Log.Last() + 1
}

// isConf reports whether entry i is a configuration change.
func (d *Disk) isConf(i uint64) (bool, error) {
	es, err := d.Log.Entries(i, i+1, 1)
	if err != nil {
		return false, err
	}
	return es[0].Type != seglog.TypeRecords, nil
}

// LoadableIndex returns the index up to which the state machine must load the log itself before it opens the replica.
func (d *Disk) LoadableIndex() uint64 { return d.loadable }

// Close closes the log and the hard state.
func (d *Disk) Close() error { return errors.Join(d.Log.Close(), d.State.close()) }

// Write is the opaque result of one Raft step that must be stored: entries, and the hard state if it changed.
type Write struct {
	entries   []*pb.Entry
	hard      bool // term and vote must be saved
	term      uint64
	vote      uint64
	commit    uint64        // the commit index to record with the entries
	responses []*pb.Message // messages to deliver once the write is durable
	runs      *runHistory   // the run history to save; nil if unchanged
}

// Empty reports whether the write has nothing to store and exists only to preserve ordering.
func (w *Write) Empty() bool { return len(w.entries) == 0 && !w.hard && w.runs == nil }

// newWrite converts Raft's storage message into a Write. It includes the term and vote only if they have changed.
func (r *Replica) newWrite(m *pb.Message) *Write {
	w := &Write{entries: m.Entries, responses: m.Responses, commit: r.commit}
	if !raft.IsEmptySnap(m.Snapshot) {
		panic("replica: unexpected Raft snapshot") // see Replica.offer
	}
	if m.Term != nil && (m.GetTerm() != r.savedTerm || m.GetVote() != r.savedVote) {
		w.hard, w.term, w.vote = true, m.GetTerm(), m.GetVote()
		r.savedTerm, r.savedVote = w.term, w.vote
	}
	return w
}

// Store makes writes durable in order, in as few batches as possible. After errs.NoSpace the caller may retry the same
// writes as long as the log is Usable; parts that were already stored are skipped. After any other error the caller
// must close the disk, whose contents are unknown until the next open.
func (d *Disk) Store(ws []*Write) error {
	var batch []seglog.Entry
	var commit uint64
	for _, w := range ws {
		if w.hard {
			// Save the hard state before the entries of its term, and after all earlier entries.
			if err := d.flush(&batch, commit); err != nil {
				return err
			}
			if err := d.saveHard(w); err != nil {
				return err
			}
		}
		if w.runs != nil {
			if err := saveRuns(d.fs, d.dir, *w.runs); err != nil {
				return fmt.Errorf("replica: save startup history: %w", err)
			}
		}
		commit = max(commit, w.commit)
		entries := d.missing(w.entries)
		if len(entries) == 0 {
			continue
		}
		first := entries[0].GetIndex()
		if n := len(batch); n > 0 && first != batch[n-1].Index+1 {
			if err := d.flush(&batch, commit); err != nil {
				return err
			}
		}
		if len(batch) == 0 && first <= d.Log.Last() {
			if err := d.Log.Truncate(first); err != nil {
				return err
			}
		}
		for _, e := range entries {
			batch = append(batch, entryOf(e))
		}
	}
	return d.flush(&batch, commit)
}

// isRetryable reports whether an error from Store or Mark only means that the disk is full. The log is then unchanged
// and accepts the same writes later.
func (d *Disk) isRetryable(err error) bool {
	return errs.CodeOf(err) == errs.NoSpace && d.Log.Usable() == nil
}

// missing drops the entries that are already stored. An index and a term identify an entry and the whole log before it.
func (d *Disk) missing(es []*pb.Entry) []*pb.Entry {
	for len(es) > 0 && es[0].GetIndex() <= d.Log.Last() {
		if term, err := d.Log.Term(es[0].GetIndex()); err != nil || term != es[0].GetTerm() {
			break
		}
		es = es[1:]
	}
	return es
}

// flush appends the collected entries to the log as one batch, and empties the list.
func (d *Disk) flush(batch *[]seglog.Entry, commit uint64) error {
	if len(*batch) == 0 {
		return nil
	}
	// A batch must not record a commit index beyond its last entry.
	last := (*batch)[len(*batch)-1].Index
	err := d.Log.Append(*batch, min(commit, last))
	*batch = (*batch)[:0]
	return err
}

// saveHard durably saves the term and vote of w.
func (d *Disk) saveHard(w *Write) error {
	if err := d.State.Update(func(h *HardState) { h.Term, h.Vote = w.term, w.vote }); err != nil {
		return fmt.Errorf("replica: save term and vote: %w", err)
	}
	return nil
}

// Mark writes a durable mark, which proves to the next open that all earlier batches were synced, and records the
// commit index. The owner calls it when the log is idle.
func (d *Disk) Mark(commit uint64) error { return d.Log.Mark(min(commit, d.Log.Last())) }

// applyConf applies a committed configuration change to Raft and saves the result in the hard state.
func (r *Replica) applyConf(e *pb.Entry) {
	var cc pb.ConfChangeI
	v1, v2 := &pb.ConfChange{}, &pb.ConfChangeV2{}
	if e.GetType() == pb.EntryConfChange {
		unmarshal(e.GetData(), v1)
		cc = v1
	} else {
		unmarshal(e.GetData(), v2)
		cc = v2
	}
	if e.GetIndex() <= r.cfg.Disk.State.Load().ConfIndex {
		// Already in the hard state when the log was opened: the log lost its tail, or its headers had an older commit
		// index.
		return
	}
	r.rebase(v2.GetContext())
	conf, sealed := confOf(r.node.ApplyConfChange(cc)), r.cfg.Disk.sealed()
	if err := r.cfg.Disk.State.Update(func(h *HardState) { h.setConf(conf, e.GetIndex(), sealed) }); err != nil {
		// The next open applies the entry again (see Disk.recoverState). Until then Raft's configuration differs from
		// the hard state, so the replica must stop.
		r.store.failed = fmt.Errorf("save Raft configuration: %w", err)
	}
	r.restriction.voters, r.soleVoter = conf.allVoters(), conf.isSoleVoter(r.cfg.ID)
}
