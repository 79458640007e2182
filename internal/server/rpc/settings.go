package rpc

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"

	"github.com/gesta-db/gesta/api/buffers"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Settings configures the connections of a gRPC server.
type Settings struct {
	Pool             mem.BufferPool // buffers for messages
	MaxRecvSize      int            // maximum size of a received message
	Buffer           int            // size of the read and write buffers
	Streams          uint32         // maximum concurrent streams per connection; others wait
	KeepaliveTime    time.Duration  // idle time before a keepalive ping; KeepaliveTimeout is the ping's timeout
	KeepaliveTimeout time.Duration
	MinPingInterval  time.Duration                    // clients that ping more often are disconnected
	Credentials      credentials.TransportCredentials // nil means plaintext
}

// Options returns the gRPC server options for these settings.
func (s *Settings) Options() []grpc.ServerOption {
	options := []grpc.ServerOption{
		grpc.ForceServerCodecV2(NewCodec(s.Pool)),
		experimental.BufferPool(s.Pool),
		grpc.MaxRecvMsgSize(s.MaxRecvSize),
		grpc.MaxSendMsgSize(int(limits.GiB)),
		grpc.ReadBufferSize(s.Buffer),
		grpc.WriteBufferSize(s.Buffer),
		grpc.MaxConcurrentStreams(s.Streams),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: s.KeepaliveTime, Timeout: s.KeepaliveTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: s.MinPingInterval, PermitWithoutStream: true}),
	}
	if s.Credentials != nil {
		options = append(options, grpc.Creds(s.Credentials))
	}
	return options
}

const (
	// streamWindow is how much a client may send on a stream before the server reads it, not counting the rest of a
	// message that is being read. It is roughly the bandwidth-delay product of a fast link. All streams of a connection
	// may fill their windows at once.
	streamWindow     = 512 * limits.KiB
	connectionWindow = 16 * limits.MiB
	ioBuffer         = 256 * limits.KiB
	// A dead client is detected within keepaliveTime + keepaliveTimeout.
	keepaliveTime    = 30 * time.Second
	keepaliveTimeout = 15 * time.Second
	// minPingInterval is the shortest allowed interval between client pings.
	minPingInterval = 5 * time.Second
	// defaultMaxStreams limits the streaming calls per connection. Further ones are rejected.
	defaultMaxStreams = 2048
	// sessionReserve is how many more streaming calls are admitted if they write or serve an application, so that
	// following readers cannot lock those out.
	sessionReserve = 128
	// unaryReserve is how many more streams HTTP/2 allows. A client at the HTTP/2 limit waits silently for a free
	// stream, so calls that may never end must not be able to reach it.
	unaryReserve = 256
	// oversizeFactor is the multiple of the size limit up to which a message is still read. A handler's result can hold
	// the events of many commands, and other oversized messages get a descriptive error. gRPC rejects larger messages
	// unread, without an error detail.
	oversizeFactor = 4
	// frameSlack is the allowance for a frame's own fields, in addition to the in-flight limit.
	frameSlack = 64 * limits.KiB
)

// defaultPool is used by servers that do not supply a pool.
var defaultPool = buffers.New(4*limits.KiB, 32*limits.KiB, 320*limits.KiB, 2*limits.MiB)
