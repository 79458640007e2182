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

// After a forced recovery (gesta recover), two clusters may exist that assign the same offsets to different events. To
// avoid mixing them up, the client sends its cluster ID with every call once it has learned it. A node of another
// cluster rejects the call, and the client tries the next node. If no call has succeeded for a while, one call fails
// with an explanation, and the client then switches to the cluster that responds.

// clusterSwitchTimeout is how long a rejected client keeps looking for its original cluster. It exceeds the duration of
// an election or a restart.
const patience = 3 * time.Second

// clusterAffinity pins a client to one cluster.
type belonging struct {
	cluster atomic.Pointer[string] // nil until the cluster ID is known
	refused atomic.Int64           // time of the first wrong-cluster rejection since the last success, or 0
}

// pin records the cluster ID, unless one is already known.
func (b *belonging) join(cluster string) { b.cluster.CompareAndSwap(nil, &cluster) }

// succeeded records that a call succeeded.
func (b *belonging) works() {
	if b.refused.Load() != 0 {
		b.refused.Store(0)
	}
}

// expire records a rejection. If rejections have lasted for clusterSwitchTimeout, it forgets the cluster ID and returns
// true.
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

// internalCall is a context key that marks the client's own background calls, whose errors no caller sees.
type looking struct{}

// checkError returns the error to report for a call. If the client switches clusters because of err, the returned error
// says so and is not retried.
func (b *belonging) judge(ctx context.Context, method string, err error) error {
	if err == nil || ctx.Value(looking{}) != nil {
		return err
	}
	e, named := errorOf("", err)
	if !named || e.Details["reason"] != eventwire.Cluster || !b.lost() || method == gestav1.Runtime_Attach_FullMethodName {
		return err // a handler may serve any cluster, so it simply reattaches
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

// affinityStream passes the errors of a stream through checkError.
type judged struct {
	grpc.ClientStream
	by     *belonging
	method string
}

// RecvMsg implements grpc.ClientStream.
func (s *judged) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		return nil
	}
	return s.by.judge(s.Context(), s.method, err)
}
