package view

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/dbfile"
)

// recheckInterval is how often await repeats its check without a change.
const recheckInterval = 500 * time.Millisecond

// errClosed ends the queries of a node that is shutting down.
var errClosed = errs.New(errs.Unavailable, "node is shutting down; retry, or use another node").With("reason", "draining")

// resources is this node's copy of the cluster's resources.
type resources interface {
	Resources(kind string) (all []resource.Resource, version uint64, changed <-chan struct{})
	Resource(kind, name string) (resource.Resource, bool)
}

// deployments describes the attached handlers. No method blocks.
type deployments interface {
	// Deployment describes the handlers of a kind on all nodes.
	Deployment(kind string) entity.Deployment
	// DeploymentChanged returns a channel that is closed when the handlers of any kind change.
	DeploymentChanged() <-chan struct{}
	// Refolds reports whether states are valid only for one Deployment.FoldID.
	Refolds() bool
}

// tableOptions holds the dependencies of a Set. See view.Options for those without a comment.
type tableOptions struct {
	Meta       resources
	Topic      func(name []byte) (router.Topic, bool)
	Coverage   *coveragelog.Log
	Schemas    func() event.SchemaView
	States     deployments
	CheckSpace func() error
	Health     *health.Registry
	Logger     *slog.Logger
	// Stopped ends all calls of Await.
	Stopped <-chan struct{}
	// Probes counts the probes so far, and Warnings returns those of a stale query of one table. A change of either wakes
	// the live queries by key. Both are called under the write lock.
	Probes   func() uint64
	Warnings func(*table) []notice.Notice
}

// tableSet is the state that queries see: the open file, its tables and their progress. It is committed together with
// the file, so it describes exactly what a read transaction that begins under the read lock sees.
type tableSet struct {
	// outcome is guarded by the lock. Only the reconciler changes it, and reads it without the lock.
	outcome outcome

	o       *tableOptions
	current atomic.Pointer[Catalog] // replaced under the write lock
	// startedInputs signals that Catalog.started may be outdated. It is replaced under the write lock.
	startedInputs atomic.Pointer[startedInputs]
	writing       *health.Progress // a runner writes to the file, or waits to

	// mu guards the fields below, and those of tables, lanes and the writer that name it. Comments call it the read lock
	// or the write lock. Only inspect, update and publish acquire it.
	mu        sync.RWMutex
	changed   chan struct{} // closed and replaced by publish
	published uint64        // counts the calls of publish
	watches   keyWatches

	// Only the reconciler changes these fields, so it reads them without the lock.
	writer *writer  // nil while there are no views
	all    []*table // replaced, never modified
}

// newTableSet returns a set without a file.
func newTableSet(o tableOptions) *tableSet {
	s := &tableSet{o: &o, writing: o.Health.NewProgress(), changed: make(chan struct{})}
	s.watches = keyWatches{byKey: map[string]*KeyWatch{}, general: make(chan struct{})}
	s.current.Store(&Catalog{})
	return s
}

// catalog returns the current catalog. It needs no lock.
func (s *tableSet) catalog() *Catalog { return s.current.Load() }

// list returns all tables. The caller holds the read lock, and must not modify the result. It may keep it.
func (s *tableSet) list() []*table { return s.all }

// filter returns a new list of the tables that match. The caller holds no lock.
func (s *tableSet) filter(matches func(*table) bool) (some []*table) {
	s.inspect(func() { some = slices.DeleteFunc(slices.Clone(s.all), func(t *table) bool { return !matches(t) }) })
	return some
}

// file returns the open file, or nil while there are no views. The caller holds the read lock, or is the
// reconciler.
func (s *tableSet) file() *dbfile.File {
	if s.writer == nil {
		return nil
	}
	return s.writer.file
}

// version counts the calls of Publish. The caller holds the read lock.
func (s *tableSet) version() uint64 { return s.published }

// stalledWrite reports whether a commit hangs. It needs no lock, which that commit may hold.
func (s *tableSet) stalledWrite() (since time.Time, cause string, stalled bool) {
	return s.writing.Stalled()
}

// inspect calls read under the read lock, and returns a channel that is closed by the next publish.
func (s *tableSet) inspect(read func()) <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	read()
	return s.changed
}

// update calls change under the write lock. It is for changes that no query waits for.
func (s *tableSet) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// publish calls change under the write lock, and wakes the callers of await.
func (s *tableSet) publish(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.published++
	wakeAll(&s.changed)
	s.notifyKeyWatches()
}

// transact runs write in a transaction. It then commits and calls apply in one step, so that no query sees one without
// the other.
func (s *tableSet) transact(db *dbfile.Conn, write func() error, apply func()) error {
	return db.Transact(write, func() (err error) {
		s.publish(func() {
			err = db.Commit()
			if err == nil {
				apply()
			}
		})
		return err
	})
}

// await calls check under the read lock until it returns nil. If ctx is done first, it returns the error that the result
// of the last call describes.
func (s *tableSet) await(ctx context.Context, check func() (cause func() error)) (err error) {
	var recheck *time.Ticker // some conditions depend on the metadata, which publishes nothing here
	for {
		var cause func() error
		changed := s.inspect(func() { cause = check() })
		if cause == nil {
			return nil
		}
		if recheck == nil {
			recheck = time.NewTicker(recheckInterval)
			defer recheck.Stop()
		}
		select {
		case <-changed:
		case <-recheck.C:
		case <-s.o.Stopped:
			return errClosed
		case <-ctx.Done():
			s.inspect(func() { err = cause() })
			return err
		}
	}
}

// replace sets the file and its tables, and derives the catalog from them. The caller holds the write lock.
func (s *tableSet) replace(w *writer, all []*table) {
	s.writer = w
	s.all = all
	catalog := &Catalog{Tables: map[string]*Table{}, started: s.catalog().started}
	if w != nil {
		catalog.Path = w.file.Path
	}
	for _, t := range all {
		t.updateBuildProgress()
		if d := &t.def; d.Serving {
			catalog.Tables[d.Name] = &Table{
				Name: d.plainName(), Stored: d.Name, Topic: t.plan.Topic, Columns: t.plan.Columns,
				Search: d.Spec.Search, Indexes: t.indexedColumns(), t: t, layout: d.Layout,
			}
			catalog.addHistory(catalog.Tables[d.Name])
		}
	}
	s.current.Store(catalog)
}

// uninstall removes the file and its tables from what queries see. The caller then closes the file.
func (s *tableSet) uninstall() {
	s.publish(func() { s.replace(nil, nil) })
}

// renewCatalog makes queries open new connections, after a change that open ones would miss. The caller holds the write
// lock.
func (s *tableSet) renewCatalog() {
	catalog := *s.catalog()
	s.current.Store(&catalog)
}

// outcome is the result of the last reconciliation.
type outcome struct {
	request uint64 // the last request before it began
	failure error
	invalid map[string]error // the views whose definitions it could not compile
}

// errorOf returns why a view may lack its table, or nil.
func (o *outcome) errorOf(view string) error { return cmp.Or(o.invalid[view], o.failure) }

// wakeAll closes a channel and replaces it.
func wakeAll(c *chan struct{}) {
	close(*c)
	*c = make(chan struct{})
}
