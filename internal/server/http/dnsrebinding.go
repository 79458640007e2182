package http

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// With DNS rebinding, a web page can make its own host name resolve to 127.0.0.1. The browser then treats a local node
// as the same origin, and lets the page read and write. A node that is protected only by being local therefore answers
// browsers only under host names that such a page cannot have.

// checkHost returns an error for a browser request that may be a DNS rebinding attack, and nil otherwise.
func (srv *Server) checkHost(r *http.Request) error {
	if srv.opts.Private == nil || !fromBrowser(r.Header) || srv.isTrustedHost(r.Host) || !srv.opts.Private() {
		return nil
	}
	return errs.New(errs.Forbidden, "browser request for host %.80q denied to prevent DNS rebinding; use localhost or an IP address, or add the name to the server setting http_hosts", r.Host).
		With("reason", "host")
}

// fromBrowser detects browsers by headers that they send to every host. The Sec-Fetch-* headers are sent only to some
// hosts.
func fromBrowser(h http.Header) bool {
	return h.Get("Accept-Language") != "" || h.Get("Origin") != "" || h.Get("Referer") != "" || strings.HasPrefix(h.Get("User-Agent"), "Mozilla")
}

// isTrustedHost reports whether host is an IP address, localhost, a subdomain of localhost, or listed in
// Settings.Hosts.
func (srv *Server) isTrustedHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	return host == "" || net.ParseIP(host) != nil || host == "localhost" || strings.HasSuffix(host, ".localhost") || slices.Contains(srv.opts.Settings.Hosts, host)
}
