package client

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/gesta-db/gesta/api/eventwire"
)

// Event is a fact as its producer states it. Type is required. An event without an ID gets one when it is sent; set it to be able to
// repeat an append whose outcome is unknown.
type Event = eventwire.Event

// Recorded is an event as the log keeps it, with its offset, revision, topic, key and recorded time.
type Recorded = eventwire.Recorded

// DefaultAddr is where a server listens for gRPC when nothing else was said.
const DefaultAddr = "127.0.0.1:7070"

// DefaultTimeout is Options.Timeout when it is zero.
const DefaultTimeout = 10 * time.Second

// passthrough leaves host names to the dialer: several addresses of one name are tried by it, several nodes by this package.
const passthrough = "passthrough:///"

const (
	maxMessage   = 64 << 20  // bytes of one answer; the server's own limits are lower
	streamWindow = 8 << 20   // bytes a server may send ahead of one slow reader
	connWindow   = 16 << 20  // the same for all readers of a connection together
	ioBuffer     = 256 << 10 // bytes per system call, about a full frame
)

// Options says how to reach the servers. The zero value reaches a local one.
type Options struct {
	// Addrs are nodes of one cluster, each HOST:PORT; default DefaultAddr. One of them that answers is enough: the others are
	// learned from it. Another node is tried when one is unavailable or has no leader.
	Addrs []string
	// TLS, when set, encrypts and verifies; nil: plain text.
	TLS *tls.Config
	// Token is sent as a bearer token. In plain text only to loopback addresses.
	Token string
	// TokenSource gives the token instead of Token, for one that is renewed: [TokenFile], or a function.
	TokenSource TokenSource
	// LocalTokenSource gives what is sent when there is neither of them, to addresses of this machine (loopback) alone: the token of a node's
	// own admin, which is of no use elsewhere.
	LocalTokenSource TokenSource
	// Timeout bounds every call whose context has no deadline, its retries included, and the time that a Reader which does not follow goes
	// without contact before it gives up; default DefaultTimeout. A very long one outlives any outage.
	Timeout time.Duration
	// NoWait ends a question at once when the servers only say that they are still starting (CodeUnavailable, with the detail
	// reason=starting), instead of asking again until one serves. Appends, reads and commands wait all the same.
	NoWait bool
	// Dial connects to a node; nil: by TCP, through the proxy that HTTPS_PROXY and NO_PROXY name for it, if any.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// UserAgent names the program in the server's logs.
	UserAgent string
	// Logger gets a line when readers that follow, or appends and commands, begin to wait for a server that is away; by default nobody does.
	Logger *slog.Logger
}

// Client is a connection to a Gesta cluster.
type Client struct {
	opts     Options
	nodes    nodes
	contact  atomic.Bool // some connection has stood once
	answered atomic.Bool // some server of Gesta has answered once
	member   *belonging
	proof    *proof
	learning sync.WaitGroup
	one      sync.Mutex // held by whoever looks at the cluster
	ctx      context.Context
	stop     context.CancelFunc
	watching *attention
	appends  *lanes
	executes *lane
	calls    callPool
	once     sync.Once
}

// New prepares a client; it connects on first use. Errors are [CodeInvalid].
func New(o Options) (*Client, error) {
	if len(o.Addrs) == 0 {
		o.Addrs = []string{DefaultAddr}
	}
	o = o.orDefault()
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	member, shown, conns := &belonging{}, proofOf(o), make([]Conn, len(o.Addrs))
	for i, addr := range o.Addrs {
		conn, err := newConnection(addr, o, member, shown)
		if err != nil {
			for _, c := range conns[:i] {
				c.Close() // only tells that it was closed before
			}
			return nil, &Error{Code: CodeInvalid, Message: "invalid address " + addr + ": " + err.Error(), cause: err}
		}
		conns[i] = conn
	}
	return over(o, member, shown, conns), nil
}

// Inside prepares a client of a node in the same process, which is reached by conn; o.Addrs has the one address by which others reach it. It
// is for package gesta, which has such nodes.
func Inside(conn Conn, o Options) (*Client, error) {
	o = o.orDefault()
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	return over(o, &belonging{}, nil, []Conn{conn}), nil
}

func (o Options) orDefault() Options {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// String leaves out the secrets.
func (o Options) String() string { return "client options for " + strings.Join(o.Addrs, ", ") }

// GoString leaves them out too.
func (o Options) GoString() string { return o.String() }

// over is a client with a connection for each address.
func over(o Options, member *belonging, shown *proof, conns []Conn) *Client {
	c := &Client{opts: o, member: member, proof: shown}
	// Lives until Close: what it carries outlives every caller's context.
	c.ctx, c.stop = context.WithCancel(context.Background())
	for i, conn := range conns {
		c.nodes.given(o.Addrs[i], conn)
	}
	c.appends, c.executes = newLanes(c), newLane(c, &executeRoad)
	c.nodes.moved = func() { c.appends.nudge(); c.executes.nudge() }
	c.watching = newAttention(c)
	c.learning.Go(c.learn)
	c.learning.Go(func() { c.proof.keep(c.ctx) })
	c.learning.Go(c.watching.run)
	return c
}

// Close ends the client. Appends and commands under way end with [CodeUnknownOutcome] if they had been sent, with [CodeUnavailable] if not;
// reads end. It returns when everything has stopped.
func (c *Client) Close() error {
	c.once.Do(func() {
		c.stop()
		c.appends.close()
		c.executes.close()
		c.learning.Wait()
		c.nodes.close()
	})
	return nil
}

// met notes that a server has answered.
func (c *Client) met() {
	if !c.answered.Load() {
		c.contact.Store(true)
		c.answered.Store(true)
	}
}

func checkOptions(o Options) error {
	if o.Token != "" && o.TokenSource != nil {
		return &Error{Code: CodeInvalid, Message: "Token and TokenSource are mutually exclusive"}
	}
	for _, addr := range o.Addrs {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return &Error{Code: CodeInvalid, Message: "invalid address " + addr + " (expected HOST:PORT): " + err.Error(), cause: err}
		}
		if _, may := proofOf(o).sentTo(host, o.TLS != nil); !may {
			return &Error{Code: CodeInvalid, Message: "refusing to send a token in plain text to " + addr + "; use TLS"}
		}
	}
	return nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

func dialOptions(o Options, member *belonging) []grpc.DialOption {
	agent := o.UserAgent
	if agent == "" {
		agent = "gesta-go"
	}
	return []grpc.DialOption{
		grpc.WithUserAgent(agent),
		grpc.WithUnaryInterceptor(member.call),
		grpc.WithStreamInterceptor(member.open),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(connWindow),
		experimental.WithBufferPool(received),
		grpc.WithReadBufferSize(ioBuffer),
		grpc.WithWriteBufferSize(ioBuffer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(), // retries are this package's: it knows what may be repeated
		// Also without calls: the first one after a while of silence must not find a connection that has been forgotten on the way.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second, PermitWithoutStream: true}),
		// A server that restarts is back within a second or so: look for it often.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 5 * time.Second,
		}),
	}
}
