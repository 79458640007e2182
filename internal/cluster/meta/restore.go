package meta

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/seglog"
)

// BackupStates holds the states, as encoded by EncodeState, from which a restore builds the state of a new cluster.
type BackupStates struct {
	// Before is the last state before the time to restore. A later one could contain a topic deletion or a retention
	// policy that would delete the restored events again.
	Before []byte
	// Next is the state after Before, or nil. It contributes the changes that were made up to Time, and the topics and
	// shards that the restored logs need.
	Next []byte
	Time time.Time
	// Newest is the newest state of the backup, or nil if that is Before. It provides access control, so that a revoked
	// token stays revoked, and the nodes of the old cluster.
	Newest []byte
	// Cursors are the named cursors.
	Cursors []Cursor
}

// RestoredLog describes the restored log of a shard.
type RestoredLog struct {
	// History is the history to which the end of the log belongs, and LastOffset is the offset of its last event.
	History, LastOffset uint64
	// Topics lists the topics that have events in the log.
	Topics []string
	// Schemas is the newest schema version that the log records.
	Schemas uint64
}

// RestoredState is the state of a cluster that is being restored from a backup. Its read methods are those of Meta.
type RestoredState struct {
	catalog
	// Undated is set if a resource may have been deleted or renamed between BackupStates.Before and BackupStates.Time.
	Undated bool
	next    *state
}

// NewRestoredState combines the states of a backup. It returns errs.Corrupt if one cannot be decoded.
func NewRestoredState(b BackupStates) (*RestoredState, error) {
	s, next, newest := newState(), newState(), newState()
	if b.Newest == nil {
		b.Newest = b.Before
	}
	for into, body := range map[*state][]byte{s: b.Before, next: b.Next, newest: b.Newest} {
		if body == nil {
			continue
		}
		if err := json.Unmarshal(body, into); err != nil {
			return nil, errs.New(errs.Corrupt, "cannot decode the cluster metadata in the backup: %w", err)
		}
	}
	undated := s.advance(next, b.Time)
	// Versions never go back, because the logs and the newest access rules refer to them.
	s.Index, s.ResourceVersion = max(s.Index, next.Index, newest.Index)+1, max(s.ResourceVersion, next.ResourceVersion, newest.ResourceVersion)
	s.Feature, s.ResourcesIndex, s.TopicsIndex = max(s.Feature, next.Feature, newest.Feature), s.Index, s.Index
	s.Members, s.Removed, s.Expected = newest.Members, newest.Removed, nil
	s.Compression = s.Compression || newest.Compression
	s.copyAccess(newest)
	s.restoreAuditTopic()
	s.Cursors = ordered.Map[Cursor]{}
	for _, c := range b.Cursors {
		s.Cursors.Set(c.Name, c)
	}
	r := &RestoredState{Undated: undated, next: next}
	r.setState(s)
	return r, nil
}

// copyAccess replaces the tokens, blocks, access rules and issuers with those of another state.
func (s *state) copyAccess(from *state) {
	for _, kind := range resource.Kinds() {
		if !resource.KindOf(kind).ControlsAccess {
			continue
		}
		for _, r := range s.resourcesOf(kind) {
			s.Resources.Delete(refOf(&r).key())
		}
		for _, r := range from.resourcesOf(kind) {
			s.setResource(r)
		}
	}
	s.Access = from.Access
}

// Write replaces the meta group in dir with one whose only member is the replica id, and which places every shard on
// it. logs describes the restored logs by shard; a shard without one starts empty. Write is not atomic: the caller must
// keep the directory from being opened until it has returned nil.
//
// It returns the topics that have events but appear in none of the states. They are placed on the shards that have
// their events.
func (r *RestoredState) Write(fsys vfs.FS, dir string, id uint64, logs map[uint32]RestoredLog, now time.Time) (inferred []string, err error) {
	s := *r.state.Load()
	inferred = s.addRestoredTopics(r.next, logs, now)
	s.placeRestoredShards(r.next, logs, id, now)
	for _, l := range logs {
		s.ResourceVersion = max(s.ResourceVersion, l.Schemas)
	}
	if err := fsys.RemoveAll(dir); err != nil {
		return nil, err
	}
	o := seglog.Options{FS: fsys, Dir: dir, Shard: group, SegmentBytes: segmentBytes, MaxBatchEntries: 1024}
	return inferred, replica.Create(o, seglog.Assembly{Index: s.Index, Term: 1}, id, func(*seglog.Log) error {
		return saveSnapshot(fsys, dir, &s)
	})
}

// addRestoredTopics marks the topics that have events as used, and adds those that were created after s was saved. It
// returns the ones that next does not describe either.
func (s *state) addRestoredTopics(next *state, logs map[uint32]RestoredLog, now time.Time) (inferred []string) {
	found := map[string][]uint32{}
	for _, number := range slices.Sorted(maps.Keys(logs)) {
		for _, name := range logs[number].Topics {
			if !slices.Contains(s.Dropped.At(name), number) { // otherwise the shard has yet to remove the events
				found[name] = append(found[name], number)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		t, known := s.Topics.Get(name)
		if !known {
			t, known = next.Topics.Get(name)
			t.Kafka = "" // the resource that configures the backing is not restored
		}
		if !known {
			t = Topic{Name: name, Created: now, Shard: found[name][0]}
			if len(found[name]) > 1 {
				t.Partitions = found[name]
			}
			inferred = append(inferred, name)
		}
		t.Used = true
		s.Topics.Set(name, t)
		s.Dropped.Delete(name)
	}
	return inferred
}

// placeRestoredShards adds the shards that were created after s was saved, if a log or a topic needs them, and places
// all shards on the replica id.
func (s *state) placeRestoredShards(next *state, logs map[uint32]RestoredLog, id uint64, now time.Time) {
	needed := slices.AppendSeq(slices.Collect(maps.Keys(s.Shards)), maps.Keys(logs))
	for _, t := range s.Topics.All() {
		needed = append(needed, t.shards()...)
	}
	shards := map[uint32]Shard{}
	for _, number := range needed {
		log, restored := logs[number]
		sh, known := s.Shards[number]
		if later, ok := next.Shards[number]; ok && (!known || later.History == log.History) {
			sh, known = later, true
		}
		if !known {
			sh = Shard{Number: number, Factor: max(s.Shards[firstShard].Factor, 1), Created: now}
		}
		if !known || !restored {
			sh.Initial = []uint64{id}
		}
		sh.Replicas, sh.Leader, sh.Pinned, sh.LossAccepted, sh.Survivor = []uint64{id}, 0, false, false, 0
		sh.Forks = slices.Clone(sh.Forks)
		for i := range sh.Forks { // positions beyond the restored log are invalid in every history
			sh.Forks[i].Offset = min(sh.Forks[i].Offset, log.LastOffset)
		}
		shards[number] = sh
	}
	s.Shards = shards
}
