package http

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
)

// Reach reports whether somebody listens at the URL, or at the proxy on the way. Nothing is sent: a receiver may take any request for an event.
func (o *Sink) Reach(ctx context.Context) error {
	to, err := url.Parse(o.url)
	if err != nil {
		return refuse("to.http.url", "is not a valid URL")
	}
	if proxy, err := http.ProxyFromEnvironment(&http.Request{URL: to}); err == nil && proxy != nil {
		to = proxy
	}
	port := "80"
	if to.Scheme == "https" {
		port = "443"
	}
	var d interface {
		DialContext(ctx context.Context, network, address string) (net.Conn, error)
	} = &net.Dialer{}
	if to.Scheme == "https" { // its certificate counts too
		d = &tls.Dialer{}
	}
	conn, err := d.DialContext(ctx, "tcp", net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), port)))
	if err != nil {
		return errors.New(o.words.Cut(err.Error()))
	}
	return conn.Close()
}
