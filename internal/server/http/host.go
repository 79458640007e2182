package http

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// A web page can have its own name lead to 127.0.0.1. For the browser it is then the same origin as a node there, and it reads and writes. So where
// nothing but the machine's border protects a node, its HTTP port answers browsers only under names that no such page can have.

// disguised is why a browser's request is refused; nil for all others.
func (d *Door) disguised(r *http.Request) error {
	if d.o.Private == nil || !fromBrowser(r.Header) || d.ownHost(r.Host) || !d.o.Private() {
		return nil
	}
	return errs.New(errs.Forbidden, "browser request for host %.80q denied to prevent DNS rebinding; use localhost or an IP address, or add the name to the server setting http_hosts", r.Host).
		With("reason", "host")
}

// fromBrowser knows browsers by what they send to names of any kind; Sec-Fetch-… goes to some alone.
func fromBrowser(h http.Header) bool {
	return h.Get("Accept-Language") != "" || h.Get("Origin") != "" || h.Get("Referer") != "" || strings.HasPrefix(h.Get("User-Agent"), "Mozilla")
}

// ownHost reports whether a host is an address, localhost or a name below it, or in the settings.
func (d *Door) ownHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	return host == "" || net.ParseIP(host) != nil || host == "localhost" || strings.HasSuffix(host, ".localhost") || slices.Contains(d.o.Settings.Hosts, host)
}
