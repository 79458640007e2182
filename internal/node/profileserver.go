package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// observabilityFields returns the profiling and tracing settings. OTLP export is configured separately, through the
// standard OpenTelemetry environment variables (see package otlp).
func observabilityFields() []Field {
	return []Field{
		text(Field{Name: "admin", Kind: Address, Help: "listen address for pprof profiles (/debug/pprof), served without TLS; disabled if unset. A non-loopback address requires --insecure. Port 0 selects a free port",
			Reason: "profiles expose process internals and cost CPU time to collect"},
			func(c *Config) *string { return &c.Admin }),
		count(Field{Name: "trace.stream_every", Default: "1000", Help: "trace one in this many messages of a gRPC AppendStream or ExecuteStream call when traces are exported. 0 disables tracing of these calls",
			Reason: "one message can contain hundreds of appends, and a span for each would cost more than the append itself"},
			func(c *Config) *int64 { return &c.TraceEvery }),
	}
}

func (c *Config) checkAdmin() error {
	if c.Admin == "" {
		return nil
	}
	if err := checkAddress("admin", c.Admin); err != nil {
		return err
	}
	if !authn.IsLoopback(c.Admin) && !c.Insecure {
		return invalidSetting("admin", "is %s, which is reachable from other hosts, but profiles are served without TLS; listen on 127.0.0.1, or pass --insecure to accept the risk", c.Admin)
	}
	if (c.Admin == c.GRPC || c.Admin == c.HTTP) && !freePort(c.Admin) {
		return invalidSetting("admin", "is %s, which grpc or http already uses; each listener needs its own port", c.Admin)
	}
	return nil
}

func freePort(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	return err == nil && port == "0"
}

// profileServer serves pprof profiles for the lifetime of the node.
type profileServer struct {
	server  *http.Server
	gateway atomic.Pointer[gateway.Gateway]  // authorizes requests; nil during startup
	tokens  *atomic.Pointer[authn.AdminAuth] // authorizes requests during startup
}

func (n *Node) newProfileServer() Server {
	d := &profileServer{tokens: &n.adminAuth}
	// There is no write timeout, because the client chooses how long a profile takes.
	d.server = &http.Server{Handler: rejectHostNames(d.requireAdmin(profiles())), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute}
	return d
}

// Serve serves requests on l until Close is called.
func (s *profileServer) Serve(l net.Listener) error {
	if err := s.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return errs.New(errs.Internal, "admin listener failed: %w", err)
	}
	return nil
}

// Open starts applying access control to profile requests.
func (s *profileServer) Open(g *gateway.Gateway) { s.gateway.Store(g) }

// Close stops the server and aborts in-flight requests.
func (s *profileServer) Close(context.Context) error { return s.server.Close() }

// rejectHostNames rejects requests that address the server by a host name other than localhost. This prevents DNS
// rebinding attacks through a browser on the same machine.
func rejectHostNames(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := (&url.URL{Host: r.Host}).Hostname(); host != "" && host != "localhost" && net.ParseIP(host) == nil {
			http.Error(w, "profiles must be requested by IP address or as localhost, not by host name", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// requireAdmin rejects the requests that authorize does not allow.
func (s *profileServer) requireAdmin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.authorize(r); err != nil {
			code := errs.CodeOf(err)
			if code == errs.Unauthenticated {
				w.Header().Set("WWW-Authenticate", "Bearer")
			}
			writeProfileError(w, errs.RowOf(code).HTTP, err.Error())
			return
		}
		next.ServeHTTP(w, r)
	})
}

// authorize requires the Admin permission. During startup, the mode and the rules are unknown, so it accepts only the
// node's admin tokens, with which an operator can diagnose a slow start.
func (s *profileServer) authorize(r *http.Request) error {
	caller := gateway.Caller{Addr: r.RemoteAddr}
	gw := s.gateway.Load()
	if gw == nil {
		caller.ReadHeaders(r.Header.Values)
		if tokens := s.tokens.Load(); tokens != nil && tokens.IsAdmin(caller) {
			return nil
		}
		return errs.New(errs.Unavailable, "the node is starting and has not loaded the access rules; retry later, or send the token in %s", authn.TokenName)
	}
	var err error
	if caller.Identity, err = gw.Identify(r.Context(), authz.NewCredential(r.Header.Values, r.TLS, r.RemoteAddr)); err != nil {
		return err
	}
	return gw.Allow(caller, authz.Admin, nil)
}
