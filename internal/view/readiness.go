package view

import (
	"context"
	"fmt"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// catchUpTimeout is how far a ready view may lag. A table that a rollback uses again is built, but may be far behind.
const catchUpTimeout = time.Second

var methodProgress = peer.NewMethod[[]string, *gestav1.ListViewsResponse]("views/progress")

// Progress implements node.ViewService.
func (s *Store) Progress(ctx context.Context, views []string) []*gestav1.ViewStatus {
	local, _ := s.localProgress(ctx, views) // it does not fail
	all := local.Views
	ctx, cancel := context.WithTimeout(ctx, 2*catchUpTimeout)
	defer cancel()
	for _, r := range methodProgress.Broadcast(ctx, s.o.Peers, views) {
		all = append(all, r.Response.GetViews()...)
		// A node that a program embeds without views lacks the method. If it counted as stalled, no start would succeed.
		if r.Err == nil || errs.CodeOf(r.Err) == errs.Unsupported {
			continue
		}
		reason := fmt.Sprintf("the node has not reported its status: %v", r.Err)
		for _, name := range views {
			all = append(all, &gestav1.ViewStatus{View: name, Node: r.Node, State: stateStalled, Reason: reason})
		}
	}
	return all
}

// localProgress returns the state of some views on this node. One that it does not know yet is building.
func (s *Store) localProgress(ctx context.Context, views []string) (*gestav1.ListViewsResponse, error) {
	_ = refreshMeta(ctx, s.o.Meta) // a start may have requested a rebuild; without a quorum, it fails later
	list := &gestav1.ListViewsResponse{}
	var built []*tables.Table
	statuses := map[*tables.Table]*gestav1.ViewStatus{}
	for _, name := range views {
		status := &gestav1.ViewStatus{View: name, Node: s.o.Node, State: stateBuilding, Reason: "starting"}
		var serving *tables.Table
		if view, exists := s.o.Meta.Resource(resource.KindView, name); exists {
			status, serving = s.reporter.state(&view)
		}
		if status.State == stateReady {
			built = append(built, serving)
			statuses[serving] = status
		}
		list.Views = append(list.Views, status)
	}
	for _, t := range s.lagging(ctx, built) {
		statuses[t].State, statuses[t].Reason = stateBuilding, "catching up"
	}
	return list, nil
}

// lagging returns the tables that do not reach the current end of the log within catchUpTimeout. It modifies its argument.
func (s *Store) lagging(ctx context.Context, some []*tables.Table) []*tables.Table {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	marks, err := (&Snapshot{store: s, demand: tables.Demand{Tables: some}}).targets(ctx, &Request{})
	if err != nil {
		return some
	}
	hasCaughtUp := func(t *tables.Table) bool {
		alone := &Snapshot{demand: tables.Demand{Tables: []*tables.Table{t}, Marks: marks}}
		return !slices.ContainsFunc(t.Shards, func(shard uint32) bool { return alone.isBehind(t, shard, true) })
	}
	_ = s.tables.Await(ctx, func() func() error { // after a timeout, the remaining tables are the result
		some = slices.DeleteFunc(some, hasCaughtUp)
		if len(some) > 0 {
			return ctx.Err
		}
		return nil
	})
	return some
}
