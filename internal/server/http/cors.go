package http

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// What a page of an allowed origin may send beyond what browsers always allow, and see.
const (
	corsHeaders = "Accept, Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, traceparent, tracestate, baggage, " +
		"Gesta-Type, Ce-Actor, Ce-Causationid, Ce-Correlationid, Ce-Id, Ce-Source, Ce-Specversion, Ce-Subject, Ce-Time, Ce-Type"
	corsExposed = "ETag, Gesta-Offset, Gesta-Position, Gesta-Recorded-Time, Gesta-Resolved-Offset, Gesta-Revision, Gesta-Unmigrated, Link, Location, Retry-After"
	corsMaxAge  = "7200" // the most that browsers keep
)

// cors answers a browser's question whether a page may call, and marks answers that its page may see. It tells whether the
// request was such a question. There are no cookies here, so credentials are never allowed.
func (d *Door) cors(w http.ResponseWriter, r *http.Request, found *route) (answered bool) {
	origins := d.o.Settings.CORSOrigins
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

// protection refuses what pages of other origins ask a browser to change here: browsers send some such requests without a question first.
// It is nil when every origin may.
func protection(origins []string) *http.CrossOriginProtection {
	if slices.Contains(origins, "*") {
		return nil
	}
	p := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = p.AddTrustedOrigin(origin) // what is no origin is trusted by nobody
	}
	return p
}

// foreign is why a browser's request may change nothing; nil for all others, and for requests that do not come from a browser.
func (d *Door) foreign(r *http.Request) error {
	if d.protect == nil || d.protect.Check(r) == nil {
		return nil
	}
	return errs.New(errs.Forbidden, "cross-origin write denied; to allow it, add the page's origin to the server setting cors_origins").
		With("reason", "cross_origin")
}
