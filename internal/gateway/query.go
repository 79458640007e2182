package gateway

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// QueryEngine runs SQL. It asks the gateway which topics the caller may read. It is an interface so that only programs
// with views link SQLite.
type QueryEngine interface {
	// Query passes the parts of the result to send, which may keep them.
	Query(ctx context.Context, caller Caller, q *gestav1.QueryRequest, send func(*gestav1.QueryResponse) error) error
	// Tables describes the tables that the caller may query.
	Tables(ctx context.Context, caller Caller, q *gestav1.ListTablesRequest) ([]*gestav1.Table, error)
}

// queryService admits queries and passes them to the engine.
type queryService struct {
	admission *admission
	auth      Authorizer
	listener  *Listener
	engine    QueryEngine // nil on a node without views
}

// SetQueryEngine enables queries. Call it before the first request arrives.
func (g *Gateway) SetQueryEngine(e QueryEngine) {
	g.queryService.engine = e
	gestav1.RegisterQueriesServer(&g.admin, queriesServer{engine: e})
}

// Query runs a statement and passes the parts of its result to send. A live query ends only with an error.
func (s *queryService) Query(ctx context.Context, caller Caller, q *gestav1.QueryRequest, send func(*gestav1.QueryResponse) error) error {
	grant, err := s.auth.Grant(caller, authz.Discover, nil)
	if err != nil {
		return err
	}
	defer grant.Release()
	if s.engine == nil {
		return errs.New(errs.Unsupported, "this node does not support queries; enable views in the program that embeds it, or use another node")
	}
	if err := s.admission.admit(); err != nil {
		return err
	}
	ctx, end := grant.WithContext(ctx)
	defer end()
	var sendErr error
	err = s.engine.Query(ctx, caller, q, func(part *gestav1.QueryResponse) error {
		sendErr = send(part)
		return sendErr
	})
	if err != nil && grant.Err() != nil {
		return grant.Err()
	}
	if sendErr == nil {
		s.listener.requestDone(ctx, RequestQuery, "", err)
	}
	return err
}

// queriesServer serves the unary calls of the Queries service.
type queriesServer struct {
	gestav1.UnimplementedQueriesServer
	engine QueryEngine
}

// ListTables lists the tables that the caller may query.
func (s queriesServer) ListTables(ctx context.Context, q *gestav1.ListTablesRequest) (*gestav1.ListTablesResponse, error) {
	tables, err := s.engine.Tables(ctx, admin.CallerOf(ctx), q)
	return &gestav1.ListTablesResponse{Tables: tables}, err
}
