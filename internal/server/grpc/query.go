package grpc

import (
	"context"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
)

// query serves Queries.Query.
func (srv *Server) query(_ any, stream grpc.ServerStream) (err error) {
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	ctx, span := srv.Trace(stream.Context(), gestav1.Queries_Query_FullMethodName)
	defer func() { endRead(span, err) }()
	q := new(gestav1.QueryRequest)
	if err := stream.RecvMsg(q); err != nil {
		return err
	}
	if err := checkFields(q); err != nil {
		return err
	}
	if q.GetFollow() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(srv.Draining(), cancel)()
	}
	err = srv.gw.Query(ctx, srv.Caller(ctx), q, func(r *gestav1.QueryResponse) error { return stream.SendMsg(r) })
	if q.GetFollow() && srv.Draining().Err() != nil {
		return gateway.ErrDraining()
	}
	return err
}
