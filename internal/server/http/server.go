package http

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/tlsmux"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Gateway reports the node's readiness. It is available before the log is open.
type Gateway interface {
	Ready() (bool, []gateway.Check)
}

// Options configures a Server.
type Options struct {
	Gateway Gateway
	Metrics http.Handler
	// Version is called for each request, because a new node learns its cluster ID during startup.
	Version        func() Version
	TLS            *tls.Config // nil means plaintext only
	AllowPlaintext bool        // accept plaintext in addition to TLS
	Logger         *slog.Logger
	Settings       Settings        // zero fields get their defaults
	Entities       Entities        // defaults to the gateway
	Memory         *gateway.Memory // shared by all connections; nil means no limit
	// CheckHost returns an error for a request that may be a DNS rebinding attack; see HostPolicy. It may be nil.
	CheckHost func(*http.Request) error
	// Console holds the web console's files. If it is nil, the console is not served.
	Console fs.FS
}

// Version describes the running binary and node.
type Version struct {
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
	Node    string `json:"node_id"`
	Cluster string `json:"cluster_id"`
}

// Settings holds the timeouts for slow or idle clients and the rules for browser access.
type Settings struct {
	// HeaderTimeout limits the time to receive a request's headers, and ReadTimeout the time to receive its body.
	HeaderTimeout, ReadTimeout time.Duration
	// WriteTimeout limits the time to produce and send a response, or each chunk of a streaming response.
	WriteTimeout time.Duration
	// IdleTimeout is how long a connection may stay open without a request.
	IdleTimeout time.Duration
	// Heartbeat is the interval of keepalive comments on an idle stream of server-sent events.
	Heartbeat time.Duration
	// CORSOrigins lists the origins whose pages may call the API, such as https://example.org. "*" allows all origins.
	// By default, none is allowed.
	CORSOrigins []string
	// MetricsPrivate requires the Observe permission for metrics in enforced mode.
	MetricsPrivate bool
}

// DefaultSettings returns the default settings. Appends time out after 10 seconds, which fits in the write timeout of
// 30. Most proxies close connections that are idle for 30 to 60 seconds, so the heartbeat interval is 15.
func DefaultSettings() Settings {
	return Settings{
		HeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second,
		IdleTimeout: 2 * time.Minute, Heartbeat: 15 * time.Second,
	}
}

// orDefault returns s with its zero durations replaced by the defaults.
func (s Settings) orDefault() Settings {
	defaults := DefaultSettings()
	for _, f := range []struct{ is, fallback *time.Duration }{
		{&s.HeaderTimeout, &defaults.HeaderTimeout}, {&s.ReadTimeout, &defaults.ReadTimeout}, {&s.WriteTimeout, &defaults.WriteTimeout},
		{&s.IdleTimeout, &defaults.IdleTimeout}, {&s.Heartbeat, &defaults.Heartbeat},
	} {
		if *f.is == 0 {
			*f.is = *f.fallback
		}
	}
	return s
}

// maxHeaderBytes limits a request's headers. It fits a percent-encoded 1 KiB key and an event's metadata.
const maxHeaderBytes = 64 << 10

// Server serves the HTTP API on one listener.
type Server struct {
	opts       Options
	gw         atomic.Pointer[gateway.Gateway]
	gated      atomic.Bool // set between OpenGated and Open
	routes     []route
	httpServer *http.Server

	csrf *http.CrossOriginProtection

	draining context.Context // canceled when Close starts
	drain    context.CancelFunc
	streams  atomic.Int64
}

// New returns a Server that is not yet serving. Until Open is called, it answers health and readiness checks, and
// routes that need the gateway fail with unavailable.
func New(o Options) *Server {
	o.Settings = o.Settings.orDefault()
	srv := &Server{opts: o, csrf: newCSRFProtection(o.Settings.CORSOrigins)}
	srv.draining, srv.drain = context.WithCancel(context.Background())
	srv.routes = srv.routeTable()
	srv.httpServer = &http.Server{
		// Bodies have their own deadlines (see body.go), because net/http's ReadTimeout would also end long responses.
		Handler: srv, ReadHeaderTimeout: o.Settings.HeaderTimeout, WriteTimeout: o.Settings.WriteTimeout, IdleTimeout: o.Settings.IdleTimeout,
		MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug), TLSConfig: o.TLS,
		ConnContext: srv.withBudget,

		MaxHeaderValueCount: maxHeaderBytes, // only the size of the headers is limited
	}
	return srv
}

// Open starts passing requests to the gateway.
func (srv *Server) Open(g *gateway.Gateway) {
	srv.gw.Store(g)
	srv.gated.Store(false)
}

// OpenGated is like Open, but only for the calls with admin.Call.WhileGated.
func (srv *Server) OpenGated(g *gateway.Gateway) {
	srv.gated.Store(true)
	srv.gw.Store(g)
}

// Streams returns the number of open streaming reads (NDJSON and server-sent events).
func (srv *Server) Streams() int { return int(srv.streams.Load()) }

// Serve accepts connections on l until Close is called, and then closes l and returns nil.
func (srv *Server) Serve(l net.Listener) error {
	err := tlsmux.ServeHTTP(srv.httpServer, l, srv.opts.AllowPlaintext)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Close shuts the server down gracefully. It ends reads in follow mode, which would never finish, and waits for other
// requests. If ctx ends first, Close aborts them and returns ctx's error.
func (srv *Server) Close(ctx context.Context) error {
	srv.drain()
	err := srv.httpServer.Shutdown(ctx)
	if err != nil {
		_ = srv.httpServer.Close()
	}
	return err
}
