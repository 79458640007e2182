package client

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// After a forced recovery (gesta recover) there may be two clusters where there was one, and both number new events alike. So that a client
// never takes one for the other, it says with every call which cluster it works with, once it has learned that, and a node of another
// refuses: the call goes to the next node. When nothing else has worked for a while, one call fails and says so, and from then on the client
// works with the cluster that answers.

// patience is how long a client that is refused looks for the cluster that it knows: longer than an election or a restart takes.
const patience = 3 * time.Second

// belonging is which cluster a client works with.
type belonging struct {
	cluster atomic.Pointer[string] // nil: not known
	refused atomic.Int64           // since when nodes of another cluster refuse it, and nothing has worked; 0: they do not
}

// join notes the cluster of the node that answered, unless one is known.
func (b *belonging) join(cluster string) { b.cluster.CompareAndSwap(nil, &cluster) }

// works notes that a call had its answer.
func (b *belonging) works() {
	if b.refused.Load() != 0 {
		b.refused.Store(0)
	}
}

// lost tells that the cluster was looked for long enough, and forgets it.
func (b *belonging) lost() bool {
	now := int64(time.Since(begun))
	if b.refused.CompareAndSwap(0, now) || time.Duration(now-b.refused.Load()) < patience {
		return false
	}
	b.cluster.Store(nil)
	return true
}

func (b *belonging) tell(ctx context.Context) context.Context {
	if id := b.cluster.Load(); id != nil {
		return metadata.AppendToOutgoingContext(ctx, eventwire.Cluster, *id)
	}
	return ctx
}

// looking marks the context of questions that the client asks for itself: what comes of them is nobody's error.
type looking struct{}

// judge gives the error of a call; it is not retried when it says that the client's cluster is another from now on.
func (b *belonging) judge(ctx context.Context, method string, err error) error {
	if err == nil || ctx.Value(looking{}) != nil {
		return err
	}
	e, named := errorOf("", err)
	if !named || e.Details["reason"] != eventwire.Cluster || !b.lost() || method == gestav1.Runtime_Attach_FullMethodName {
		return err // a handler may serve any cluster: it attaches again
	}
	e.final = true
	e.Message += "; the previous cluster has been unreachable for too long, so the client has switched to this one"
	return e
}

func (b *belonging) call(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return b.judge(ctx, method, invoke(b.tell(ctx), method, req, reply, conn, opts...))
}

func (b *belonging) open(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := open(b.tell(ctx), desc, conn, method, opts...)
	if err != nil {
		return nil, b.judge(ctx, method, err)
	}
	return &judged{s, b, method}, nil
}

// judged is a stream whose end is judged.
type judged struct {
	grpc.ClientStream
	by     *belonging
	method string
}

// RecvMsg receives a message.
func (s *judged) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		return nil
	}
	return s.by.judge(s.Context(), s.method, err)
}
