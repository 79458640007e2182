package chiefofstate

import (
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
	// largestAnswer is more than the 4 MiB that a state may have, for what is around it.
	largestAnswer = 5 << 20
	// reconnectWithin is how long a handler that has come back waits for calls, at most.
	reconnectWithin = time.Second
	// connectWithin is how long a connection by HTTP may take.
	connectWithin = 5 * time.Second
)

// Address is HOST:PORT.
func (h Handler) Address() string { return net.JoinHostPort(h.Host, strconv.Itoa(h.Port)) }

// Dial returns a connection to a handler that speaks gRPC; it connects with the first call. No proxy of the environment is asked: handlers
// are the deployment's own.
func (h Handler) Dial(k Keepalive) (*grpc.ClientConn, error) {
	safety := insecure.NewCredentials()
	if h.TLS {
		safety = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	how := []grpc.DialOption{
		grpc.WithNoProxy(), grpc.WithDisableServiceConfig(), grpc.WithTransportCredentials(safety),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(largestAnswer), grpc.ForceCodecV2(newHandlerCodec())),
		grpc.WithIdleTimeout(0), // so that a handler that is away is known to be before the next call
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: reconnectWithin / 10, Multiplier: 1.6, Jitter: 0.2, MaxDelay: reconnectWithin},
			MinConnectTimeout: 5 * time.Second,
		}),
	}
	if k.Enabled {
		how = append(how, grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: k.Time, Timeout: k.Timeout, PermitWithoutStream: k.WithoutCalls}))
	}
	// The name is looked up at each attempt: a handler may come back at another address, and gRPC would not ask again for half a minute.
	return grpc.NewClient("passthrough:///"+h.Address(), how...)
}

// Client returns a client for a handler that speaks HTTP, which keeps so many connections between calls, and what its URLs begin with. It asks no
// proxy either, and takes a redirect for an answer.
func (h Handler) Client(kept int) (c *http.Client, base string) {
	base = "http://" + h.Address()
	if h.TLS {
		base = "https://" + h.Address()
	}
	t := &http.Transport{
		DialContext: (&net.Dialer{Timeout: connectWithin}).DialContext, TLSHandshakeTimeout: connectWithin,
		MaxIdleConnsPerHost: kept, IdleConnTimeout: time.Minute, DisableCompression: true,
	}
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}, base
}

// handlerCodec bounds the decoded size of a handler's responses.
type handlerCodec struct{ rpc.Codec }

func newHandlerCodec() handlerCodec { return handlerCodec{rpc.NewCodec(mem.DefaultBufferPool())} }

// Name is empty so that the content type remains application/grpc, without a subtype.
func (handlerCodec) Name() string { return "" }
