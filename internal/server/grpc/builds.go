package grpc

import (
	"context"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// startBuild serves Builds.StartBuild. The call lasts as long as its process, so it ends as soon as the node drains.
func (srv *Server) startBuild(_ any, stream grpc.ServerStream) error {
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	q := new(gestav1.StartBuildRequest)
	if err := stream.RecvMsg(q); err != nil {
		return err
	}
	if err := checkFields(q); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(srv.Draining(), cancel)()
	caller := srv.Caller(ctx)
	caller.ReadHeaders(rpc.Headers(ctx))
	err := srv.gw.StartBuild(ctx, caller, q, func(r *gestav1.StartBuildResponse) error { return stream.SendMsg(r) })
	if srv.Draining().Err() != nil {
		return gateway.ErrDraining()
	}
	return err
}
