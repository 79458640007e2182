package view

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The values of ViewStatus.State.
const (
	stateBuilding = "building"
	stateReady    = "ready"
	stateStalled  = "stalled"
)

// cause returns why the table cannot advance, or nil. Like the following methods, it requires the read lock.
func (t *table) cause() error {
	for _, shard := range t.def.Topic.Shards {
		if err := t.lanes[shard].cause; err != nil {
			return err
		}
	}
	return nil
}

// mayLackRows reports whether a removal may have deleted rows that the table has yet to replace, either by recomputing
// their streams or from newer events that it cannot apply.
func (t *table) mayLackRows() bool {
	for shard, l := range t.lanes {
		if c := t.progress.Cursors[shard]; c.Dirty || c.Removal > 0 && l.cause != nil {
			return true
		}
	}
	return false
}

// fraction returns how much of the build is complete.
func (t *table) fraction() float64 {
	var done, total uint64
	for shard, l := range t.lanes {
		offset := t.progress.Cursors[shard].Offset
		done, total = done+offset, total+max(l.end, offset)
	}
	return float64(done) / float64(max(total, 1))
}

// reason describes why the table is behind.
func (t *table) reason() string {
	if err := t.cause(); err != nil {
		return err.Error()
	}
	if !t.built() {
		return fmt.Sprintf("building, %d%%", int(100*t.fraction()))
	}
	for _, c := range t.progress.Cursors {
		if c.Dirty {
			return "recomputing the streams of deleted events"
		}
	}
	if t.plan.withState {
		return "it is behind the log, or waiting for a handler to compute states"
	}
	return "it is behind the log"
}

// warnings describes the problems with the table's data. They quote none of it.
func (t *table) warnings() (all []Warning) {
	name, p := t.def.Name, &t.progress
	if p.Errors > 0 {
		count := fmt.Sprint(p.Errors) // clients recognize a repeated warning if only its numbers change
		if p.Errors == maxCountedErrors {
			count = "at least " + count
		}
		all = append(all, Warningf(WarnRowErrors,
			"view %s: in %s of the rows, a value could not be computed or does not fit its type; see the column _error",
			name, count))
	}
	if p.Unmatched > 0 {
		all = append(all, Warningf(WarnSkippedEvents,
			"view %s: where failed for %d of the events, which were skipped", name, p.Unmatched))
	}
	for i, x := range t.plan.expressions {
		if i < len(p.Fields) && p.Fields[i] == alwaysMissing && t.built() {
			all = append(all, Warningf(WarnMissingField,
				"view %s: %s reads a field that no event or state has had (%.100s); check its spelling", name, x.Field(), x))
		}
	}
	return all
}

// reporter describes the views for the health registry and the Views service.
type reporter struct {
	o      *Options
	tables *tableSet

	problems atomic.Pointer[[]health.Problem]
	writing  *health.Progress // a runner writes to the file, or waits to
}

func newReporter(o *Options, tables *tableSet) *reporter {
	r := &reporter{o: o, tables: tables, writing: o.Health.NewProgress()}
	r.problems.Store(new([]health.Problem))
	return r
}

// updateProblems computes the problems for the health registry, whose checks must not wait for the lock.
func (r *reporter) updateProblems(views []resource.Resource) {
	var all []health.Problem
	r.tables.inspect(func() {
		last := &r.tables.outcome
		for i := range views {
			if err := last.invalid[views[i].Name]; err != nil {
				all = append(all, health.Problem{Code: health.ViewStopped, Subject: views[i].Name, Cause: err.Error()})
			} else if last.failure != nil {
				all = append(all, health.Problem{Code: health.ViewStalled, Subject: views[i].Name, Cause: last.failure.Error(), Transient: true})
			}
		}
		for _, t := range r.tables.all {
			if t.def.Successor { // nothing depends on it yet
				continue
			}
			all = append(all, r.tables.stateProblems(r.o.States, t)...)
			for _, l := range t.lanes {
				all = append(all, l.stall.Problems(health.ViewStalled, t.def.Name)...)
			}
			if warnings := Messages(t.warnings()); len(warnings) > 0 && t.def.Serving {
				p := health.Problem{Code: health.ViewWarning, Subject: t.def.Name, Cause: strings.Join(warnings, ". ")}
				if t.plan.withState {
					p.Remedy = "check that the view's definition fits its state version, and that a build of that version " +
						"reads all events; see gesta views describe " + t.def.Name
				}
				all = append(all, p)
			}
		}
	})
	r.problems.Store(&all)
}

// healthCheck returns the problems that updateProblems has computed. A write that hangs also blocks updateProblems, so
// the check detects that itself.
func (r *reporter) healthCheck() []health.Problem {
	all := slices.Clone(*r.problems.Load())
	if since, cause, stalled := r.writing.Stalled(); stalled {
		views, _, _ := r.o.Meta.Resources(resource.KindView)
		for i := range views {
			all = append(all, health.Problem{Code: health.ViewStalled, Subject: views[i].Name, Since: since, Cause: cause})
		}
	}
	return all
}

// Server implements the Views service.
type Server struct {
	gestav1.UnimplementedViewsServer
	Store *Store
	// AuthorizeRebuild returns an error unless the caller may rebuild a view of the topic, which is empty if the view
	// does not exist.
	AuthorizeRebuild func(ctx context.Context, topic string) error
	// MayRead reports whether the caller may read a topic, and therefore see its keys.
	MayRead func(ctx context.Context, topic string) bool
}

var methodList = peer.NewMethod[*gestav1.ListViewsRequest, *gestav1.ListViewsResponse]("views/list")

// listTimeout limits the wait for the other nodes' reports.
const listTimeout = 10 * time.Second

// ServePeers registers the handlers for other nodes' requests.
func (v Server) ServePeers(mux *peer.Mux) { methodList.Handle(mux, v.Store.reporter.list) }

// ListViews returns the status of the views on all nodes.
func (v Server) ListViews(ctx context.Context, q *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) {
	s := v.Store
	list, err := s.reporter.list(ctx, q)
	if err != nil {
		return nil, err
	}
	if q.GetName() != "" && len(list.Views) == 0 {
		return nil, v.errNotFound(q.GetName())
	}
	// Peers get no keys, because an older one would pass them on without checking the caller.
	if t := s.Catalog().Tables[q.GetName()]; t != nil && v.MayRead(ctx, t.Topic) {
		s.tables.inspect(func() { list.Views[0].ErrorKeys = t.t.usage.errorKeys })
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	for _, r := range methodList.Broadcast(ctx, s.o.Peers, q) {
		if list.Views = append(list.Views, r.Response.GetViews()...); r.Err != nil {
			list.UnreachableNodes = append(list.UnreachableNodes, r.Node)
		}
	}
	slices.Sort(list.UnreachableNodes)
	slices.SortFunc(list.Views, func(a, b *gestav1.ViewStatus) int {
		return cmp.Or(cmp.Compare(a.View, b.View), cmp.Compare(a.Node, b.Node))
	})
	return list, nil
}

// RebuildView makes every node build a view again.
func (v Server) RebuildView(ctx context.Context, q *gestav1.RebuildViewRequest) (*gestav1.RebuildViewResponse, error) {
	_ = refreshMeta(ctx, v.Store.o.Meta) // without a quorum, the rebuild fails below
	views, _, _ := v.Store.o.Meta.Resources(resource.KindView)
	topic := ""
	if i := slices.IndexFunc(views, func(r resource.Resource) bool { return r.Name == q.GetName() }); i >= 0 {
		topic = resource.ViewTopic(resource.KindView, views[i].Version().Spec)
	}
	if err := v.AuthorizeRebuild(ctx, topic); err != nil {
		return nil, err
	}
	err := v.Store.o.Meta.RebuildView(ctx, q.GetName())
	if errs.CodeOf(err) == errs.NotFound {
		err = v.errNotFound(q.GetName())
	}
	return &gestav1.RebuildViewResponse{}, err
}

func (v Server) errNotFound(name string) error {
	views, _, _ := v.Store.o.Meta.Resources(resource.KindView)
	var names []string
	for i := range views {
		names = append(names, views[i].Name)
	}
	return errs.New(errs.NotFound, "view %.128s not found%s", name, suggest.DidYouMean(name, names)).With("view", name)
}

// list returns the status of the views on this node.
func (r *reporter) list(ctx context.Context, q *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) {
	_ = refreshMeta(ctx, r.o.Meta) // the status is most needed when there is no quorum
	views, _, _ := r.o.Meta.Resources(resource.KindView)
	list := &gestav1.ListViewsResponse{}
	for i := range views {
		if q.GetName() == "" || q.GetName() == views[i].Name {
			list.Views = append(list.Views, r.status(ctx, &views[i]))
		}
	}
	return list, nil
}

func (r *reporter) status(ctx context.Context, view *resource.Resource) *gestav1.ViewStatus {
	want, err := r.tables.definitionOf(r.o, view)
	m := &gestav1.ViewStatus{View: view.Name, Node: r.o.Node, Topic: want.Spec.Topic, State: stateBuilding, Reason: "starting"}
	var serving *table
	r.tables.inspect(func() {
		chosen := r.tables.selectTables(r.o, &want)
		current := chosen.current
		serving = chosen.serving
		err = cmp.Or(err, r.tables.outcome.errorOf(view.Name))
		if serving != nil {
			ofStates := r.tables.stateWarnings(r.o.States, serving)
			m.Warnings = slices.Concat(Messages(serving.warnings()), Messages(ofStates), chosen.notes())
		}
		if serving != nil && len(serving.progress.Versions) > 0 {
			version := serving.version()
			m.StateVersion = &version
		}
		if current == nil {
			return
		}
		err, m.BuildProgress = cmp.Or(err, current.cause()), 1
		switch d := &current.def; {
		case !current.built():
			m.Reason, m.BuildProgress = current.reason(), current.fraction()
		case !d.Serving || d.Name != want.Name || !slices.Equal(d.Spec.Search, want.Spec.Search) ||
			!slices.EqualFunc(d.Spec.Indexes, want.Spec.Indexes, slices.Equal):
			m.Reason, err = "updating its table and indexes", cmp.Or(err, r.o.CheckSpace())
		default:
			m.State, m.Reason = stateReady, ""
		}
	})
	if err != nil {
		m.State, m.Reason = stateStalled, err.Error()
	} else if p, ok := r.o.Health.Reported(health.ViewStalled, view.Name); ok {
		m.State, m.Reason = stateStalled, p.Cause
	}
	if serving == nil {
		return m
	}
	u := r.measure(ctx, serving)
	m.Rows, m.SizeBytes, m.ErrorRows = u.rows, u.bytes, u.errors
	var reached position.List
	r.tables.inspect(func() { reached = positionOf(serving) })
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

// usage is the measured size of a table.
type usage struct {
	rows, bytes, errors uint64
	errorKeys           []string
	changes             uint64    // table.changes at the time
	expires             time.Time // it is reused until then, even if the table changes
}

// measure returns the size of a table. That takes a scan, so it reuses an earlier result for ten times the duration of the
// scan, and also if the table cannot be read.
func (r *reporter) measure(ctx context.Context, t *table) usage {
	var last, u usage
	var name, history, path string
	r.tables.inspect(func() {
		if last, u.changes = t.usage, t.changes; r.tables.file != nil && slices.Contains(r.tables.all, t) {
			name, path = t.def.Name, r.tables.file.path
			history = unquote(t.historyName(&t.def))
		}
	})
	if path == "" || !last.expires.IsZero() && (last.changes == u.changes || time.Now().Before(last.expires)) {
		return last
	}
	conn, err := sqlite.Open(path)
	if err != nil {
		return last
	}
	defer conn.Close()
	conn.InterruptOn(ctx.Done())
	began := time.Now()
	err = conn.Query(fmt.Sprintf(`select (select count(*) from %[1]s), (select count(*) from %[1]s where _error is not null),
		(select sum((select pgsize from dbstat where name = o.name and aggregate = true)) from sqlite_schema o
			where tbl_name in (?1, ?2) or tbl_name in (?1 || '_search_data', ?1 || '_search_idx', ?1 || '_search_content', ?1 || '_search_docsize')
				or tbl_name glob '@%[2]d *')`, sqlite.Quote(name), t.id), func(row *sqlite.Stmt) error {
		u.rows, u.errors, u.bytes = uint64(row.Column(0).Int()), uint64(row.Column(1).Int()), uint64(row.Column(2).Int())
		return nil
	}, name, history)
	if err == nil && u.errors > 0 {
		u.errorKeys, err = readErrorKeys(conn, name)
	}
	if err != nil {
		return last
	}
	if took := time.Since(began); took > 100*time.Millisecond {
		began = began.Add(10 * took)
	}
	u.expires = began
	r.tables.update(func() { t.usage = u })
	return u
}
