// Package viewnode adds views and SQL queries to a node. It is separate from package node so that a program which embeds a
// node links SQLite only if it uses them.
package viewnode

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/query"
)

// Start starts to maintain a node's views, and registers their services. It is the argument of node.WithViews.
func Start(h *node.ViewHost) (node.ViewService, error) { return StartWith(h, view.Sizes{}) }

// StartWith is like Start, with the sizes of a test.
func StartWith(h *node.ViewHost, sizes view.Sizes) (node.ViewService, error) {
	store := view.Open(view.Options{
		Dir: h.Dir, Node: h.Node, Cluster: h.Cluster, Meta: h.Meta, Router: h.Router, Topic: h.Topic, Feed: h.Feed,
		Schemas: h.Schemas, States: h.States, CheckSpace: h.CheckSpace, Peers: h.Peers, Health: h.Health, Logger: h.Logger,
		Coverage: h.Coverage,
		Sizes:    sizes,
	})
	server := view.Server{Store: store, AuthorizeRebuild: h.AuthorizeRebuild, MayRead: h.MayRead}
	gestav1.RegisterViewsServer(h.Gateway.Admin(), server)
	server.ServePeers(h.Mux)
	queries := query.New(query.Options{
		Views: store, Gateway: h.Gateway, Log: h.Router, Feed: h.Feed, Topic: h.Topic, Meta: h.Meta, TempDir: h.Dir,
		Cluster: h.QueryPeers, Logger: h.Logger,
	})
	queries.ServePeers(h.Mux)
	h.Gateway.SetQueryEngine(queries)
	return &Service{store, queries}, nil
}

// Service is the views of a node and the engine that queries them.
type Service struct {
	*view.Store
	Queries *query.Engine
}

// Close implements node.ViewService.
func (s *Service) Close() {
	s.Queries.Close()
	s.Store.Close()
}
