// Package view maintains the tables of views in a SQLite file, on every node, and coordinates the queries that read them.
// The tables are a function of the retained log, so the file can be deleted at any time.
//
// Start with DESIGN.md, which lists the parts and their locks. reconcile.go turns resources into tables, runner.go
// follows the log, mapping.go turns events into rows, removals.go and wipe.go apply deletions, and snapshot.go has the
// interface for queries. The package neither runs nor authorizes queries.
package view

import (
	"context"
	"log/slog"
	"sync"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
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
	Topic    func(name []byte) (router.Topic, bool)
	Feed     *feed.Feed
	Coverage *coveragelog.Log
	Schemas  func() event.SchemaView
	States   States
	// CheckSpace returns an error while views must not grow, so that the log keeps the remaining disk space.
	CheckSpace func() error
	Peers      peer.Broadcaster
	Health     *health.Registry
	Logger     *slog.Logger
	Batching   Batching
}

// Store maintains this node's views. It is safe for concurrent use. It only connects the parts that do the work and
// serves queries from them: its fields never change, and only queries refer to it.
type Store struct {
	o       *Options
	stop    context.CancelFunc
	stopped chan struct{}

	tables     *tableSet
	dir        *directory
	readers    *readers
	waiters    *waiters
	refresher  *refresher
	comparer   *comparer
	prober     *prober
	reporter   *reporter
	reconciler *reconciler
}

// Open starts to maintain the views. It never fails: problems with the file are reported by queries and as health problems.
func Open(o Options) *Store {
	o.Batching = o.Batching.withDefaults()
	ctx, stop := context.WithCancel(context.Background())
	s := &Store{o: &o, stop: stop, stopped: make(chan struct{})}
	s.tables = newTableSet(s.stopped, s.notifyKeyWatches)
	s.dir = &directory{o: s.o}
	s.readers = &readers{open: map[*reader]struct{}{}}
	s.waiters = &waiters{}
	s.refresher = &refresher{meta: o.Meta, wake: make(chan struct{}, 1), stopped: s.stopped}
	s.comparer = &comparer{o: s.o, tables: s.tables, refresher: s.refresher}
	s.prober = &prober{feed: o.Feed, tables: s.tables, refresher: s.refresher}
	s.reporter = newReporter(s.o, s.tables, s.readers)
	s.reconciler = &reconciler{
		o: s.o, tables: s.tables, dir: s.dir, readers: s.readers, waiters: s.waiters,
		comparer: s.comparer, prober: s.prober, reporter: s.reporter, wake: make(chan struct{}, 1),
	}
	s.reconciler.resume(ctx) // at once, because stale queries must not wait for a quorum
	unregister := o.Health.Register(func() []health.Problem {
		return append(s.reporter.healthCheck(), s.dir.healthCheck()...)
	})
	go func() {
		defer close(s.stopped)
		defer unregister()
		var refreshers sync.WaitGroup
		defer refreshers.Wait()
		for range maxRefreshes {
			refreshers.Go(func() { s.refresher.run(ctx) })
		}
		s.reconciler.run(ctx)
	}()
	return s
}

// Coverage returns what a shard's log covers.
func (s *Store) Coverage(shard uint32) *coveragelog.Shard { return s.o.Coverage.Shard(shard) }

// Close stops maintaining the views and closes the file.
func (s *Store) Close() {
	s.stop()
	<-s.stopped
}

// CurrentCatalog is like Catalog, but does not lag behind this node's metadata in what the plain names refer to.
func (s *Store) CurrentCatalog() *Catalog {
	s.tables.updateStartedViews(s.o)
	return s.Catalog()
}

// Erased reports which removals this node's files reflect.
func (s *Store) Erased() (all []retention.ViewProgress) {
	s.tables.inspect(func() {
		if !s.dir.clean.Load() {
			all = append(all, retention.ViewProgress{})
		}
		if f := s.tables.file; f != nil {
			all = append(all, f.dropped...)
		}
		for _, t := range s.tables.all {
			all = append(all, t.erased(t.def.Name)...)
		}
	})
	return all
}
