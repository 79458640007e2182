package view

import (
	"context"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
)

// States provides the states of entities.
type States interface {
	// After returns an entity's state at a revision, as JSON, from a snapshot or a handler of the given version unless
	// that is nil. snapshot is the one stored at that revision, or nil. A handler may return an undeclared version.
	After(ctx context.Context, kind, key string, revision uint64, snapshot *event.State, version *uint32) (*event.State, error)
	// Read delivers the result of After for each event of a batch.
	Read(ctx context.Context, b *statebatch.Batch) error
	// Fold computes a state from all events, and reports whether they contradict the entity's newest snapshot.
	Fold(ctx context.Context, kind, key string, revision uint64, version uint32) (state *event.State, stale bool, err error)
	// IsDueToConversion reports whether such a contradiction comes from old_states.
	IsDueToConversion(ctx context.Context, kind string, at entity.EntityRevision, version uint32) (bool, error)
	// Deployment describes the handlers of a kind on all nodes. It does not block.
	Deployment(kind string) entity.Deployment
	// DeploymentChanged returns a channel that is closed when the handlers of any kind change.
	DeploymentChanged() <-chan struct{}
	// Refolds reports whether states are valid only for one Deployment.FoldID.
	Refolds() bool
}

// signal wakes the goroutine that waits on a channel with a capacity of one.
func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
