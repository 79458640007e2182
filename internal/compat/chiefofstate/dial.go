package chiefofstate

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"

	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// maxResponseBytes allows for a state of 4 MiB plus the enclosing message.
	maxResponseBytes = 5 << 20
	// maxReconnectDelay bounds the backoff between attempts to reconnect to a handler.
	maxReconnectDelay = time.Second
	// connectTimeout bounds the TCP and TLS handshakes of an HTTP connection.
	connectTimeout = 5 * time.Second
)

// Dialer opens connections to a handler, as net.Dialer does. It must be comparable.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Address returns the handler's address as HOST:PORT.
func (h Handler) Address() string { return net.JoinHostPort(h.Host, strconv.Itoa(h.Port)) }

// Dial returns a gRPC connection to the handler, which is established on the first call. Proxy environment variables
// are ignored, because handlers are part of the deployment.
func (h Handler) Dial(k Keepalive) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if h.TLS {
		creds = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	opts := []grpc.DialOption{
		grpc.WithNoProxy(), grpc.WithDisableServiceConfig(), grpc.WithTransportCredentials(creds),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponseBytes), grpc.ForceCodecV2(newHandlerCodec())),
		grpc.WithIdleTimeout(0), // stay connected, to detect an outage before the next call
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: maxReconnectDelay / 10, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxReconnectDelay},
			MinConnectTimeout: 5 * time.Second,
		}),
	}
	if h.Dialer != nil {
		opts = append(opts, grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return h.Dialer.DialContext(ctx, "tcp", addr)
		}))
	}
	if k.Enabled {
		opts = append(opts, grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: k.Time, Timeout: k.Timeout, PermitWithoutStream: k.WithoutCalls}))
	}
	// The passthrough scheme resolves the name on every attempt. A handler may restart at another address, and gRPC's
	// DNS resolver would not look it up again for 30 seconds.
	return grpc.NewClient("passthrough:///"+h.Address(), opts...)
}

// Client returns an HTTP client for the handler that keeps up to maxIdle idle connections, and the handler's base URL.
// The client ignores proxy environment variables and does not follow redirects.
func (h Handler) Client(maxIdle int) (c *http.Client, base string) {
	base = "http://" + h.Address()
	if h.TLS {
		base = "https://" + h.Address()
	}
	t := &http.Transport{
		DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext, TLSHandshakeTimeout: connectTimeout,
		MaxIdleConnsPerHost: maxIdle, IdleConnTimeout: time.Minute, DisableCompression: true,
	}
	if h.Dialer != nil {
		t.DialContext = h.Dialer.DialContext
	}
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}, base
}

// handlerCodec bounds the decoded size of a handler's responses.
type handlerCodec struct{ rpc.Codec }

func newHandlerCodec() handlerCodec { return handlerCodec{rpc.NewCodec(mem.DefaultBufferPool())} }

// Name is empty so that the content type remains application/grpc, without a subtype.
func (handlerCodec) Name() string { return "" }
