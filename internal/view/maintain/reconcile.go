package maintain

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// reconcileInterval is how often the inputs without notifications are checked: topics and the file.
const reconcileInterval = 500 * time.Millisecond

// errReplaced ends the queries of a file that is closed while the node continues.
var errReplaced = errs.New(errs.Unavailable, "the file of the views was replaced during the query; retry")

// Reconciler makes the tables match the resources. It alone opens and closes the file, and creates, alters and drops
// tables. It starts all other goroutines of this package.
type Reconciler struct {
	o      *Options
	tables *tables.Set

	wake      chan struct{}
	requested atomic.Uint64 // counts the calls of Request

	// The remaining fields belong to the open file. writer is nil while there is none.
	writer                   *tables.Writer
	scheduler                *scheduler
	wakeIndexer, wakeDropper chan struct{}
}

// NewReconciler returns a reconciler without a file. The caller calls Resume, and then Run.
func NewReconciler(o Options) *Reconciler {
	o.Batching = o.Batching.withDefaults()
	return &Reconciler{o: &o, tables: o.Tables, wake: make(chan struct{}, 1)}
}

// Wake asks for a reconciliation. It does not block.
func (r *Reconciler) Wake() { signal(r.wake) }

// Request is like Wake. A reconciliation has followed once Outcome.Request reaches the result.
func (r *Reconciler) Request() uint64 {
	request := r.requested.Add(1)
	signal(r.wake)
	return request
}

// Run reconciles until ctx is done, and then closes the file. Without views, it only waits for a resource to change.
func (r *Reconciler) Run(ctx context.Context) {
	// Until the first refresh, the local metadata may be older than the file. A node that has yet to replay the
	// creation of a view would drop its table, and then build it again.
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
			r.tables.Publish(func() {}) // queries wait for the check of a fold, after which no table may change
		}
		r.tables.UpdateStartedViews()
		if refreshed = err == nil; refreshed {
			err = errs.Guard(func() error { return r.reconcile(ctx, views) })
		}
		if err != nil && refreshed && ctx.Err() == nil {
			r.o.Logger.Error("cannot update the views; retrying", "dir", r.o.Dir.Path, "error", err)
		}
		if last := &r.tables.Outcome; err != nil || last.Failure != nil || requested != last.Request {
			r.tables.Publish(func() { last.Failure, last.Request = err, requested })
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
	r.closeFile(tables.ErrClosed)
}

// reconcile replaces an unusable file, and creates, alters and drops tables.
func (r *Reconciler) reconcile(ctx context.Context, views []resource.Resource) error {
	if f := r.tables.File(); f != nil && len(views) == 0 {
		r.closeFile(errReplaced)
	} else if f != nil {
		if cause := f.Check(); cause != nil {
			r.o.Dir.ReportUnusable(f.Path, cause)
			r.closeFile(errReplaced)
		}
	}
	strays := r.o.Dir.RemoveStrays(r.tables.File())
	if len(views) == 0 {
		return strays
	}
	if r.writer == nil {
		f, err := r.o.Dir.Create(ctx)
		if err != nil {
			return err
		}
		r.install(r.tables.NewWriter(f, r.o.Batching.LargePages), nil)
	}
	var all []tables.Assignment
	invalid := map[string]error{}
	for i := range views {
		some, err := r.assign(&views[i])
		if all = append(all, some...); err != nil {
			invalid[views[i].Name] = err
		}
	}
	r.tables.Update(func() { r.tables.Outcome.Invalid = invalid })
	if err := r.writer.Migrate(all, r.startWork); err != nil {
		return err
	}
	return strays
}

// Resume installs the file of an earlier run, if there is a usable one, and deletes all others. It needs no quorum.
func (r *Reconciler) Resume(ctx context.Context) {
	r.tables.UpdateStartedViews()
	var w *tables.Writer
	var all []*tables.Table
	f := r.o.Dir.OpenExisting(ctx, func(f *dbfile.File) (err error) {
		w = r.tables.NewWriter(f, r.o.Batching.LargePages)
		all, err = w.Load()
		return err
	})
	if f != nil {
		r.install(w, all)
	}
	err := r.o.Dir.RemoveStrays(f)
	r.tables.Update(func() { r.tables.Outcome.Failure = err })
}

// install opens a writer's file to queries, and starts the parts that work on it until it is closed.
func (r *Reconciler) install(w *tables.Writer, all []*tables.Table) {
	r.writer = w
	r.scheduler = &scheduler{
		o: r.o, tables: r.tables, waiters: r.o.Waiters, writer: w, reconcile: r.wake, shared: map[uint32]*runner{},
	}
	w.Install(all, r.scheduler.startNewTables)

	f := w.File
	erasureWaits := &atomic.Bool{}
	r.wakeIndexer, r.wakeDropper = make(chan struct{}, 1), make(chan struct{}, 1)
	newBatcher := func(wake chan struct{}) *batcher {
		return &batcher{o: r.o, file: f, erasureWaits: erasureWaits, wake: wake}
	}
	f.Go((&wiper{o: r.o, writer: w, file: f, erasureWaits: erasureWaits}).run)
	f.Go(func(ctx context.Context) { runAnalyzer(ctx, w, r.o.Logger) })
	f.Go(indexer{batcher: newBatcher(r.wakeIndexer), reconcile: r.wake}.run)
	f.Go(dropper{batcher: newBatcher(r.wakeDropper), writer: w}.run)
	f.Go(r.o.Probe)
}

// startWork starts the work that a migration has left to other goroutines. The caller holds the write lock.
func (r *Reconciler) startWork() {
	r.scheduler.startNewTables()
	signal(r.wakeIndexer)
	signal(r.wakeDropper)
}

// closeFile closes the open file, if there is one, and ends the queries that read it.
func (r *Reconciler) closeFile(cause error) {
	if r.writer == nil {
		return
	}
	r.o.Dir.MarkUnclean() // first, so that a receipt never misses the file
	r.tables.Uninstall()
	r.o.Dir.Readers.Interrupt(cause)
	r.writer.File.Close()
	r.writer, r.scheduler = nil, nil
}
