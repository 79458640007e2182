package committed

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/jq"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Options holds the dependencies of a Server.
type Options struct {
	Settings *Settings
	Version  Version
	Logger   *slog.Logger
	// Env looks up the variables that documents refer to.
	Env document.Lookup
	// JQWorker is the command of a process that calls jq.Serve.
	JQWorker []string
}

// Server serves the Committed API.
type Server struct {
	Options
	// Anonymous is the identity of clients if there is no token. It may be nil. Set it before Serve.
	Anonymous *authz.Identity
	// CheckHost returns an error for a request that may be a DNS rebinding attack. Set it before Serve.
	CheckHost func(*http.Request) error
	// Memory is the node's budget for request bodies. Set it before Serve.
	Memory *gateway.Budget
	// AwaitStreamed waits until a source has reached the current end of its database's log. Set it before Serve.
	AwaitStreamed func(ctx context.Context, source string) error

	httpServer *http.Server
	gw         atomic.Pointer[gateway.Gateway] // nil until Open
	catalog    atomic.Pointer[catalog]         // the newest one that this node has read
	templates  sync.Map                        // the template of each secret that this node has read
	// configuring is a semaphore that serializes this node's changes to documents.
	configuring chan struct{}
	scrubs      *scrubber
	programs    *jq.Runner
	keyless     sync.Map // the keylessCount of each syncable
	// opened is closed by Open, started once the shard has had a leader since then, and closing by Close.
	opened, started, closing chan struct{}

	ctx   context.Context // ends at Close
	stop  context.CancelFunc
	tasks sync.WaitGroup
}

// New returns a server that has not been started. It fails if the TLS files are invalid.
func New(o Options) (*Server, error) {
	config, err := loadTLS(o.Settings)
	if err != nil {
		return nil, err
	}
	s := &Server{Options: o, configuring: make(chan struct{}, 1), scrubs: newScrubber(), programs: jq.NewRunner(o.JQWorker)}
	s.opened, s.started, s.closing = make(chan struct{}), make(chan struct{}), make(chan struct{})
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.catalog.Store(&catalog{})
	s.httpServer = &http.Server{
		Handler: s.handler(), TLSConfig: config, MaxHeaderBytes: 64 * limits.KiB, ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
		ReadHeaderTimeout: o.Settings.ReadHeaderTimeout, ReadTimeout: o.Settings.ReadTimeout,
		WriteTimeout: o.Settings.WriteTimeout, IdleTimeout: o.Settings.IdleTimeout,
		MaxHeaderValueCount: 64 * limits.KiB, // only the size of the headers is limited
	}
	s.httpServer.RegisterOnShutdown(sync.OnceFunc(func() { close(s.closing) }))
	return s, nil
}

// loadTLS returns the TLS configuration of the API, or nil if it uses plaintext.
func loadTLS(s *Settings) (*tls.Config, error) {
	if s.CertFile == "" {
		return nil, nil
	}
	pair, err := secretfile.KeyPair(s.CertFile, s.KeyFile)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot load COMMITTED_HTTP_TLS_CERT_FILE and COMMITTED_HTTP_TLS_KEY_FILE: %w", err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	if s.ClientCAFile == "" {
		return config, nil
	}
	text, err := secretfile.Read(s.ClientCAFile)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot read COMMITTED_HTTP_TLS_CLIENT_CA_FILE: %w", err)
	}
	config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
	if !config.ClientCAs.AppendCertsFromPEM(text) {
		return nil, errs.New(errs.Invalid, "COMMITTED_HTTP_TLS_CLIENT_CA_FILE contains no PEM certificate")
	}
	return config, nil
}

// Serve accepts connections on l until Close is called, then closes l and returns nil.
func (s *Server) Serve(l net.Listener) (err error) {
	if s.Settings.CertFile != "" {
		err = s.httpServer.ServeTLS(l, "", "")
	} else {
		err = s.httpServer.Serve(l)
	}
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Open starts passing requests to the gateway, and starts the background tasks.
func (s *Server) Open(g *gateway.Gateway) {
	s.gw.Store(g)
	close(s.opened)
	s.tasks.Go(func() {
		own, _ := s.newSession(authz.Server()) // cannot fail now
		_ = poll(s.ctx, func() (bool, error) {
			_, checks := g.Ready()
			joined := slices.ContainsFunc(checks, func(c gateway.Check) bool { return c.Name == "cluster" && c.OK })
			return joined && own.leader(s.ctx) != "", nil
		})
		close(s.started)
		tasks := []func(context.Context){s.runReconciler, s.publishAPIURL, s.warnOfUnlistedColumns}
		if !s.Settings.SafeMode {
			tasks = append(tasks, s.runScrubber, s.runSweeper, s.runHandovers)
		}
		for _, run := range tasks {
			s.tasks.Go(func() { run(s.ctx) })
		}
	})
}

// awaitStart holds a request that arrives while the node starts, because Committed's clients do not retry. It waits
// longer for the log to be opened than for a quorum, which may not come.
func (s *Server) awaitStart(w http.ResponseWriter, q *http.Request, needsQuorum bool) {
	select {
	case <-s.started:
		return
	default:
	}
	wait := func(done <-chan struct{}, timeout time.Duration) bool {
		select {
		case <-done:
			return true
		case <-time.After(timeout):
		case <-q.Context().Done():
		case <-s.closing:
		}
		return false
	}
	if wait(s.opened, configureTimeout) && needsQuorum {
		wait(s.started, requestTimeout)
	}
	// The wait does not count toward the timeouts. If a deadline cannot be set, the former one applies.
	deadlines := http.NewResponseController(w)
	if timeout := s.Settings.ReadTimeout; timeout > 0 && q.ContentLength != 0 {
		_ = deadlines.SetReadDeadline(time.Now().Add(timeout))
	}
	if timeout := s.Settings.WriteTimeout; timeout > 0 {
		_ = deadlines.SetWriteDeadline(time.Now().Add(timeout))
	}
}

// Close waits for in-flight requests, and aborts them if ctx is done first.
func (s *Server) Close(ctx context.Context) error {
	err := s.httpServer.Shutdown(ctx)
	if err != nil {
		_ = s.httpServer.Close() // the first error describes the cause
	}
	s.stop()
	s.tasks.Wait()
	s.programs.Close()
	return err
}
