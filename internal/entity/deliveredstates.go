package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
)

const (
	// deliveredSlots and maxDeliveredBytes limit the states that are kept for one version, and the size of each.
	deliveredSlots    = 16
	maxDeliveredBytes = 32 * limits.KiB
	// deliveredRetention is how long the states of a version are kept without a local handler that writes it.
	deliveredRetention = 24 * time.Hour
)

// deliveredStates keeps a sample of the states that handlers have computed for views. Most entities have no snapshot, so
// these are an audit's only evidence of an earlier fold.
type deliveredStates map[stateVersion]*deliveredSample

// deliveredSample has, in each slot, the newest state of the entity with the lowest hash among those that map to it.
type deliveredSample struct {
	slots  [deliveredSlots]deliveredState
	usedAt time.Time
}

// deliveredState is a state that was computed for a view.
type deliveredState struct {
	earlierState // its state is nil in an empty slot
	hash         uint64
	migrations   Migrations
}

// sampleForAudit offers the result of a fold to the sample, if it is for a view.
func (fr *foldRunner) sampleForAudit(f *fold, o *Outcome) {
	if f.call.Background {
		fr.delivered.record(f.kind.name, f.call.Key, o, f.cacheEntry.migrations, fr.now)
	}
}

// record offers a state to the sample.
func (d deliveredStates) record(kind, key string, o *Outcome, migrations Migrations, now time.Time) {
	version := stateVersion{kind, o.State.Version}
	if d[version] == nil {
		d[version] = &deliveredSample{usedAt: now}
	}
	hash := hashOf(key)
	slot := &d[version].slots[hash%deliveredSlots]
	switch {
	case slot.state != nil && slot.hash < hash:
	case len(o.State.Data) <= maxDeliveredBytes:
		at := EntityRevision{key, o.Revision}
		*slot = deliveredState{earlierState{at, o.State, "the state in a view", o.Position}, hash, migrations}
	case slot.hash == hash:
		*slot = deliveredState{}
	}
}

// list returns the states of a version that were computed with the given migrations. Views are rebuilt when those change.
func (d deliveredStates) list(version stateVersion, migrations Migrations) (states []earlierState) {
	if d[version] == nil {
		return nil
	}
	for _, s := range &d[version].slots {
		if s.state != nil && s.migrations == migrations {
			states = append(states, s.earlierState)
		}
	}
	return states
}

// expire deletes the samples of the versions that have not been among the targets for deliveredRetention.
func (d deliveredStates) expire(targets map[stateVersion]auditTarget, now time.Time) {
	for version, sample := range d {
		if targets[version].binding != nil {
			sample.usedAt = now
		} else if now.Sub(sample.usedAt) >= deliveredRetention {
			delete(d, version)
		}
	}
}
