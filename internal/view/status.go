package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// The values of ViewStatus.State.
const (
	stateBuilding = "building"
	stateReady    = "ready"
	stateStalled  = "stalled"
)

// reporter describes the views for the health registry and the Views service.
type reporter struct {
	o      *Options
	tables *tables.Set

	problems atomic.Pointer[[]health.Problem]
}

func newReporter(o *Options, set *tables.Set) *reporter {
	r := &reporter{o: o, tables: set}
	r.problems.Store(new([]health.Problem))
	return r
}

// updateProblems computes the problems for the health registry, whose checks must not wait for the lock.
func (r *reporter) updateProblems(views []resource.Resource) {
	var all []health.Problem
	needed := r.neededViews(views)
	r.tables.Inspect(func() {
		last := &r.tables.Outcome
		for i := range views {
			if !needed[views[i].Name] {
				continue
			}
			if err := last.Invalid[views[i].Name]; err != nil {
				all = append(all, health.Problem{Code: health.ViewStopped, Subject: views[i].Name, Cause: err.Error()})
			} else if last.Failure != nil {
				all = append(all, health.Problem{Code: health.ViewStalled, Subject: views[i].Name, Cause: last.Failure.Error(), Transient: true})
			}
		}
		for _, t := range r.tables.All() {
			if t.Def.Successor || !needed[t.Def.Name] { // nothing depends on it
				continue
			}
			all = append(all, r.tables.StateProblems(t)...)
			for _, l := range t.Lanes {
				all = append(all, l.Stall.Problems(health.ViewStalled, t.Def.Name)...)
			}
			if err := t.IndexingFailure(); err != nil {
				all = append(all, health.Problem{Code: health.ViewStalled, Subject: t.Def.Name, Cause: err.Error(), Transient: true})
			}
			if warnings := notice.Texts(t.Warnings()); len(warnings) > 0 && t.Def.Serving {
				p := health.Problem{Code: health.ViewWarning, Subject: t.Def.Name, Cause: strings.Join(warnings, ". ")}
				if t.Plan.WithState {
					p.Remedy = "check that the view's definition fits its state version, and that a build of that version " +
						"reads all events; see gesta views describe " + t.Def.Name
				}
				all = append(all, p)
			}
		}
	})
	r.problems.Store(&all)
}

// neededViews returns the stored names of the views whose problems matter.
func (r *reporter) neededViews(views []resource.Resource) map[string]bool {
	catalog := r.tables.Catalog()
	needed := map[string]bool{}
	for i := range views {
		if !views[i].IsUnusedView() && !catalog.IsIdle(views[i].Name) {
			needed[views[i].Name] = true
		}
	}
	return needed
}

// healthCheck returns the problems that updateProblems has computed. A write that hangs also blocks updateProblems, so
// the check detects that itself.
func (r *reporter) healthCheck() []health.Problem {
	all := slices.Clone(*r.problems.Load())
	if since, cause, stalled := r.tables.StalledWrite(); stalled {
		views, _, _ := r.o.Meta.Resources(resource.KindView)
		for _, name := range slices.Sorted(maps.Keys(r.neededViews(views))) {
			all = append(all, health.Problem{Code: health.ViewStalled, Subject: name, Since: since, Cause: cause})
		}
	}
	return all
}

// list returns the status of the views on this node.
func (r *reporter) list(ctx context.Context, q *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) {
	_ = refreshMeta(ctx, r.o.Meta) // the status is most needed when there is no quorum
	views, _, _ := r.o.Meta.Resources(resource.KindView)
	list := &gestav1.ListViewsResponse{}
	defaults := tables.DefaultViews(views, r.o.States)
	for i := range views {
		view := &views[i]
		if name := listedName(view, defaults, q.GetName()); name != "" {
			status := r.status(ctx, view)
			status.View = name
			list.Views = append(list.Views, status)
		}
	}
	return list, nil
}

// listedName returns the name under which a view is listed, or "" if it is omitted. wanted is the name in the request. The
// default definition has the plain name, and the others are listed only while a process has them.
func listedName(view *resource.Resource, defaults map[string]*resource.Resource, wanted string) string {
	plain := resource.PlainViewName(view.Name)
	state := view.Use.State()
	switch {
	case wanted == view.Name:
		return wanted
	case wanted == "" && view.IsUnusedView(), wanted != "" && wanted != plain:
		return ""
	case view == defaults[plain]:
		return plain
	case wanted == defaults[plain].Name: // the request is for the plain view
		return ""
	case state == resource.UseRunning, state == resource.UseStarting:
		return view.Name
	}
	return ""
}

// state returns the part of a view's status that needs no I/O, and its serving table, if any.
func (r *reporter) state(view *resource.Resource) (*gestav1.ViewStatus, *tables.Table) {
	want, err := r.tables.DefinitionOf(view)
	m := &gestav1.ViewStatus{View: view.Name, Node: r.o.Node, Topic: want.Spec.Topic, State: stateBuilding, Reason: "starting"}
	var serving *tables.Table
	isChecking := want.Deployment(r.o.States).IsCheckingFold
	r.tables.Inspect(func() {
		chosen := r.tables.SelectTables(&want)
		current := chosen.Current
		serving = chosen.Serving
		err = cmp.Or(err, r.tables.Outcome.ErrorOf(view.Name))
		if serving != nil {
			ofStates := r.tables.StateWarnings(serving)
			m.Warnings = slices.Concat(notice.Texts(serving.Warnings()), notice.Texts(ofStates), chosen.Notes())
		}
		if serving != nil && serving.HasStates() {
			version := serving.Version()
			m.StateVersion = &version
		}
		if current == nil {
			return
		}
		err, m.BuildProgress = cmp.Or(err, current.Cause()), 1
		switch d := &current.Def; {
		case !current.IsBuilt():
			m.Reason, m.BuildProgress = current.Reason(), current.Fraction()
		case isChecking:
			m.Reason = tables.FoldCheckReason
		case !d.Serving || d.Name != want.Name || !current.HasIndexesOf(&want.Spec):
			m.Reason, err = "updating its table and indexes", cmp.Or(err, r.o.CheckSpace(), current.IndexingFailure())
		default:
			m.State, m.Reason = stateReady, ""
		}
	})
	missing, lacksHandler := errors.AsType[tables.MissingVersionError](err)
	switch {
	case !lacksHandler || !missing.Started:
	case slices.Contains(want.Deployment(r.o.States).StateVersions, missing.Version): // it has attached since the attempt
		err = nil
		if m.State == stateBuilding {
			m.Reason = "building"
		}
	default: // this is normal during a start, so it needs no remedy
		err = fmt.Errorf("it needs states from a handler with state version %d", missing.Version)
	}
	if err != nil {
		m.State, m.Reason = stateStalled, err.Error()
	} else if p, ok := r.o.Health.Reported(health.ViewStalled, view.Name); ok {
		m.State, m.Reason = stateStalled, p.Cause
	}
	return m, serving
}

func (r *reporter) status(ctx context.Context, view *resource.Resource) *gestav1.ViewStatus {
	m, serving := r.state(view)
	if serving == nil {
		return m
	}
	m.ErrorRows = r.tables.CountErrors(ctx, serving)
	var reached position.List
	var source tables.Caveat
	r.tables.Inspect(func() {
		m.Rows, m.SizeBytes = serving.Size()
		reached = positionOf(serving)
		source = serving.CurrentCaveat(nil)
	})
	if source.Text != "" { // the state and the lag concern only the log
		m.Reason = cmp.Or(m.Reason, source.Text)
		m.Warnings = append(m.Warnings, tables.DiffersFromTable(resource.PlainViewName(view.Name), source.Text).Text)
	}
	for _, p := range reached {
		end, err := r.o.Feed.End(ctx, p.Shard, true)
		if err == nil {
			m.LagEvents += end.Offset - min(p.Offset, end.Offset)
		} else if m.State == stateReady {
			m.State, m.Reason = stateStalled, fmt.Sprintf("cannot read shard %d, so the lag is unknown: %v", p.Shard, err)
		}
		m.Position = reached.String()
	}
	return m
}
