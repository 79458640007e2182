package grpc

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// entitiesService returns the descriptor of gesta.v1.Entities, with hand-written handlers for commands and transactions.
func (srv *Server) entitiesService() *grpc.ServiceDesc {
	desc := gestav1.Entities_ServiceDesc
	desc.HandlerType = (*any)(nil)
	desc.Methods = slices.Clone(desc.Methods)
	for i := range desc.Methods {
		switch m := &desc.Methods[i]; m.MethodName {
		case "Execute":
			m.Handler = rawMethod[gestav1.ExecuteRequest](srv, gestav1.Entities_Execute_FullMethodName, srv.execute)
		case "Transact":
			m.Handler = rawMethod[gestav1.TransactRequest](srv, gestav1.Entities_Transact_FullMethodName, srv.transact)
		}
	}
	desc.Streams = []grpc.StreamDesc{{StreamName: "ExecuteStream", ClientStreams: true, ServerStreams: true, Handler: func(impl any, stream grpc.ServerStream) error {
		return impl.(entitiesServer).server.executeStream(stream)
	}}}
	return &desc
}

// entitiesServer implements the Entities service.
type entitiesServer struct {
	gestav1.UnimplementedEntitiesServer
	server *Server
}

// execute serves the unary Execute method.
func (srv *Server) execute(ctx context.Context, request []byte) (rpc.Encoded, error) {
	c := &entity.Call{}
	err := decodeUnary[gestav1.ExecuteRequest](srv, request, func(b []byte) error {
		c.Request = entity.Request{}
		return decodeExecute(b, &c.Request, wire.Names{}, srv.gw.Limits())
	})
	if err != nil {
		return rpc.Encoded{}, err
	}
	c.Metadata = withTraceparent(ctx, c.Metadata)
	o, err := srv.gw.ExecuteOne(ctx, srv.Caller(ctx), c)
	if err != nil {
		return rpc.Encoded{}, err
	}
	size := dataBytes(o.Reply)
	if o.State != nil {
		size += len(o.State.Data)
	}
	response := executeResponse(&o)
	return encodeResponse(size, response.Append), nil
}

func (e entitiesServer) State(ctx context.Context, q *gestav1.StateRequest) (*gestav1.StateResponse, error) {
	caller, _ := e.server.callerOf(ctx)
	query := &gateway.StateQuery{
		Kind: q.GetKind(), Key: q.GetKey(), At: event.Point{Kind: event.End},
		JSON: q.GetAsJson(), FromEvents: q.GetFromEvents(), StateVersion: q.StateVersion,
	}
	switch m := q.GetMoment().(type) {
	case *gestav1.StateRequest_Revision:
		if query.Revision = m.Revision; query.Revision == 0 {
			return nil, errs.New(errs.Invalid, "cannot get the entity's state: revision must be at least 1").With("field", "revision")
		}
	case *gestav1.StateRequest_At:
		var err error
		if query.At, err = event.ParsePoint(m.At, true); err != nil {
			return nil, err
		}
	}
	o, err := e.server.gw.State(ctx, caller, query)
	if err != nil {
		return nil, err
	}
	warnings, codes := notice.Split(query.Warnings)
	return &gestav1.StateResponse{
		State: stateMessage(&o), Revision: o.Revision, Position: o.Position.String(),
		Warnings: warnings, WarningCodes: codes,
	}, nil
}

func (e entitiesServer) Delete(ctx context.Context, q *gestav1.DeleteRequest) (*gestav1.DeleteResponse, error) {
	caller, _ := e.server.callerOf(ctx)
	o, err := e.server.gw.DeleteEntity(ctx, caller, &gateway.Deletion{Kind: q.GetKind(), Key: q.GetKey(), ID: q.GetId(), Expected: q.GetExpectedRevision(), HasExpected: q.ExpectedRevision != nil, Metadata: metadataPairs(ctx, q.GetMetadata())})
	if err != nil {
		return nil, err
	}
	return &gestav1.DeleteResponse{Revision: o.Streams[0].LastRevision, Position: o.Position.String(), Repeated: o.Duplicate}, nil
}

func stateMessage(o *entity.Outcome) *gestav1.EntityState {
	if o.State == nil {
		return nil
	}
	return &gestav1.EntityState{Type: o.State.Type, Version: o.State.Version, ContentType: o.State.ContentType, Data: o.State.Data, Revision: o.Revision}
}

// metadataPairs returns the metadata sorted by name. It adds the caller's traceparent unless the metadata has one.
func metadataPairs(ctx context.Context, m map[string]string) []event.Pair {
	list := make([]event.Pair, 0, len(m)+1)
	for name, v := range m {
		list = append(list, event.Pair{Name: name, Value: v})
	}
	slices.SortFunc(list, comparePairs)
	return withTraceparent(ctx, list)
}

// withTraceparent adds the caller's traceparent to sorted metadata that has none.
func withTraceparent(ctx context.Context, metadata []event.Pair) []event.Pair {
	pair := event.Pair{Name: traceparentName, Value: rpc.Traceparent(ctx)}
	at, found := slices.BinarySearchFunc(metadata, pair, comparePairs)
	if found || pair.Value == "" {
		return metadata
	}
	return slices.Insert(metadata, at, pair)
}

// comparePairs orders metadata by name.
func comparePairs(a, b event.Pair) int { return strings.Compare(a.Name, b.Name) }
