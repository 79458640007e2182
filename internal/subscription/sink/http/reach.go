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

// Reach checks that the URL's host, or its proxy, accepts connections. It sends no request, because a receiver could
// mistake any request for an event.
func (o *Sink) Reach(ctx context.Context) error {
	to, err := url.Parse(o.url)
	if err != nil {
		return invalidField("to.http.url", "is not a valid URL")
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
	if to.Scheme == "https" { // also verifies the certificate
		d = &tls.Dialer{}
	}
	conn, err := d.DialContext(ctx, "tcp", net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), port)))
	if err != nil {
		return errors.New(o.secrets.Redact(err.Error()))
	}
	return conn.Close()
}
