package grpc

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
)

// lookupQuery serves a query and appends its QueryResponse to dst. A result of several responses is incomplete.
func (srv *Server) lookupQuery(ctx context.Context, caller gateway.Caller, request, dst []byte) (response []byte, complete bool, err error) {
	ctx, span := srv.Trace(ctx, gestav1.Queries_Query_FullMethodName)
	q := new(gestav1.QueryRequest)
	if err = decodeLookup(request, q); err == nil {
		err = srv.gw.Query(ctx, caller, q, func(r *gestav1.QueryResponse) (err error) {
			if !r.GetComplete() {
				return errLookupFull
			}
			response, err = proto.MarshalOptions{}.MarshalAppend(dst, r)
			return err
		})
	}
	if complete = err == nil; errors.Is(err, errLookupFull) {
		err = nil
	}
	endRead(span, err)
	return response, complete, err
}
