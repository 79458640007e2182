package writeside

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/internal/tlsmux"
)

const (
	// What a slow or silent client may cost.
	headerIn    = 5 * time.Second
	bodyIn      = 30 * time.Second
	idleFor     = 2 * time.Minute
	mostHeaders = 64 * limits.KiB
)

// Web serves clients by HTTP with JSON.
type Web struct {
	side   *WriteSide
	o      rpc.Options
	server *http.Server
	opened atomic.Bool
}

// HTTP returns a door that does not serve yet. Of the options it heeds those that the node gives.
func (w *WriteSide) HTTP(o rpc.Options) *Web {
	o.Foreign = true
	d := &Web{side: w, o: o}
	d.server = &http.Server{
		Handler: d.routes(), TLSConfig: o.TLS, MaxHeaderBytes: mostHeaders, ReadHeaderTimeout: headerIn, ReadTimeout: bodyIn, IdleTimeout: idleFor,
	}
	return d
}

// Serve answers on l until Close; it closes l. It returns nil after Close.
func (d *Web) Serve(l net.Listener) error {
	err := tlsmux.ServeHTTP(d.server, l, d.o.Plain)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Open lets calls through, and has the write handler decide.
func (d *Web) Open(g *gateway.Gateway) {
	d.side.open(g)
	d.opened.Store(true)
}

// Close lets what is under way finish. When ctx ends first, it is cut off.
func (d *Web) Close(ctx context.Context) error {
	err := d.server.Shutdown(ctx)
	if err != nil {
		_ = d.server.Close()
	}
	if d.opened.Load() {
		d.side.close()
	}
	return err
}
