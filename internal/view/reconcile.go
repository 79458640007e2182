package view

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// reconcileInterval is how often the inputs without notifications are checked: topics and the file.
	reconcileInterval = 500 * time.Millisecond
	// refreshTimeout limits the wait for the meta group, where this node's own copy is an acceptable substitute.
	refreshTimeout = 2 * time.Second
)

// reconciler makes the tables match the resources. It alone opens and closes the file, and creates, alters and drops
// tables.
type reconciler struct {
	o        *Options
	tables   *tableSet
	dir      *directory
	readers  *readers
	waiters  *waiters
	comparer *comparer
	prober   *prober
	reporter *reporter

	wake      chan struct{}
	requested atomic.Uint64 // counts the calls of request
	scheduler *scheduler    // that of the open file
	// These channels wake the indexer and the dropper of the open file.
	wakeIndexer, wakeDropper chan struct{}
}

// request asks for a reconciliation. One has followed once outcome.request reaches the result.
func (r *reconciler) request() uint64 {
	request := r.requested.Add(1)
	signal(r.wake)
	return request
}

// run reconciles until ctx is done, and then closes the file. Without views, it only waits for a resource to change.
func (r *reconciler) run(ctx context.Context) {
	// Until the first refresh, the local metadata may be older than the file, and must not cause tables to be dropped.
	refreshed := r.tables.file == nil
	var deployed <-chan struct{}
	for ctx.Err() == nil {
		var err error
		if !refreshed {
			err = refreshMeta(ctx, r.o.Meta)
		}
		requested := r.requested.Load()
		views, _, changed := r.o.Meta.Resources(resource.KindView)
		lastDeployed := deployed
		if deployed = nil; len(views) > 0 {
			deployed = r.o.States.DeploymentChanged()
		}
		if deployed != lastDeployed && r.o.States.Refolds() {
			r.tables.publish(func() {}) // queries wait for the check of a fold, after which no table may change
		}
		r.tables.updateStartedViews(r.o)
		if refreshed = err == nil; refreshed {
			err = errs.Guard(func() error { return r.reconcile(ctx, views) })
		}
		if err != nil && refreshed && ctx.Err() == nil {
			r.o.Logger.Error("cannot update the views; retrying", "dir", r.o.Dir, "error", err)
		}
		if last := &r.tables.outcome; err != nil || last.failure != nil || requested != last.request {
			r.tables.publish(func() { last.failure, last.request = err, requested })
		}
		r.reporter.updateProblems(views)
		r.comparer.expireDifferences()
		var tick <-chan time.Time
		if len(views) > 0 || r.tables.file != nil || err != nil {
			tick = time.After(reconcileInterval)
		}
		select {
		case <-changed:
		case <-deployed:
		case <-r.wake:
		case <-tick:
		case <-ctx.Done():
		}
	}
	r.closeFile(errClosed)
}

// reconcile replaces an unusable file, and creates, alters and drops tables.
func (r *reconciler) reconcile(ctx context.Context, views []resource.Resource) error {
	if f := r.tables.file; f != nil && len(views) == 0 {
		r.closeFile(errReplaced)
	} else if f != nil {
		if cause := f.check(); cause != nil {
			r.dir.reportUnusable(f.path, cause)
			r.closeFile(errReplaced)
		}
	}
	strays := r.dir.removeStrays(r.tables.file)
	if len(views) == 0 {
		return strays
	}
	if r.tables.file == nil {
		f, err := r.dir.create(ctx)
		if err != nil {
			return err
		}
		r.install(f, nil)
	}
	var all []assignment
	invalid := map[string]error{}
	for i := range views {
		some, err := r.assign(&views[i])
		if all = append(all, some...); err != nil {
			invalid[views[i].Name] = err
		}
	}
	hideCollidingHistories(all)
	r.tables.update(func() { r.tables.outcome.invalid = invalid })
	if err := r.migrate(all); err != nil {
		return err
	}
	return strays
}

// resume installs the file of an earlier run, if there is a usable one, and deletes all others.
func (r *reconciler) resume(ctx context.Context) {
	r.tables.updateStartedViews(r.o)
	f, tables := r.dir.openExisting(ctx)
	if f != nil {
		r.install(f, tables)
	}
	err := r.dir.removeStrays(f)
	r.tables.update(func() { r.tables.outcome.failure = err })
}

// install makes f the open file, and starts the parts that work on it until it is closed.
func (r *reconciler) install(f *file, tables []*table) {
	r.scheduler = &scheduler{
		o: r.o, tables: r.tables, waiters: r.waiters, reconcile: r.wake, spawn: f.spawn, shared: map[uint32]*runner{},
		writer: &writer{tables: r.tables, file: f, writing: r.reporter.writing},
	}
	r.tables.publish(func() {
		r.tables.replace(f, tables)
		r.scheduler.startNewTables()
	})
	f.spawn(func(ctx context.Context) { f.adoptPages(ctx, r.o.Logger) })
	f.spawn((&wiper{o: r.o, tables: r.tables, readers: r.readers, file: f}).run)
	f.spawn(analyzer{logger: r.o.Logger, tables: r.tables, readers: r.readers, file: f}.run)
	r.wakeIndexer, r.wakeDropper = make(chan struct{}, 1), make(chan struct{}, 1)
	f.spawn(indexer{batcher: r.newBatcher(r.wakeIndexer), readers: r.readers, reconcile: r.wake}.run)
	f.spawn(dropper{r.newBatcher(r.wakeDropper)}.run)
	f.spawn(r.prober.run)
}

func (r *reconciler) newBatcher(wake chan struct{}) *batcher {
	return &batcher{o: r.o, tables: r.tables, waiters: r.waiters, file: r.tables.file, wake: wake}
}

// closeFile closes the open file, if there is one, and ends the queries that read it.
func (r *reconciler) closeFile(cause error) {
	f := r.tables.file
	if f == nil {
		return
	}
	r.tables.publish(func() {
		r.dir.clean.Store(false)
		r.tables.replace(nil, nil)
	})
	r.readers.interrupt(cause)
	f.close()
	r.scheduler = nil
}
