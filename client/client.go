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

	"github.com/gesta-db/gesta/client/internal/warninglog"
)

// Event is an event to append. Type is required. An event without an ID is assigned one when it is sent; set the ID
// yourself to be able to retry an append whose outcome is unknown.
type Event = eventwire.Event

// Recorded is a stored event, with its offset, revision, topic, key and recorded time.
type Recorded = eventwire.Recorded

// Caller is the authenticated origin of an event or an erasure.
type Caller = eventwire.Caller

// DefaultAddr is the default gRPC address of a server.
const DefaultAddr = "127.0.0.1:7070"

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 10 * time.Second

// passthrough is the gRPC scheme that leaves name resolution to the dialer. The dialer tries the addresses of one host
// name, and this package handles failover between nodes.
const passthrough = "passthrough:///"

const (
	maxMessage   = 64 << 20  // bytes per message; the server's own limits are lower
	streamWindow = 8 << 20   // flow control window per stream, in bytes
	connWindow   = 16 << 20  // flow control window per connection, in bytes
	ioBuffer     = 256 << 10 // bytes per system call, about a full frame
)

// Options configures a Client. The zero value connects to a local server.
type Options struct {
	// Addrs lists nodes of one cluster as HOST:PORT. The default is DefaultAddr. One reachable node is enough, because
	// the client discovers the others. It fails over when a node is unavailable or has no leader.
	Addrs []string
	// TLS enables TLS. If it is nil, connections are not encrypted.
	TLS *tls.Config
	// Token is sent as a bearer token. Without TLS, it may be sent only to loopback addresses.
	Token string
	// TokenSource supplies a token that changes over time, for example [TokenFile]. It cannot be combined with Token.
	TokenSource TokenSource
	// LocalTokenSource supplies a token if neither Token nor TokenSource is set. The token is sent only to loopback
	// addresses. It is intended for a node's local admin token, which is not valid elsewhere.
	LocalTokenSource TokenSource
	// Timeout limits each call whose context has no deadline, including its retries. It also limits how long a Reader
	// without Follow waits for an unreachable server. The default is DefaultTimeout. Set a very large value to wait out
	// any outage.
	Timeout time.Duration
	// NoWait makes a call fail immediately if the servers are still starting (CodeUnavailable with the detail
	// reason=starting), instead of retrying until one is ready. Appends, reads and commands always wait.
	NoWait bool
	// Dial connects to a node. The default uses TCP and honors HTTPS_PROXY and NO_PROXY.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// UserAgent identifies the program in the server's logs.
	UserAgent string
	// Logger receives a message when readers with Follow, appends or commands start waiting for an unavailable server.
	// It also receives each warning about a value, a query or an erasure once. By default, only those are logged, to
	// [slog.Default].
	Logger *slog.Logger
	// Strict refuses a value that would not be read back identically, instead of warning once. It applies to the
	// commands of an [Entity], to [Client.PayloadOf], and to the entities that the client serves. [Start] sets it.
	Strict bool
}

// Client is a connection to a Gesta cluster.
type Client struct {
	opts           Options
	nodes          nodes
	embedded       bool        // created by Inside
	everConnected  atomic.Bool // a connection has been established at least once
	everResponded  atomic.Bool // a Gesta server has responded at least once
	longReads      atomic.Bool // the latest read by key or tag exceeded longReadBytes, so the next one is not a lookup
	affinity       *clusterAffinity
	tokens         *tokenCache
	background     sync.WaitGroup
	refreshing     chan struct{} // serializes refreshCluster; a mutex would stop the clock of a synctest bubble
	ctx            context.Context
	stop           context.CancelFunc
	health         *healthChecker
	appends        *lanes
	executes       *lane
	lookups        *lane
	calls          callPool
	shortQueries   shortQueries
	serverWarnings warninglog.Log
	build          *startedBuild // nil unless Start has created the client
	consumers      consumers
	closeOnce      sync.Once

	cluster             string         // see clusterKey
	implicitFields      optionalFields // strict and state_version
	transactionVersions optionalFields // state_version in a transaction
}

// New returns a client that connects on first use. It returns [CodeInvalid] for invalid options. If
// GESTA_REHEARSAL is set, the only valid address is that in GESTA_ADDR, and no other node is discovered.
func New(o Options) (*Client, error) {
	if len(o.Addrs) == 0 {
		o.Addrs = []string{DefaultAddr}
	}
	o = o.withDefaults()
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	affinity, tokens, conns := &clusterAffinity{}, newTokenCache(o), make([]Conn, len(o.Addrs))
	for i, addr := range o.Addrs {
		conn, err := newConnection(addr, o, affinity, tokens)
		if err != nil {
			for _, c := range conns[:i] {
				c.Close() // fails only if already closed
			}
			return nil, &Error{Code: CodeInvalid, Message: "invalid address " + addr + ": " + err.Error(), cause: err}
		}
		conns[i] = conn
	}
	return newWithConns(o, affinity, tokens, conns), nil
}

// Inside returns a client for a node in the same process, which it reaches through conn. o.Addrs must contain the
// node's external address. It is intended for package gesta.
func Inside(conn Conn, o Options) (*Client, error) {
	o = o.withDefaults()
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	c := newWithConns(o, &clusterAffinity{}, nil, []Conn{conn})
	c.embedded = true
	return c, nil
}

func (o Options) withDefaults() Options {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Logger == nil {
		o.Logger = unsetLogger
	}
	return o
}

// String describes the options without their secrets.
func (o Options) String() string { return "client options for " + strings.Join(o.Addrs, ", ") }

// GoString is like String, so that %#v does not print secrets.
func (o Options) GoString() string { return o.String() }

// newWithConns returns a client that uses conns[i] for o.Addrs[i], and starts its background goroutines.
func newWithConns(o Options, affinity *clusterAffinity, tokens *tokenCache, conns []Conn) *Client {
	c := &Client{opts: o, affinity: affinity, tokens: tokens, refreshing: make(chan struct{}, 1)}
	c.cluster = clusterKey(c)
	// This context lasts until Close, because the shared streams outlive any one caller's context.
	c.ctx, c.stop = context.WithCancel(context.Background())
	for i, conn := range conns {
		c.nodes.addSeed(o.Addrs[i], conn)
	}
	c.appends, c.executes, c.lookups = newLanes(c), newLane(c, &executeRPC), newLane(c, &lookupRPC)
	c.nodes.onLeaderChange = func() { c.appends.wakeSenders(); c.executes.wakeSender() }
	c.health = newHealthChecker(c)
	c.background.Go(c.runDiscovery)
	c.background.Go(func() { c.tokens.runRefresh(c.ctx) })
	c.background.Go(c.health.run)
	return c
}

// Close closes the client and waits for its goroutines to exit. Appends and commands in flight fail with
// [CodeUnknownOutcome] if they were sent, and with [CodeUnavailable] otherwise. Open reads fail.
//
// Close first finishes the events that the consumers of [Client.Consume] are handling. A client that [Start] has
// returned then drains its handler; see [Service.DrainTimeout].
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.consumers.drain() // a consumer may still send commands to the handler
		c.build.drain()
		c.stop()
		c.appends.close()
		c.executes.close()
		c.lookups.close()
		c.background.Wait()
		c.nodes.close()
	})
	return nil
}

// markResponded records that a server has responded.
func (c *Client) markResponded() {
	if !c.everResponded.Load() {
		c.everConnected.Store(true)
		c.everResponded.Store(true)
	}
}

// checkOptions rejects malformed addresses, conflicting token options, and a token that would be sent unencrypted.
func checkOptions(o Options) error {
	if o.Token != "" && o.TokenSource != nil {
		return &Error{Code: CodeInvalid, Message: "Token and TokenSource are mutually exclusive"}
	}
	for _, addr := range o.Addrs {
		if err := checkRehearsalAddr(addr); err != nil {
			return err
		}
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return &Error{Code: CodeInvalid, Message: "invalid address " + addr + " (expected HOST:PORT): " + err.Error(), cause: err}
		}
		if _, may := newTokenCache(o).sentTo(host, o.TLS != nil); !may {
			return &Error{Code: CodeInvalid, Message: "refusing to send a token in plain text to " + addr + "; use TLS"}
		}
	}
	return nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// dialOptions returns the gRPC options that all connections share.
func dialOptions(o Options, affinity *clusterAffinity) []grpc.DialOption {
	agent := o.UserAgent
	if agent == "" {
		agent = "gesta-go"
	}
	return []grpc.DialOption{
		grpc.WithUserAgent(agent),
		grpc.WithUnaryInterceptor(affinity.interceptUnary),
		grpc.WithStreamInterceptor(affinity.interceptStream),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(connWindow),
		experimental.WithBufferPool(receivePool),
		grpc.WithReadBufferSize(ioBuffer),
		grpc.WithWriteBufferSize(ioBuffer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(), // only this package knows which calls are safe to retry
		// Send keepalives on idle connections too, so that the next call does not use one that a firewall has dropped.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second, PermitWithoutStream: true}),
		// A restarting server is back within about a second, so reconnect frequently.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 5 * time.Second,
		}),
	}
}
