package http

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
)

// index lists the main routes. If the server has a console, it redirects browsers there instead.
func (srv *Server) index(w http.ResponseWriter, c *call) error {
	routes := map[string]string{
		"health": "/health", "ready": "/ready", "version": "/version", "metrics": "/metrics", "status": "/v1/status", "topics": "/v1/topics",
		"cursors": "/v1/cursors", "cluster": "/v1/cluster", "shards": "/v1/shards",
		"documentation": "/docs", "openapi": "/openapi.yaml",
	}
	if srv.opts.Console != nil {
		w.Header().Add("Vary", "Accept")
		if strings.HasPrefix(c.Header.Get("Accept"), "text/html,") && fromBrowser(c.Header) {
			return redirectToConsole(w, c)
		}
		routes["console"] = "/console/"
	}
	respond(w, http.StatusOK, routes)
	return nil
}

// health is the liveness check. It always succeeds.
func (srv *Server) health(w http.ResponseWriter, _ *call) error {
	respond(w, http.StatusOK, map[string]string{"status": "ok"})
	return nil
}

// readiness is the response of /ready.
type readiness struct {
	Ready  bool            `json:"ready"`
	Checks []gateway.Check `json:"checks"`
}

// ready reports the result of each readiness check to any caller. Only callers with the Observe permission see the
// reasons.
func (srv *Server) ready(w http.ResponseWriter, c *call) error {
	ready, checks := srv.opts.Gateway.Ready()
	if c.gw = srv.gw.Load(); c.gw != nil && (c.identify() != nil || !c.gw.Sees(c.caller, authz.Observe, nil)) {
		checks = slices.Clone(checks)
		for i := range checks {
			checks[i].Reason = ""
		}
	}
	status := http.StatusOK
	if !ready {
		status = http.StatusServiceUnavailable
	}
	respond(w, status, readiness{ready, checks})
	return nil
}

// version describes the binary and the node.
func (srv *Server) version(w http.ResponseWriter, _ *call) error {
	respond(w, http.StatusOK, srv.opts.Version())
	return nil
}

// metrics serves Prometheus metrics. It requires no authentication unless Settings.MetricsPrivate is set.
func (srv *Server) metrics(w http.ResponseWriter, c *call) error {
	if c.gw = srv.gw.Load(); srv.opts.Settings.MetricsPrivate {
		if c.gw == nil { // callers cannot be authorized yet
			_, checks := srv.opts.Gateway.Ready()
			return gateway.ErrStarting(checks)
		}
		if err := c.identify(); err != nil {
			return err
		}
		if err := c.gw.Allow(c.caller, authz.Observe, nil); err != nil {
			return err
		}
	}
	srv.opts.Metrics.ServeHTTP(w, c.Request)
	return nil
}
