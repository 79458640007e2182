package view

import (
	"cmp"
	"context"
	"reflect"
	"slices"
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
}

// outcome is the result of the last reconciliation.
type outcome struct {
	request uint64 // the last request before it began
	failure error
	invalid map[string]error // the views whose definitions it could not compile
}

// errorOf returns why a view may lack its table, or nil.
func (o *outcome) errorOf(view string) error { return cmp.Or(o.invalid[view], o.failure) }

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
	for ctx.Err() == nil {
		var err error
		if !refreshed {
			err = refreshMeta(ctx, r.o.Meta)
		}
		requested := r.requested.Load()
		views, _, changed := r.o.Meta.Resources(resource.KindView)
		var deployed <-chan struct{}
		if len(views) > 0 {
			deployed = r.o.States.DeploymentChanged()
		}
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

func refreshMeta(ctx context.Context, meta Meta) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return meta.Refresh(ctx)
}

// assignment is the definition that a table is to have.
type assignment struct {
	t   *table
	def definition
}

// reconcile replaces an unusable file, and creates, alters and drops tables.
func (r *reconciler) reconcile(ctx context.Context, views []resource.Resource) error {
	if f := r.tables.file; f != nil && len(views) == 0 {
		r.closeFile(errReplaced)
	} else if f != nil {
		if cause := f.check(); cause != nil {
			r.o.Logger.Warn("cannot use the file of the views; rebuilding them from the log", "file", f.path, "error", cause)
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

// definitionOf returns the definition that a new build of a view would have. It performs no I/O. The caller must not hold
// the lock.
func (s *tableSet) definitionOf(o *Options, r *resource.Resource) (definition, error) {
	spec, err := r.View()
	if err != nil {
		return definition{}, err
	}
	d := definition{Name: r.Name, Resource: r.ID, Rebuild: r.Timeline, Spec: *spec, Topic: placementOf(o, spec.Topic)}
	d.Schemas = o.Schemas().Fingerprint(func(topic string) bool { return topic == spec.Topic })
	if spec.Captured {
		s.expandCaptured(o, &d)
	}
	return d, nil
}

// isValid reports whether a table may be read at all: it was built from the topic that now has its name, and with the
// newest handler if the node refolds. The caller holds the read lock.
func (t *table) isValid(o *Options) bool {
	return !t.foreign && t.def.Topic.equal(placementOf(o, t.plan.topic)) && !t.isFromEarlierHandler(o.States)
}

// assign returns the tables that a view needs.
func (r *reconciler) assign(view *resource.Resource) (all []assignment, err error) {
	want, err := r.tables.definitionOf(r.o, view)
	if err != nil {
		return nil, err
	}
	r.tables.inspect(func() { all, err = r.assignRoles(want) })
	return all, err
}

// assignRoles implements assign under the read lock.
func (r *reconciler) assignRoles(want definition) (all []assignment, err error) {
	chosen := r.tables.selectTables(r.o, &want)
	serving := chosen.serving
	current, err := r.assignTable(chosen.current, want, chosen.version, serving)
	if err != nil {
		return nil, err
	}
	current.def.Serving = serving == nil || serving == current.t || !serving.built() || current.t.built()
	current.def.Serving = current.def.Serving && !want.isPlaceholder()
	if !current.def.Serving && serving != nil {
		old := serving.def
		old.Name = want.Name
		old.Superseded = !serving.computes(&want)
		all = append(all, assignment{serving, old})
	}
	all = append(all, current)
	if chosen.successor == nil && chosen.successorVersion == nil {
		return all, nil
	}
	successor, err := r.assignTable(chosen.successor, want, chosen.successorVersion, serving)
	if err != nil {
		return nil, err
	}
	successor.def.Successor = true
	return append(all, successor), nil
}

// assignTable returns the assignment of a table that computes a view in a state version, which may be nil. It creates the
// table if t is nil. The caller holds the read lock, and sets the table's role.
func (r *reconciler) assignTable(t *table, want definition, version *uint32, serving *table) (assignment, error) {
	next := want
	if t != nil {
		next = t.def
	} else if serving != nil && serving.plan.topic == want.Spec.Topic {
		next.StateVersion = serving.def.StateVersion // that of the last handlers, if none is attached
	}
	next.Name = want.Name
	next.Serving = false
	next.Successor = false
	if version != nil {
		next.StateVersion = *version
	}
	if r.o.CheckSpace() == nil {
		next.Spec = want.Spec // only the indexes can differ
	}
	if t != nil {
		return assignment{t, next}, nil
	}
	next.FromEvents = needsFold(&next, serving) && !r.o.States.Refolds() // a node that refolds uses no snapshots anyway
	t, err := newTable(r.o, r.tables.file.lastID+1, next)
	if err != nil {
		return assignment{}, err
	}
	r.tables.file.lastID++
	t.lastAttach = r.o.States.Deployment(want.Spec.Topic).LastAttach
	return assignment{t, next}, nil
}

// migrate makes the assigned tables the only ones, in one transaction.
func (r *reconciler) migrate(all []assignment) error {
	tables := make([]*table, len(all))
	var changed []assignment
	for i, a := range all {
		if tables[i] = a.t; !slices.Contains(r.tables.all, a.t) || !reflect.DeepEqual(a.def, a.t.def) {
			changed = append(changed, a)
		}
	}
	dropped := slices.DeleteFunc(slices.Clone(r.tables.all), func(t *table) bool { return slices.Contains(tables, t) })
	if len(changed)+len(dropped) == 0 {
		return nil
	}
	f := r.tables.file
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeStatements()
	return r.tables.transact(f, func() error { return r.changeSchema(dropped, changed) }, func() {
		for _, a := range changed {
			a.t.def = a.def
			a.t.changes++
			clear(a.t.upserts)
		}
		for _, t := range dropped {
			t.dropped = true
			f.dropped = append(f.dropped, t.erased("")...)
		}
		f.residue = f.residue || len(dropped) > 0
		r.tables.replace(f, tables)
		r.scheduler.startNewTables()
	})
}

// changeSchema runs the statements of migrate. Each changed table passes through its internal name, because its new name
// may still belong to another.
func (r *reconciler) changeSchema(dropped []*table, changed []assignment) error {
	f := r.tables.file
	for _, t := range dropped {
		if err := t.drop(f); err != nil {
			return err
		}
	}
	hidden := make([]definition, len(changed))
	for i, a := range changed {
		var err error
		if slices.Contains(r.tables.all, a.t) {
			hidden[i].Spec = a.t.def.Spec
			err = a.t.alter(f, &a.t.def, &hidden[i])
		} else {
			err = a.t.create(f)
		}
		if err != nil {
			return err
		}
	}
	for i, a := range changed {
		if err := a.t.alter(f, &hidden[i], &a.def); err != nil {
			return err
		}
	}
	return nil
}

// replace sets the file and its tables, and derives the catalog from them. The caller holds the write lock.
func (s *tableSet) replace(f *file, tables []*table) {
	s.file = f
	s.all = tables
	catalog := &Catalog{Tables: map[string]*Table{}}
	if f != nil {
		catalog.Path = f.path
	}
	for _, t := range tables {
		if d := &t.def; d.Serving {
			catalog.Tables[d.Name] = &Table{Name: d.Name, Topic: t.plan.topic, Columns: t.plan.columns, Search: d.Spec.Search, Indexes: d.Spec.Indexes, t: t}
			catalog.addHistory(catalog.Tables[d.Name])
		}
	}
	s.catalog.Store(catalog)
}
