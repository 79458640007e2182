package maintain

import (
	"context"
	"log/slog"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// States provides the states of entities.
type States interface {
	tables.Deployments
	// After returns an entity's state at a revision, as JSON, from a snapshot or a handler of the given version unless
	// that is nil. snapshot is the one stored at that revision, or nil. A handler may return an undeclared version.
	After(ctx context.Context, kind, key string, revision uint64, snapshot *event.State, version *uint32) (*event.State, error)
	// Read delivers the result of After for each event of a batch.
	Read(ctx context.Context, b *statebatch.Batch) error
	// Fold computes a state from all events, and reports whether they contradict the entity's newest snapshot.
	Fold(ctx context.Context, kind, key string, revision uint64, version uint32) (state *event.State, stale bool, err error)
	// IsDueToConversion reports whether such a contradiction comes from old_states.
	IsDueToConversion(ctx context.Context, kind string, at entity.EntityRevision, version uint32) (bool, error)
}

// Options holds the dependencies of a Reconciler. See view.Options for those without a comment.
type Options struct {
	Meta       tables.Resources
	Router     *router.Router
	Topic      func(name []byte) (router.Topic, bool)
	Feed       *feed.Feed
	Coverage   *coveragelog.Log
	States     States
	CheckSpace func() error
	Logger     *slog.Logger
	Batching   Batching

	// Dir, Tables and Waiters are shared with the queries.
	Dir     *dbfile.Dir
	Tables  *tables.Set
	Waiters *tables.Waiters

	// Refresh brings Meta up to date, or fails after a short time.
	Refresh func(context.Context) error
	// Probe runs for as long as a file is open, and Reconciled is called after each reconciliation, without a lock.
	Probe      func(context.Context)
	Reconciled func(views []resource.Resource)
}

// signal wakes the goroutine that waits on a channel with a capacity of one.
func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
