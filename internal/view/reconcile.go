package view

import (
	"context"
	"reflect"
	"slices"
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

// maintain reconciles the tables with the resources until ctx is done. It is the only goroutine that changes Store.file
// and Store.tables, so it reads them without the lock. Without views, it only waits for a resource to change.
func (s *Store) maintain(ctx context.Context) {
	// Until the first refresh, the local metadata may be older than the file, and must not cause tables to be dropped.
	refreshed := s.file == nil
	for ctx.Err() == nil {
		var err error
		if !refreshed {
			err = s.refresh(ctx)
		}
		var requested uint64
		s.inspect(func() { requested = s.requested })
		views, _, changed := s.o.Meta.Resources(resource.KindView)
		var deployed <-chan struct{}
		if len(views) > 0 {
			deployed = s.o.States.DeploymentChanged()
		}
		if refreshed = err == nil; refreshed {
			err = errs.Guard(func() error { return s.reconcile(ctx, views) })
		}
		if err != nil && refreshed && ctx.Err() == nil {
			s.o.Logger.Error("cannot update the views; retrying", "dir", s.o.Dir, "error", err)
		}
		if err != nil || s.failure != nil || requested != s.reconciled {
			s.publish(func() { s.failure, s.reconciled = err, requested })
		}
		s.updateProblems(views)
		s.metadata.expireDifferences()
		var tick <-chan time.Time
		if len(views) > 0 || s.file != nil || err != nil {
			tick = time.After(reconcileInterval)
		}
		select {
		case <-changed:
		case <-deployed:
		case <-s.wake:
		case <-tick:
		case <-ctx.Done():
		}
	}
}

func (s *Store) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return s.o.Meta.Refresh(ctx)
}

// assignment is the definition that a table is to have.
type assignment struct {
	t   *table
	def definition
}

// reconcile replaces an unusable file, and creates, alters and drops tables.
func (s *Store) reconcile(ctx context.Context, views []resource.Resource) error {
	if f := s.file; f != nil && len(views) == 0 {
		s.closeFile(errReplaced)
	} else if f != nil {
		if cause := f.check(); cause != nil {
			s.o.Logger.Warn("cannot use the file of the views; rebuilding them from the log", "file", f.path, "error", cause)
			s.closeFile(errReplaced)
		}
	}
	strays := s.removeStrays()
	if len(views) == 0 {
		return strays
	}
	if s.file == nil {
		if err := s.createFile(ctx); err != nil {
			return err
		}
	}
	var all []assignment
	invalid := map[string]error{}
	for i := range views {
		some, err := s.assign(&views[i])
		if all = append(all, some...); err != nil {
			invalid[views[i].Name] = err
		}
	}
	hideCollidingHistories(all)
	s.mu.Lock()
	s.invalid = invalid
	s.mu.Unlock()
	if err := s.migrate(all); err != nil {
		return err
	}
	return strays
}

// definitionOf returns the definition that a new build of a view would have. It performs no I/O. The caller must not hold
// s.mu.
func (s *Store) definitionOf(r *resource.Resource) (definition, error) {
	spec, err := r.View()
	if err != nil {
		return definition{}, err
	}
	d := definition{Name: r.Name, Resource: r.ID, Rebuild: r.Timeline, Spec: *spec, Topic: s.placementOf(spec.Topic)}
	d.Schemas = s.o.Schemas().Fingerprint(func(topic string) bool { return topic == spec.Topic })
	if spec.Captured {
		s.expandCaptured(&d)
	}
	return d, nil
}

// isValid reports whether a table may be read at all: it was built from the topic that now has its name, and with the
// newest handler if the node refolds. The caller holds s.mu.
func (s *Store) isValid(t *table) bool {
	return !t.foreign && t.def.Topic.equal(s.placementOf(t.plan.topic)) && !s.isFromEarlierHandler(t)
}

// assign returns the tables that a view needs.
func (s *Store) assign(r *resource.Resource) (all []assignment, err error) {
	want, err := s.definitionOf(r)
	if err != nil {
		return nil, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	chosen := s.selectTables(&want)
	serving := chosen.serving
	current, err := s.assignTable(chosen.current, want, chosen.version, serving)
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
	successor, err := s.assignTable(chosen.successor, want, chosen.successorVersion, serving)
	if err != nil {
		return nil, err
	}
	successor.def.Successor = true
	return append(all, successor), nil
}

// assignTable returns the assignment of a table that computes a view in a state version, which may be nil. It creates the
// table if t is nil. The caller holds s.mu, and sets the table's role.
func (s *Store) assignTable(t *table, want definition, version *uint32, serving *table) (assignment, error) {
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
	if s.o.CheckSpace() == nil {
		next.Spec = want.Spec // only the indexes can differ
	}
	if t != nil {
		return assignment{t, next}, nil
	}
	next.FromEvents = needsFold(&next, serving) && !s.o.States.Refolds() // a node that refolds uses no snapshots anyway
	t, err := s.newTable(s.file.lastID+1, next)
	if err != nil {
		return assignment{}, err
	}
	s.file.lastID++
	t.lastAttach = s.o.States.Deployment(want.Spec.Topic).LastAttach
	return assignment{t, next}, nil
}

// migrate makes the assigned tables the only ones, in one transaction.
func (s *Store) migrate(all []assignment) error {
	tables := make([]*table, len(all))
	var changed []assignment
	for i, a := range all {
		if tables[i] = a.t; !slices.Contains(s.tables, a.t) || !reflect.DeepEqual(a.def, a.t.def) {
			changed = append(changed, a)
		}
	}
	dropped := slices.DeleteFunc(slices.Clone(s.tables), func(t *table) bool { return slices.Contains(tables, t) })
	if len(changed)+len(dropped) == 0 {
		return nil
	}
	f := s.file
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closeStatements()
	return f.transact(func() error { return s.changeSchema(dropped, changed) }, func() (err error) {
		s.publish(func() {
			if err = f.commit(); err != nil {
				return
			}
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
			s.setTables(tables)
		})
		return err
	})
}

// changeSchema runs the statements of migrate. Each changed table passes through its internal name, because its new name
// may still belong to another.
func (s *Store) changeSchema(dropped []*table, changed []assignment) error {
	f := s.file
	for _, t := range dropped {
		if err := t.drop(f); err != nil {
			return err
		}
	}
	hidden := make([]definition, len(changed))
	for i, a := range changed {
		var err error
		if slices.Contains(s.tables, a.t) {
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

// setTables replaces the tables and the catalog, and starts the runners of new tables. The caller holds s.mu.
func (s *Store) setTables(tables []*table) {
	s.tables = tables
	catalog := &Catalog{Tables: map[string]*Table{}}
	if s.file != nil {
		catalog.Path = s.file.path
	}
	for _, t := range tables {
		if d := &t.def; d.Serving {
			catalog.Tables[d.Name] = &Table{Name: d.Name, Topic: t.plan.topic, Columns: t.plan.columns, Search: d.Spec.Search, Indexes: d.Spec.Indexes, t: t}
			catalog.addHistory(catalog.Tables[d.Name])
		}
		for shard, l := range t.lanes {
			if l.runner == nil {
				l.runner = s.startRunner(s.file, shard, false)
			}
		}
	}
	s.catalog.Store(catalog)
}
