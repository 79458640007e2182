package rpc

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"

	"github.com/gesta-db/gesta/api/buffers"
	"github.com/gesta-db/gesta/internal/limits"
)

// Settings says how a server keeps its connections.
type Settings struct {
	Pool        mem.BufferPool // of messages
	Largest     int            // message that is read
	Buffer      int            // for reading from a connection, and for writing to it
	Streams     uint32         // of a connection at once; others wait
	PingAfter   time.Duration  // of silence; with PingWait a peer that is gone without a word is noticed
	PingWait    time.Duration
	LeastPing   time.Duration                    // between the pings of a client; one that pings more often is cut off
	Credentials credentials.TransportCredentials // nil: plain text
}

// Options returns the options of such a server.
func (s *Settings) Options() []grpc.ServerOption {
	options := []grpc.ServerOption{
		grpc.ForceServerCodecV2(NewCodec(s.Pool)),
		experimental.BufferPool(s.Pool),
		grpc.MaxRecvMsgSize(s.Largest),
		grpc.MaxSendMsgSize(int(limits.GiB)),
		grpc.ReadBufferSize(s.Buffer),
		grpc.WriteBufferSize(s.Buffer),
		grpc.MaxConcurrentStreams(s.Streams),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: s.PingAfter, Timeout: s.PingWait}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: s.LeastPing, PermitWithoutStream: true}),
	}
	if s.Credentials != nil {
		options = append(options, grpc.Creds(s.Credentials))
	}
	return options
}

const (
	// A stream may have this much on its way before it must be read, and the rest of a message while it is: about what
	// a fast link holds within a round trip. All streams of a connection may have it at once.
	streamWindow     = 512 * limits.KiB
	connectionWindow = 16 * limits.MiB
	ioBuffer         = 256 * limits.KiB
	// A client that is gone without a word is noticed within these two.
	pingAfter = 30 * time.Second
	pingWait  = 15 * time.Second
	// Clients may ping this often.
	leastPing = 5 * time.Second
	// A connection carries few long streams; unary callers multiplex, and wait for a place.
	streamsPerConnection = 2048
	// A message over the limit, but not over this many times, is read: a handler's result may have the events of many
	// commands, and of others it is refused in our words. A larger one gRPC refuses by itself, unread and without a
	// reason.
	readAnyway = 4
	// frameSlack is what a frame may have beyond the bytes in flight: the frame's own fields.
	frameSlack = 64 * limits.KiB
)

// usualPool serves doors that bring none.
var usualPool = buffers.New(4*limits.KiB, 32*limits.KiB, 320*limits.KiB, 2*limits.MiB)
