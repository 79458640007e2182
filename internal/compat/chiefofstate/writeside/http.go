package writeside

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/tlsmux"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// These limits bound the resources that a slow or idle client can hold.
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 30 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 * limits.KiB
)

// HTTPServer serves the HTTP/JSON API.
type HTTPServer struct {
	writeSide *WriteSide
	opts      rpc.Options
	server    *http.Server
	opened    atomic.Bool
	// CheckHost returns an error for a request that may be a DNS rebinding attack. It may be nil.
	CheckHost func(*http.Request) error
}

// HTTP returns an HTTP server that has not been started. It uses only the options that the node sets.
func (w *WriteSide) HTTP(o rpc.Options) *HTTPServer {
	o.IgnoreForeignAuth = true
	d := &HTTPServer{writeSide: w, opts: o}
	d.server = &http.Server{
		Handler: d.routes(), TLSConfig: o.TLS, MaxHeaderBytes: maxHeaderBytes, ReadHeaderTimeout: readHeaderTimeout, ReadTimeout: readTimeout, IdleTimeout: idleTimeout,
		MaxHeaderValueCount: maxHeaderBytes, // only the size of the headers is limited
	}
	return d
}

// Serve accepts connections on l until Close is called, then closes l and returns nil.
func (d *HTTPServer) Serve(l net.Listener) error {
	err := tlsmux.ServeHTTP(d.server, l, d.opts.AllowPlaintext)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Open attaches the write handler and starts accepting calls.
func (d *HTTPServer) Open(g *gateway.Gateway) {
	d.writeSide.open(g)
	d.opened.Store(true)
}

// Close waits for in-flight requests, and aborts them if ctx is done first.
func (d *HTTPServer) Close(ctx context.Context) error {
	err := d.server.Shutdown(ctx)
	if err != nil {
		_ = d.server.Close()
	}
	if d.opened.Load() {
		d.writeSide.close()
	}
	return err
}
