package view

import (
	"cmp"
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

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
func (v Server) ServePeers(mux *peer.Mux) {
	methodList.Handle(mux, v.Store.reporter.list)
	methodProgress.Handle(mux, v.Store.localProgress)
}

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
	scope := tables.Scope{Catalog: s.CurrentCatalog()}
	for _, status := range list.Views {
		if t := scope.Catalog.Tables[scope.Stored(status.View)]; t != nil && q.GetName() != "" && v.MayRead(ctx, t.Topic) {
			s.tables.Inspect(func() { status.ErrorKeys = t.Table.ErrorKeys() })
		}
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

// RebuildView makes every node build a view again. A plain name also selects the builds' definitions with the same topic.
func (v Server) RebuildView(ctx context.Context, q *gestav1.RebuildViewRequest) (*gestav1.RebuildViewResponse, error) {
	meta := v.Store.o.Meta
	_ = refreshMeta(ctx, meta) // without a quorum, the rebuild fails below
	stored := tables.Scope{Catalog: v.Store.CurrentCatalog()}.Stored(q.GetName())
	topic := ""
	if view, exists := meta.Resource(resource.KindView, stored); exists {
		topic = tables.TopicOf(&view)
	}
	if err := v.AuthorizeRebuild(ctx, topic); err != nil {
		return nil, err
	}
	err := meta.RebuildView(ctx, stored)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, v.errNotFound(q.GetName())
	} else if err != nil {
		return nil, err
	}
	views, _, _ := meta.Resources(resource.KindView)
	for _, view := range views {
		if view.Name == stored || resource.PlainViewName(view.Name) != q.GetName() || tables.TopicOf(&view) != topic {
			continue
		}
		if err := meta.RebuildView(ctx, view.Name); err != nil && errs.CodeOf(err) != errs.NotFound {
			return nil, err
		}
	}
	return &gestav1.RebuildViewResponse{}, nil
}

func (v Server) errNotFound(name string) error {
	views, _, _ := v.Store.o.Meta.Resources(resource.KindView)
	var names []string
	for i := range views {
		names = append(names, resource.PlainViewName(views[i].Name))
	}
	return errs.New(errs.NotFound, "view %.128s not found%s", name, suggest.DidYouMean(name, names)).With("view", name)
}
