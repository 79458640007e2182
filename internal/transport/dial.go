package transport

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// connectTimeout limits one connection attempt.
	connectTimeout = time.Second
	// pingAfter is the shortest keepalive interval that gRPC allows a client; lanes send their own pings more often. A
	// connection is closed if sent data stays unacknowledged for pingWait.
	pingAfter = 10 * time.Second
	pingWait  = 2 * time.Second
	// The flow-control windows limit the memory that a peer which stops reading can tie up.
	streamWindow     = 1 * limits.MiB
	connectionWindow = 4 * limits.MiB
	// streamsPerConnection exceeds the number of readers that the client servers admit, so a call never waits for a
	// read to end.
	streamsPerConnection = 1 << 16
	smallBuffer          = 32 * limits.KiB
	bulkBuffer           = 256 * limits.KiB
)

// dial returns a client connection for a traffic class. It connects on first use.
func (t *Transport) dial(addr string, class Class) (*grpc.ClientConn, error) {
	buffer := smallBuffer
	if class == Log || class == Bulk {
		buffer = bulkBuffer
	}
	var own []grpc.DialOption
	if t.opts.Dial != nil {
		own = append(own, grpc.WithContextDialer(t.opts.Dial))
	}
	c, err := grpc.NewClient("passthrough:///"+addr, append(own,
		grpc.WithTransportCredentials(t.dialCredentials(addr)),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithIdleTimeout(0),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minBackoff, Multiplier: 2, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: connectTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: pingWait, PermitWithoutStream: true}),
		grpc.WithStaticStreamWindowSize(streamWindow),
		grpc.WithStaticConnWindowSize(connectionWindow),
		experimental.WithBufferPool(pool),
		grpc.WithReadBufferSize(buffer),
		grpc.WithWriteBufferSize(buffer),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(rpc.NewCodec(pool)), grpc.MaxCallRecvMsgSize(t.maxFrameSize()), grpc.MaxCallSendMsgSize(int(limits.GiB))),
	)...)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "invalid peer address %q: %w", addr, err)
	}
	return c, nil
}

// maxFrameSize returns the size limit of a received frame. It leaves room for peers with slightly larger limits.
func (t *Transport) maxFrameSize() int {
	return max(2*t.maxShardMessage, t.maxMessageSize(metaGroup)) + frameBytes
}

// metaGroup is the number of the meta group, whose entire snapshot is sent in one message.
const metaGroup = 0

// maxMessageSize returns the size limit of one Raft message of a group.
func (t *Transport) maxMessageSize(group uint32) int {
	if group == metaGroup {
		return max(t.maxShardMessage, limits.GroupBytes)
	}
	return t.maxShardMessage
}
