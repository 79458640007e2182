package view

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
)

// reconcileInterval is how often the inputs without notifications are checked: topics and the file.
const reconcileInterval = 500 * time.Millisecond

// errReplaced ends the queries of a file that is closed while the node continues.
var errReplaced = errs.New(errs.Unavailable, "the file of the views was replaced during the query; retry")

// reconciler makes the tables match the resources. It alone opens and closes the file, and creates, alters and drops
// tables. It starts all other goroutines of this package.
type reconciler struct {
	o      *maintainOptions
	tables *tableSet

	wake      chan struct{}
	requested atomic.Uint64 // counts the calls of request

	// The remaining fields belong to the open file. writer is nil while there is none.
	writer                   *writer
	scheduler                *scheduler
	wakeIndexer, wakeDropper chan struct{}
}

// newReconciler returns a reconciler without a file. The caller calls Resume, and then Run.
func newReconciler(o maintainOptions) *reconciler {
	o.Batching = o.Batching.withDefaults()
	return &reconciler{o: &o, tables: o.Tables, wake: make(chan struct{}, 1)}
}

// wakeUp asks for a reconciliation. It does not block.
func (r *reconciler) wakeUp() { signal(r.wake) }

// request is like Wake. A reconciliation has followed once Outcome.Request reaches the result.
func (r *reconciler) request() uint64 {
	request := r.requested.Add(1)
	signal(r.wake)
	return request
}

// run reconciles until ctx is done, and then closes the file. Without views, it only waits for a resource to change.
func (r *reconciler) run(ctx context.Context) {
	// Until the first refresh, the local metadata may be older than the file, and must not cause tables to be dropped.
	refreshed := r.writer == nil
	var deployed <-chan struct{}
	for ctx.Err() == nil {
		var err error
		if !refreshed {
			err = r.o.Refresh(ctx)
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
		r.tables.updateStartedViews()
		if refreshed = err == nil; refreshed {
			err = errs.Guard(func() error { return r.reconcile(ctx, views) })
		}
		if err != nil && refreshed && ctx.Err() == nil {
			r.o.Logger.Error("cannot update the views; retrying", "dir", r.o.Dir.Path, "error", err)
		}
		if last := &r.tables.outcome; err != nil || last.failure != nil || requested != last.request {
			r.tables.publish(func() { last.failure, last.request = err, requested })
		}
		r.o.Reconciled(views)
		var tick <-chan time.Time
		if len(views) > 0 || r.writer != nil || err != nil {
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
	if f := r.tables.file(); f != nil && len(views) == 0 {
		r.closeFile(errReplaced)
	} else if f != nil {
		if cause := f.Check(); cause != nil {
			r.o.Dir.ReportUnusable(f.Path, cause)
			r.closeFile(errReplaced)
		}
	}
	strays := r.o.Dir.RemoveStrays(r.tables.file())
	if len(views) == 0 {
		return strays
	}
	if r.writer == nil {
		f, err := r.o.Dir.Create(ctx)
		if err != nil {
			return err
		}
		r.install(r.tables.newWriter(f, r.o.Batching.LargePages), nil)
	}
	var all []assignment
	invalid := map[string]error{}
	for i := range views {
		some, err := r.assign(&views[i])
		if all = append(all, some...); err != nil {
			invalid[views[i].Name] = err
		}
	}
	r.tables.update(func() { r.tables.outcome.invalid = invalid })
	if err := r.writer.migrate(all, r.startWork); err != nil {
		return err
	}
	return strays
}

// resume installs the file of an earlier run, if there is a usable one, and deletes all others.
func (r *reconciler) resume(ctx context.Context) {
	r.tables.updateStartedViews()
	var w *writer
	var all []*table
	f := r.o.Dir.OpenExisting(ctx, func(f *dbfile.File) (err error) {
		w = r.tables.newWriter(f, r.o.Batching.LargePages)
		all, err = w.load()
		return err
	})
	if f != nil {
		r.install(w, all)
	}
	err := r.o.Dir.RemoveStrays(f)
	r.tables.update(func() { r.tables.outcome.failure = err })
}

// install opens a writer's file to queries, and starts the parts that work on it until it is closed.
func (r *reconciler) install(w *writer, all []*table) {
	r.writer = w
	r.scheduler = &scheduler{
		o: r.o, tables: r.tables, waiters: r.o.Waiters, writer: w, reconcile: r.wake, shared: map[uint32]*runner{},
	}
	w.install(all, r.scheduler.startNewTables)

	f := w.file
	erasureWaits := &atomic.Bool{}
	r.wakeIndexer, r.wakeDropper = make(chan struct{}, 1), make(chan struct{}, 1)
	newBatcher := func(wake chan struct{}) *batcher {
		return &batcher{o: r.o, file: f, erasureWaits: erasureWaits, wake: wake}
	}
	f.Go(func(ctx context.Context) { f.AdoptPages(ctx, r.o.Logger) })
	f.Go((&wiper{o: r.o, writer: w, file: f, erasureWaits: erasureWaits}).run)
	f.Go(func(ctx context.Context) { runAnalyzer(ctx, w, r.o.Logger) })
	f.Go(indexer{batcher: newBatcher(r.wakeIndexer), reconcile: r.wake}.run)
	f.Go(dropper{batcher: newBatcher(r.wakeDropper), writer: w}.run)
	f.Go(r.o.Probe)
}

// startWork starts the work that a migration has left to other goroutines. The caller holds the write lock.
func (r *reconciler) startWork() {
	r.scheduler.startNewTables()
	signal(r.wakeIndexer)
	signal(r.wakeDropper)
}

// closeFile closes the open file, if there is one, and ends the queries that read it.
func (r *reconciler) closeFile(cause error) {
	if r.writer == nil {
		return
	}
	r.o.Dir.MarkUnclean() // first, so that a receipt never misses the file
	r.tables.uninstall()
	r.o.Dir.Readers.Interrupt(cause)
	r.writer.file.Close()
	r.writer, r.scheduler = nil, nil
}
