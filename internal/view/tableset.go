package view

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// tableSet is the state that queries see: the open file, its tables and their progress. It is committed together with
// the file, so it describes exactly what a read transaction that begins under the read lock sees.
type tableSet struct {
	catalog atomic.Pointer[Catalog] // replaced under the write lock
	stopped <-chan struct{}
	// onPublish is called by publish under the write lock.
	onPublish func()
	// startedInputs signals that Catalog.started may be outdated. It is replaced under the write lock.
	startedInputs atomic.Pointer[startedInputs]

	// mu guards the fields below, and those of tables, lanes and the file that name it. Comments call it the read lock
	// or the write lock. Only inspect, update and publish acquire it.
	mu        sync.RWMutex
	changed   chan struct{} // closed and replaced by publish
	published uint64        // counts the calls of publish
	watches   keyWatches

	// Only the reconciler changes these fields, so it reads them without the lock.
	file    *file    // nil while there are no views
	all     []*table // replaced, never modified
	outcome outcome
}

func newTableSet(stopped <-chan struct{}, onPublish func()) *tableSet {
	s := &tableSet{stopped: stopped, onPublish: onPublish, changed: make(chan struct{})}
	s.watches = keyWatches{byKey: map[string]*KeyWatch{}, general: make(chan struct{})}
	s.catalog.Store(&Catalog{})
	return s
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
	s.onPublish()
}

// transact runs write in a transaction. It then commits and calls apply in one step, so that no query sees one without
// the other. The caller holds f.mu.
func (s *tableSet) transact(f *file, write func() error, apply func()) error {
	return f.transact(write, func() (err error) {
		s.publish(func() {
			err = f.commit()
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
			recheck = time.NewTicker(reconcileInterval)
			defer recheck.Stop()
		}
		select {
		case <-changed:
		case <-recheck.C:
		case <-s.stopped:
			return errClosed
		case <-ctx.Done():
			s.inspect(func() { err = cause() })
			return err
		}
	}
}

// replace sets the file and its tables, and derives the catalog from them. The caller holds the write lock.
func (s *tableSet) replace(f *file, tables []*table) {
	s.file = f
	s.all = tables
	catalog := &Catalog{Tables: map[string]*Table{}, started: s.catalog.Load().started}
	if f != nil {
		catalog.Path = f.path
	}
	for _, t := range tables {
		t.updateBuildProgress()
		if d := &t.def; d.Serving {
			catalog.Tables[d.Name] = &Table{
				Name: d.plainName(), Stored: d.Name, Topic: t.plan.topic, Columns: t.plan.columns,
				Search: d.Spec.Search, Indexes: t.indexedColumns(), t: t, layout: d.Layout,
			}
			catalog.addHistory(catalog.Tables[d.Name])
		}
	}
	s.catalog.Store(catalog)
}

// renewCatalog makes queries open new connections, after a change that open ones would miss. The caller holds the write
// lock.
func (s *tableSet) renewCatalog() {
	catalog := *s.catalog.Load()
	s.catalog.Store(&catalog)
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
