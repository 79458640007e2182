package entity

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
)

// The conversion of another version's snapshot (old_states) may deliberately differ from the fold of the events, as when
// it leaves a new field unknown. Later snapshots inherit that difference. It is not evidence of a changed fold as long
// as the handler reproduces them from the converted snapshot.

// oldStates selects the snapshots that the handler converts.
func (k *KindConfig) oldStates() event.SnapshotSelector {
	isOwn := func(version uint32) bool { return version == k.Version }
	return event.SnapshotSelector{Type: k.State, Versions: slices.DeleteFunc(slices.Clone(k.States.Versions), isOwn)}
}

// isDueToConversion reports whether a conversion explains why a state differs from the fold that starts at the newest
// snapshot up to the revision start.
func (a *auditRun) isDueToConversion(ctx context.Context, earlier *earlierState, start uint64) (bool, error) {
	old := a.binding.conf.oldStates()
	if len(old.Versions) == 0 {
		return false, nil
	}
	got, err := a.load(ctx, earlier.Key, event.LoadSpec{MaxRevision: earlier.Revision, Accept: old})
	if err != nil || got.Snapshot == nil || !old.Has(got.Snapshot.Type, got.Snapshot.Version) {
		return false, err
	}
	if got.Base > start {
		same, err := a.reproduces(ctx, earlier, got.Base)
		if same || err != nil {
			return same, err
		}
	}
	// A fold from a snapshot may have inherited a conversion, whereas a view may have received the fold of all events.
	switch {
	case start == 0 || !earlier.isDelivered():
		return false, nil
	case earlier.Revision > maxAuditEvents: // too long to decide; the snapshots still reveal a changed fold
		return true, nil
	}
	return a.reproduces(ctx, earlier, 0)
}

// reproduces reports whether the handler computes a state from the snapshot at base, or from the first event if that is 0.
func (a *auditRun) reproduces(ctx context.Context, earlier *earlierState, base uint64) (bool, error) {
	a.budget -= int64(earlier.Revision - base)
	folded, err := a.fold(ctx, earlier.EntityRevision, base)
	if folded.State == nil {
		return false, err
	}
	return a.matches(ctx, earlier, folded.State)
}

// IsDueToConversion reports whether old_states explains why an entity's newest snapshot of a version, up to a revision,
// differs from the fold of its events. Only a node with a handler of that version can decide this. Any other reports
// whether such a handler converts snapshots at all, so the caller must run on every node.
func (d *Dispatcher) IsDueToConversion(ctx context.Context, kind string, at EntityRevision, version uint32) (bool, error) {
	b := askLoop(d, func(c *Core) *binding { return c.newestWriter(kind, version) })
	if b == nil {
		return d.core.directory.fleet(kind).convertsTo(version), nil
	}
	if len(b.conf.oldStates().Versions) == 0 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	a := auditRun{d: d, auditInputs: auditInputs{binding: b}}
	own := event.SnapshotSelector{Type: b.conf.State, Versions: []uint32{version}}
	got, err := a.load(ctx, at.Key, event.LoadSpec{MaxRevision: at.Revision, Accept: own})
	if err != nil || got.Snapshot == nil {
		return false, err
	}
	at.Revision = got.Base
	return a.isDueToConversion(ctx, &earlierState{EntityRevision: at, state: got.Snapshot}, 0)
}

// newestWriter returns the newest local handler that writes a state version, or nil.
func (c *Core) newestWriter(kind string, version uint32) *binding {
	k := c.entities.kinds[kind]
	if k == nil {
		return nil
	}
	for _, b := range slices.Backward(k.bindings) {
		if b.conf.Version == version {
			return b
		}
	}
	return nil
}

// convertsTo reports whether a process that writes a state version converts the snapshots of another.
func (f *fleet) convertsTo(version uint32) bool {
	return slices.ContainsFunc(f.profiles, func(p *profile) bool {
		converts := func(proc process) bool { return proc.Profile == p.ID && proc.Converts }
		return p.Version == version && slices.ContainsFunc(f.processes, converts)
	})
}
