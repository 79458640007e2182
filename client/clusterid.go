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
const clusterSwitchTimeout = 3 * time.Second

// clusterAffinity pins a client to one cluster.
type clusterAffinity struct {
	cluster       atomic.Pointer[string] // nil until the cluster ID is known
	rejectedSince atomic.Int64           // time of the first wrong-cluster rejection since the last success, or 0
}

// pin records the cluster ID, unless one is already known.
func (a *clusterAffinity) pin(cluster string) { a.cluster.CompareAndSwap(nil, &cluster) }

// succeeded records that a call succeeded, which ends a period of wrong-cluster rejections.
func (a *clusterAffinity) succeeded() {
	if a.rejectedSince.Load() != 0 {
		a.rejectedSince.Store(0)
	}
}

// expire records that a node of another cluster rejected a call. If such rejections have lasted for
// clusterSwitchTimeout, it forgets the cluster ID and returns true.
func (a *clusterAffinity) expire() bool {
	now := int64(time.Since(monotonicEpoch))
	if a.rejectedSince.CompareAndSwap(0, now) || time.Duration(now-a.rejectedSince.Load()) < clusterSwitchTimeout {
		return false
	}
	a.cluster.Store(nil)
	return true
}

// annotate adds the cluster ID, if it is known, to the outgoing metadata of ctx.
func (a *clusterAffinity) annotate(ctx context.Context) context.Context {
	if id := a.cluster.Load(); id != nil {
		return metadata.AppendToOutgoingContext(ctx, eventwire.Cluster, *id)
	}
	return ctx
}

// internalCall is a context key that marks the client's own background calls, whose errors no caller sees.
type internalCall struct{}

// checkError returns the error to report for a call that ended with err. That is err itself, unless err is a
// wrong-cluster rejection that makes the client switch clusters. The returned error then says so and is not retried.
func (a *clusterAffinity) checkError(ctx context.Context, method string, err error) error {
	if err == nil || ctx.Value(internalCall{}) != nil {
		return err
	}
	e, fromServer := errorOf("", err)
	if !fromServer || e.Details["reason"] != eventwire.Cluster || !a.expire() || method == gestav1.Runtime_Attach_FullMethodName {
		return err // a handler may serve any cluster, so it simply reattaches
	}
	e.final = true
	e.Message += "; the previous cluster has been unreachable for too long, so the client has switched to this one"
	return e
}

// interceptUnary is a gRPC interceptor that sends the cluster ID and passes errors through checkError.
func (a *clusterAffinity) interceptUnary(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return a.checkError(ctx, method, invoke(a.annotate(ctx), method, req, reply, conn, opts...))
}

// interceptStream is like interceptUnary, for streaming calls.
func (a *clusterAffinity) interceptStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := open(a.annotate(ctx), desc, conn, method, opts...)
	if err != nil {
		return nil, a.checkError(ctx, method, err)
	}
	return &affinityStream{s, a, method}, nil
}

// affinityStream passes the errors of a stream through checkError.
type affinityStream struct {
	grpc.ClientStream
	affinity *clusterAffinity
	method   string
}

// RecvMsg implements grpc.ClientStream.
func (s *affinityStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		return nil
	}
	return s.affinity.checkError(s.Context(), s.method, err)
}
