package node

import (
	"net"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
	httpserver "github.com/gesta-db/gesta/internal/server/http"
)

const (
	minHTTPTimeout   = 100 * time.Millisecond
	maxHTTPTimeout   = time.Hour
	httpTimeoutRange = "100ms to 1h"
)

// HTTPConfig holds the settings of the HTTP listener other than its address.
type HTTPConfig struct {
	HeaderTimeout time.Duration // for reading a request's headers
	BodyTimeout   time.Duration // for reading a request's body
	WriteTimeout  time.Duration // for producing and writing a response, or each chunk of a stream
	IdleTimeout   time.Duration // between requests
	Heartbeat     time.Duration // interval for server-sent events
	CORSOrigins   string        // comma-separated
	Hosts         string        // comma-separated
	// MetricsPrivate requires the observe permission for /metrics in enforced mode.
	MetricsPrivate bool
	// ClientCertificates makes the HTTP listener request client certificates too.
	ClientCertificates bool
}

func (h HTTPConfig) settings() httpserver.Settings {
	return httpserver.Settings{
		HeaderTimeout: h.HeaderTimeout, ReadTimeout: h.BodyTimeout, WriteTimeout: h.WriteTimeout, IdleTimeout: h.IdleTimeout,
		Heartbeat: h.Heartbeat, CORSOrigins: splitList(h.CORSOrigins), MetricsPrivate: h.MetricsPrivate,
	}
}

func (n *Node) newHTTPServer() Server {
	return httpserver.New(httpserver.Options{
		Gateway: n.starting, Metrics: n.metrics.handler(), TLS: n.components.WebTLS, AllowPlaintext: n.components.AllowPlaintext, Logger: n.log,
		Settings: n.config.Web.settings(), Memory: n.components.Memory, CheckHost: n.components.CheckHost, Console: n.console,
		Version: func() httpserver.Version {
			i := n.dataDir.Identity()
			return httpserver.Version{Version: n.version, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH, Node: i.NodeID, Cluster: i.ClusterID}
		},
	})
}

// ConsoleURL returns the address of the web console for a browser on the node's own machine.
func (n *Node) ConsoleURL() string {
	u := url.URL{Scheme: "http", Host: n.HTTPAddr(), Path: "/console/"}
	if n.config.TLSCert != "" {
		u.Scheme = "https"
	}
	if ip := net.ParseIP(u.Hostname()); u.Hostname() == "" || ip != nil && ip.IsUnspecified() {
		u.Host = net.JoinHostPort("127.0.0.1", u.Port())
	}
	return u.String()
}

// newHostCheck returns the DNS rebinding check of the client-facing HTTP listeners. It applies only in permissive mode,
// because a page has no credentials.
func (n *Node) newHostCheck(o *options) func(*http.Request) error {
	c := &n.config
	policy := httpserver.HostPolicy{
		Hosts: splitList(strings.ToLower(c.Web.Hosts)), Origins: splitList(c.Web.CORSOrigins), Exposed: !c.loopbackOnly(o),
	}
	for _, host := range cluster.HostsOf([]string{c.HTTP, c.Cluster.HTTPAdvertise, c.Cluster.Advertise}) {
		policy.Hosts = append(policy.Hosts, strings.ToLower(host))
	}
	return func(r *http.Request) error {
		if n.authorizer.Policy().Enforced {
			return nil
		}
		return policy.Check(r)
	}
}

// httpTimeouts returns the HTTP settings that are durations.
func httpTimeouts() []Field {
	d := httpserver.DefaultSettings()
	one := func(name string, fallback time.Duration, help, reason string, at func(*Config) *time.Duration) Field {
		return duration(Field{Name: name, Default: fallback.String(), Range: httpTimeoutRange, Help: help, Reason: reason}, at)
	}
	return []Field{
		one("http_header_timeout", d.HeaderTimeout, "timeout for reading the headers of an HTTP request", "",
			func(c *Config) *time.Duration { return &c.Web.HeaderTimeout }),
		one("http_body_timeout", d.ReadTimeout, "timeout for reading the body of an HTTP request", "",
			func(c *Config) *time.Duration { return &c.Web.BodyTimeout }),
		one("http_write_timeout", d.WriteTimeout, "timeout for producing and writing an HTTP response. For a streaming response, it applies to each chunk",
			"an append can wait up to 10 s for its result", func(c *Config) *time.Duration { return &c.Web.WriteTimeout }),
		one("http_idle_timeout", d.IdleTimeout, "timeout for idle HTTP keep-alive connections", "",
			func(c *Config) *time.Duration { return &c.Web.IdleTimeout }),
		one("http_heartbeat", d.Heartbeat, "interval between heartbeats on an idle server-sent events stream",
			"many proxies close connections that are idle for 30 to 60 s", func(c *Config) *time.Duration { return &c.Web.Heartbeat }),
	}
}

// httpFields returns the settings of the HTTP listener other than its address.
func httpFields() []Field {
	sources := text(Field{Name: "cors_origins", Kind: Text, List: true, Range: "comma-separated origins such as https://example.org, or * for all",
		Help:   "origins that may call the HTTP API from a browser (CORS)",
		Reason: "allowing no origins by default prevents websites from reaching a server on the user's own machine"},
		func(c *Config) *string { return &c.Web.CORSOrigins })
	hosts := text(Field{Name: "http_hosts", Kind: Text, List: true, Range: "comma-separated host names such as gesta.example.org or *.example.org, or * for all",
		Help:   "host names that browsers may use, in addition to IP addresses, localhost and the advertised hosts, to reach a node in permissive mode. A node that other machines can reach also accepts service names and requests over TLS",
		Reason: "allowing no other names by default prevents DNS rebinding attacks"},
		func(c *Config) *string { return &c.Web.Hosts })
	metrics := boolean(Field{Name: "metrics_private", Default: "false", Help: "require the observe permission for /metrics when access control is enabled",
		Reason: "Prometheus usually scrapes without credentials"},
		func(c *Config) *bool { return &c.Web.MetricsPrivate })
	certificates := boolean(Field{Name: "http_client_certificates", Default: "false", Help: "also request client certificates, signed by a CA in tls.client_ca, on the HTTP port",
		Reason: "browsers would prompt their users to choose a certificate"},
		func(c *Config) *bool { return &c.Web.ClientCertificates })
	return append(httpTimeouts(), sources, hosts, metrics, certificates)
}

func splitList(s string) (list []string) {
	for one := range strings.SplitSeq(s, ",") {
		if one = strings.TrimSpace(one); one != "" {
			list = append(list, one)
		}
	}
	return list
}

func (c *Config) checkHTTP() error {
	for _, f := range httpTimeouts() {
		if d, err := time.ParseDuration(f.Get(c)); err != nil || d < minHTTPTimeout || d > maxHTTPTimeout {
			return invalidSetting(f.Name, "is %s; it must be %s", f.Get(c), strings.Replace(httpTimeoutRange, "100ms", "from 100ms", 1))
		}
	}
	for _, origin := range splitList(c.Web.CORSOrigins) {
		u, err := url.Parse(origin)
		if origin != "*" && (err != nil || u.Scheme == "" || u.Host == "" || origin != u.Scheme+"://"+u.Host) {
			return invalidSetting("cors_origins", "has invalid origin %q; use a scheme, a host and an optional port, for example https://example.org", origin)
		}
	}
	for _, host := range splitList(c.Web.Hosts) {
		if strings.ContainsAny(host, ":/ ") {
			return invalidSetting("http_hosts", "has invalid host %q; use a host name without a scheme or port, for example gesta.example.org", host)
		}
	}
	return nil
}
