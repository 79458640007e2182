// Package view maintains the tables of views in a SQLite file, on every node, and coordinates the queries that read them.
// The tables are a function of the retained log, so the file can be deleted at any time.
//
// Start with DESIGN.md. reconcile.go turns resources into tables, runner.go follows the log, mapping.go turns events into
// rows, removals.go and wipe.go apply deletions, and snapshot.go has the interface for queries. The package neither runs
// nor authorizes queries.
package view

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// Meta is the cluster's metadata.
type Meta interface {
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	// IsSoleVoter reports whether Refresh has nothing to wait for, and HasLeader whether this node knows the leader.
	IsSoleVoter() bool
	HasLeader() bool
	ResourceVersion() uint64
	Resources(kind string) (all []resource.Resource, version uint64, changed <-chan struct{})
	Resource(kind, name string) (resource.Resource, bool)
	RebuildView(ctx context.Context, name string) error
}

// States provides the states of entities.
type States interface {
	// After returns an entity's state at a revision, as JSON, from a snapshot or a handler of the given version unless
	// that is nil. snapshot is the one stored at that revision, or nil. A handler may return an undeclared version.
	After(ctx context.Context, kind, key string, revision uint64, snapshot *event.State, version *uint32) (*event.State, error)
	// Fold computes that state from all events, and reports whether they contradict the entity's newest snapshot.
	Fold(ctx context.Context, kind, key string, revision uint64, version uint32) (state *event.State, stale bool, err error)
	// IsDueToConversion reports whether such a contradiction comes from old_states.
	IsDueToConversion(ctx context.Context, kind string, at entity.EntityRevision, version uint32) (bool, error)
	// Deployment describes the handlers of a kind on all nodes. It does not block.
	Deployment(kind string) entity.Deployment
	// DeploymentChanged returns a channel that is closed when the handlers of any kind change.
	DeploymentChanged() <-chan struct{}
	// Refolds reports whether each handler that attaches invalidates all states of its kinds.
	Refolds() bool
}

// Options holds the dependencies of a Store.
type Options struct {
	// Dir is the directory of the file. It is created when the first view is.
	Dir string
	// Node is this node's ID, and Cluster returns the cluster's.
	Node    string
	Cluster func() string
	Meta    Meta
	Router  *router.Router
	// Topic looks up a topic in memory.
	Topic   func(name []byte) (router.Topic, bool)
	Feed    *feed.Feed
	Schemas func() event.SchemaView
	States  States
	// CheckSpace returns an error while views must not grow, so that the log keeps the remaining disk space.
	CheckSpace func() error
	Peers      peer.Broadcaster
	Health     *health.Registry
	Logger     *slog.Logger
}

// Store maintains this node's views. It is safe for concurrent use.
type Store struct {
	o       Options
	stop    context.CancelFunc
	stopped chan struct{}
	wake    chan struct{} // requests a reconciliation

	metadata metadata
	catalog  atomic.Pointer[Catalog]
	problems atomic.Pointer[[]health.Problem]
	writing  *health.Progress // a runner writes to the file, or waits to

	// mu guards the fields below, and the mutable fields of tables and lanes. The writer holds it while it commits, so
	// the fields describe exactly what a read transaction that begins under the read lock sees.
	mu      sync.RWMutex
	changed chan struct{} // closed and replaced by publish
	file    *file         // nil while there are no views
	tables  []*table      // replaced, never modified
	// failure is why the last reconciliation failed, and invalid has the views whose definitions it could not compile.
	failure error
	invalid map[string]error
	// requested and reconciled count the requests for a reconciliation, and those that one has followed.
	requested, reconciled uint64
	// strays is set while the directory may contain files other than the open one.
	strays bool
	// published counts the calls of publish.
	published uint64
	findings  findings

	readersMu sync.Mutex
	readers   map[*Snapshot]struct{}
	waiting   []*Snapshot // the queries that wait for runners, oldest first
}

// Open starts to maintain the views. It never fails: problems with the file are reported by queries and as health problems.
func Open(o Options) *Store {
	ctx, stop := context.WithCancel(context.Background())
	s := &Store{
		o: o, stop: stop, stopped: make(chan struct{}), wake: make(chan struct{}, 1), changed: make(chan struct{}),
		readers: map[*Snapshot]struct{}{}, strays: true, writing: o.Health.NewProgress(),
	}
	s.metadata.wake = make(chan struct{}, 1)
	s.catalog.Store(&Catalog{})
	s.problems.Store(new([]health.Problem))
	s.failure = s.openExisting(ctx) // at once, because stale queries must not wait for a quorum
	unregister := o.Health.Register(s.healthCheck)
	go func() {
		defer close(s.stopped)
		defer unregister()
		var refreshers sync.WaitGroup
		defer refreshers.Wait()
		for range maxRefreshes {
			refreshers.Go(func() { s.serveRefreshes(ctx) })
		}
		s.maintain(ctx)
		s.closeFile(errClosed)
	}()
	return s
}

// Close stops maintaining the views and closes the file.
func (s *Store) Close() {
	s.stop()
	<-s.stopped
}

// publish changes the state under the lock, and wakes everything that waits for a change.
func (s *Store) publish(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.published++
	close(s.changed)
	s.changed = make(chan struct{})
}

// inspect calls read under the read lock, and returns a channel that is closed by the next change.
func (s *Store) inspect(read func()) <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	read()
	return s.changed
}

// signal wakes the goroutine that waits on a channel with a capacity of one.
func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
