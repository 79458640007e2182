package http

import (
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// client sends requests over a transport that is replaced as a whole. The zero value is ready to use.
type client struct {
	mu        sync.Mutex
	transport *http.Transport
	since     time.Time
}

// do sends a request without following redirects.
func (c *client) do(request *http.Request) (*http.Response, error) {
	hc := http.Client{Transport: c.current(time.Now()), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return hc.Do(request)
}

func (c *client) current(now time.Time) *http.Transport {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transport != nil && now.Sub(c.since) > subscription.MaxConnAge {
		c.dropTransport()
	}
	if c.transport == nil {
		c.since = now
		c.transport = newTransport()
	}
	return c.transport
}

// newTransport returns a transport that is independent of http.DefaultTransport, which a program that embeds a node may
// have replaced.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2:   true,
		MaxIdleConnsPerHost: 64,       // one for each delivery that can be in flight
		WriteBufferSize:     64 << 10, // a typical batch needs one system call
		IdleConnTimeout:     20 * time.Second,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 10 * time.Second},
	}
}

// renew makes the next request use a new connection.
func (c *client) renew() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropTransport()
}

// dropTransport closes idle connections. Connections in use are closed shortly after their requests finish.
func (c *client) dropTransport() {
	if c.transport != nil {
		c.transport.CloseIdleConnections()
		c.transport = nil
	}
}

func (c *client) close() { c.renew() }
