package http

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// oldest is how long a connection is used: then its name is looked up again.
const oldest = 5 * time.Minute

// client makes requests, over connections that are given up together. The zero value is ready.
type client struct {
	mu        sync.Mutex
	transport *http.Transport
	since     time.Time
}

// do makes a request without following where the answer may lead.
func (c *client) do(request *http.Request) (*http.Response, error) {
	of := http.Client{Transport: c.current(time.Now()), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return of.Do(request)
}

func (c *client) current(now time.Time) *http.Transport {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transport != nil && now.Sub(c.since) > oldest {
		c.giveUp()
	}
	if c.transport == nil {
		c.since = now
		c.transport = newTransport()
	}
	return c.transport
}

// newTransport makes one that has nothing of http.DefaultTransport: a program with a node inside may have put its own there.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2:   true,
		MaxIdleConnsPerHost: 64, // as many as deliveries may be under way
		IdleConnTimeout:     20 * time.Second,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 10 * time.Second},
	}
}

// renew lets the next request have a new connection.
func (c *client) renew() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.giveUp()
}

// giveUp leaves connections to the requests that use them; they end soon after these do.
func (c *client) giveUp() {
	if c.transport != nil {
		c.transport.CloseIdleConnections()
		c.transport = nil
	}
}

func (c *client) close() { c.renew() }
