package meta

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/resource"
)

// isBackup reports whether an item is a backup.
func isBackup(item resource.Item) bool { return item.Kind == resource.KindBackup }

// checkBackups rejects an application after which two backups would write to the same repository.
func (s *state) checkBackups(a *resource.ChangeSet) error {
	if !slices.ContainsFunc(a.Items, isBackup) {
		return nil
	}
	all := s.resourcesOf(resource.KindBackup)
	var locations []resource.BackupLocation
	for _, r := range all {
		b, err := r.Backup()
		if err != nil {
			return errs.New(errs.Invalid, "cannot decode backup %s: %w", r.Name, err)
		}
		if i := slices.IndexFunc(locations, b.To.Overlaps); i >= 0 {
			return errs.New(errs.Invalid, "backups %s and %s would both write to %s; give each its own directory or prefix", all[i].Name, r.Name, b.To).
				With("field", "to")
		}
		locations = append(locations, b.To)
	}
	return nil
}

// StartTimeline resumes a backup and sets its Resource.Timeline, so that it continues on a new timeline.
func (m *Meta) StartTimeline(ctx context.Context, name, timeline string) error {
	return m.propose(ctx, command{Pause: &pause{Refs: []ref{{resource.KindBackup, name}}, Timeline: timeline}})
}

// ExportedState is a state of the meta group, encoded for a backup.
type ExportedState struct {
	Index  uint64
	Shards []Shard
	// State is encoded as by EncodeState, but has no cursors. Digest identifies it regardless of its index, which also
	// advances when a cursor moves.
	State  []byte
	Digest [sha256.Size]byte
	// Cursors is the JSON list of the named cursors.
	Cursors []byte
}

// Export returns a state that includes every change committed before the call. If its index is known, only Index and
// Shards are set.
func (m *Meta) Export(ctx context.Context, known uint64) (ExportedState, error) {
	if err := m.Refresh(ctx); err != nil {
		return ExportedState{}, err
	}
	s := *m.state.Load()
	e := ExportedState{Index: s.Index}
	for _, number := range slices.Sorted(maps.Keys(s.Shards)) {
		e.Shards = append(e.Shards, s.Shards[number])
	}
	if s.Index == known {
		return e, nil
	}
	cursors, _ := page(s.Cursors, "", "", maxCursors)
	var failures [3]error
	e.Cursors, failures[0] = json.Marshal(cursors)
	s.Cursors = ordered.Map[Cursor]{}
	e.State, failures[1] = json.Marshal(&s)
	s.Index = 0
	var unindexed []byte
	unindexed, failures[2] = json.Marshal(&s)
	e.Digest = sha256.Sum256(unindexed)
	return e, errors.Join(failures[:]...)
}
