package http

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Headers that pages from an allowed origin may send and read, in addition to those that browsers always allow.
const (
	corsHeaders = "Accept, Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, traceparent, tracestate, baggage, " +
		"Gesta-Type, Ce-Actor, Ce-Causationid, Ce-Correlationid, Ce-Id, Ce-Source, Ce-Specversion, Ce-Subject, Ce-Time, Ce-Type"
	corsExposed = "ETag, Gesta-Offset, Gesta-Position, Gesta-Recorded-Time, Gesta-Resolved-Offset, Gesta-Revision, Gesta-Unmigrated, Link, Location, Retry-After"
	corsMaxAge  = "7200" // the longest time that browsers cache a preflight
)

// cors adds CORS headers for allowed origins and answers preflight requests. It reports whether it answered the
// request. The server uses no cookies, so it never allows credentials.
func (srv *Server) cors(w http.ResponseWriter, r *http.Request, found *route) (handled bool) {
	origins := srv.opts.Settings.CORSOrigins
	if len(origins) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if origin == "" || !slices.Contains(origins, origin) && !slices.Contains(origins, "*") {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Expose-Headers", corsExposed)
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" || found == nil {
		return false
	}
	h.Set("Access-Control-Allow-Methods", strings.Join(found.methods(), ", "))
	h.Set("Access-Control-Allow-Headers", corsHeaders)
	h.Set("Access-Control-Max-Age", corsMaxAge)
	w.WriteHeader(http.StatusNoContent)
	return true
}

// newCSRFProtection returns a check that rejects cross-origin writes from browsers, which send some such requests
// without a preflight. It returns nil if all origins are allowed.
func newCSRFProtection(origins []string) *http.CrossOriginProtection {
	if slices.Contains(origins, "*") {
		return nil
	}
	p := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = p.AddTrustedOrigin(origin) // an invalid origin is simply not trusted
	}
	return p
}

// checkOrigin returns an error for a cross-origin write from a browser, and nil for every other request.
func (srv *Server) checkOrigin(r *http.Request) error {
	if srv.csrf == nil || srv.csrf.Check(r) == nil {
		return nil
	}
	return errs.New(errs.Forbidden, "cross-origin write denied; to allow it, add the page's origin to the server setting cors_origins").
		With("reason", "cross_origin")
}
