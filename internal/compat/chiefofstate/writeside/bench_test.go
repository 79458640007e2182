package writeside

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// trivialHandler is a minimal write handler.
type trivialHandler struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

func (trivialHandler) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	return &cospb.HandleCommandResponse{Event: q.GetCommand()}, nil
}

func (trivialHandler) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	return &cospb.HandleEventResponse{ResultingState: q.GetEvent()}, nil
}

// proxy makes a command's two handler calls and stores nothing.
type proxy struct {
	cospb.UnimplementedChiefOfStateServiceServer
	handler cospb.WriteSideHandlerServiceClient
}

func (p proxy) ProcessCommand(ctx context.Context, q *cospb.ProcessCommandRequest) (*cospb.ProcessCommandResponse, error) {
	meta := &cospb.MetaData{EntityId: q.GetEntityId()}
	made, err := p.handler.HandleCommand(ctx, &cospb.HandleCommandRequest{Command: q.GetCommand(), PriorState: &anypb.Any{}, PriorEventMeta: meta})
	if err != nil {
		return nil, err
	}
	r, err := p.handler.HandleEvent(ctx, &cospb.HandleEventRequest{Event: made.GetEvent(), PriorState: &anypb.Any{}, EventMeta: meta})
	return &cospb.ProcessCommandResponse{State: r.GetResultingState(), Meta: meta}, err
}

func listenAndServe(b *testing.B, register func(*grpc.Server)) string {
	b.Helper()
	addr := testkit.Addr(b)
	testcluster.ServeGRPC(b, addr, register)
	return addr
}

// BenchmarkProcessCommand compares command throughput with a stateless proxy that makes the same handler calls.
func BenchmarkProcessCommand(b *testing.B) {
	handler := listenAndServe(b, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, trivialHandler{}) })
	c := testcluster.DefaultConfig(b)
	c.Limits = limits.Default()
	targets := map[string]*grpc.ClientConn{
		"node": startNode(b, settings(splitHostPort(b, handler)), c, node.WithFS(vfs.OS())).ClientConn,
		"proxy": testcluster.DialGRPC(b, listenAndServe(b, func(s *grpc.Server) {
			cospb.RegisterChiefOfStateServiceServer(s, proxy{handler: cospb.NewWriteSideHandlerServiceClient(testcluster.DialGRPC(b, handler))})
		})),
	}
	for _, callers := range []int{64, 256} {
		for _, name := range []string{"proxy", "node"} {
			b.Run(fmt.Sprintf("%s/%d", name, callers), func(b *testing.B) {
				client := cospb.NewChiefOfStateServiceClient(targets[name])
				var done atomic.Int64
				var all sync.WaitGroup
				for i := range callers {
					q := &cospb.ProcessCommandRequest{EntityId: fmt.Sprint("entity-", i), Command: message("bench.Command", string(make([]byte, 100)))}
					all.Go(func() {
						for done.Add(1) <= int64(b.N) {
							if _, err := client.ProcessCommand(context.Background(), q); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				all.Wait()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commands/s")
			})
		}
	}
}
