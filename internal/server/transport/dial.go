package transport

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// connectTimeout limits one connection attempt.
	connectTimeout = time.Second
	// keepaliveInterval is the shortest keepalive interval that gRPC allows a client; lanes send their own pings more
	// often. A connection is closed if sent data stays unacknowledged for keepaliveTimeout.
	keepaliveInterval = 10 * time.Second
	keepaliveTimeout  = 2 * time.Second
	// The flow-control windows limit the memory that a peer which stops reading can tie up.
	streamWindow     = 1 * limits.MiB
	connectionWindow = 4 * limits.MiB
	// streamsPerConnection exceeds the number of readers that the client servers admit, so a call never waits for a
	// read to end.
	streamsPerConnection = 1 << 16
	smallBuffer          = 32 * limits.KiB
	bulkBuffer           = 256 * limits.KiB
)

// dialer opens the outbound gRPC connections. It is immutable.
type dialer struct {
	opts     *Options // for Dial, TLS, AllowPlaintext, Authenticate and extraTimeout
	maxFrame int      // size limit of a received frame
}

// dial returns a client connection for a traffic class. It connects on first use.
func (d *dialer) dial(addr string, class Class) (*grpc.ClientConn, error) {
	buffer := smallBuffer
	if class == Log || class == Bulk {
		buffer = bulkBuffer
	}
	var own []grpc.DialOption
	if d.opts.Dial != nil {
		own = append(own, grpc.WithContextDialer(d.opts.Dial))
	}
	c, err := grpc.NewClient("passthrough:///"+addr, append(own,
		grpc.WithTransportCredentials(d.dialCredentials(addr)),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithIdleTimeout(0),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minBackoff, Multiplier: 2, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: connectTimeout + d.opts.extraTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: keepaliveInterval, Timeout: keepaliveTimeout + d.opts.extraTimeout, PermitWithoutStream: true,
		}),
		grpc.WithStaticStreamWindowSize(streamWindow),
		grpc.WithStaticConnWindowSize(connectionWindow),
		experimental.WithBufferPool(pool),
		grpc.WithReadBufferSize(buffer),
		grpc.WithWriteBufferSize(buffer),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(rpc.NewCodec(pool)), grpc.MaxCallRecvMsgSize(d.maxFrame), grpc.MaxCallSendMsgSize(int(limits.GiB))),
	)...)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "invalid peer address %q: %w", addr, err)
	}
	return c, nil
}
