package http

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// HostPolicy protects a node that does not authenticate its callers against DNS rebinding. In that attack, a web page
// makes its own host name resolve to the node's address. The browser then treats the node as the same origin, and lets
// the page read and write. The node therefore answers browsers only under host names that such a page cannot have.
type HostPolicy struct {
	// Hosts lists the lowercase host names that are allowed in addition to IP addresses and localhost. In a name, *
	// matches any string.
	Hosts []string
	// Origins is Settings.CORSOrigins.
	Origins []string
	// Exposed is set if other machines can reach the node. It also allows the ways in which they legitimately do so: by
	// a service name, through TLS, or from a page in Origins.
	Exposed bool
}

// privateDomains lists the suffixes of names that cannot be registered in the public DNS.
var privateDomains = []string{".svc", ".local", ".internal", ".home.arpa", ".localdomain", ".consul"}

// Check returns an error for a browser request that may be a DNS rebinding attack, and nil otherwise.
func (p *HostPolicy) Check(r *http.Request) error {
	if !fromBrowser(r.Header) {
		return nil
	}
	host := strings.ToLower(strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), "."))
	if p.isTrusted(host) || p.Exposed && (isServiceName(host) || usesTLS(r) || p.allowsOrigin(r.Header.Get("Origin"))) {
		return nil
	}
	return errs.New(errs.Forbidden, "browser request for host %.80q denied to prevent DNS rebinding; use localhost or an IP address, or add the name to the server setting http_hosts", r.Host).
		With("reason", "host")
}

// fromBrowser detects browsers by headers that they send to every host. The Sec-Fetch-* headers are sent only to some
// hosts. The fetch functions of Node.js and Deno send Accept-Language: *, and PowerShell imitates a browser's
// User-Agent.
func fromBrowser(h http.Header) bool {
	language, agent := h.Get("Accept-Language"), h.Get("User-Agent")
	return language != "" && language != "*" || h.Get("Origin") != "" || h.Get("Referer") != "" ||
		strings.HasPrefix(agent, "Mozilla") && !strings.Contains(agent, "PowerShell/")
}

// isTrusted reports whether host is an IP address, localhost, a subdomain of localhost, or in p.Hosts.
func (p *HostPolicy) isTrusted(host string) bool {
	return host == "" || net.ParseIP(host) != nil || host == "localhost" || strings.HasSuffix(host, ".localhost") ||
		slices.ContainsFunc(p.Hosts, func(pattern string) bool { return authz.Matches(pattern, host) })
}

// allowsOrigin reports whether a page from the origin may call the API anyway. A page cannot forge its origin.
func (p *HostPolicy) allowsOrigin(origin string) bool {
	return origin != "" && (slices.Contains(p.Origins, origin) || slices.Contains(p.Origins, "*"))
}

// isServiceName reports whether host can be resolved only on a private network, like the name of a Compose or
// Kubernetes service.
func isServiceName(host string) bool {
	return !strings.Contains(host, ".") || slices.ContainsFunc(privateDomains, func(d string) bool { return strings.HasSuffix(host, d) })
}

// usesTLS reports whether the browser connected to the node, or to a proxy in front of it, with TLS. It has then
// verified that the host name belongs to that server. A page can forge X-Forwarded-Proto, but not Sec-Fetch-Site, which
// browsers omit from plaintext requests to other hosts than localhost.
func usesTLS(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("Sec-Fetch-Site") != "" && r.Header.Get("X-Forwarded-Proto") == "https"
}
