package client

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// dial connects to addr with the configured dialer and records any failure.
func (c *connection) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := c.dialer(ctx, addr)
	if err != nil {
		c.recordFailure(err)
	}
	return conn, err
}

// dialProxied connects to addr, honoring HTTPS_PROXY and NO_PROXY.
func dialProxied(ctx context.Context, addr string) (net.Conn, error) {
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: addr}})
	if err != nil {
		return nil, &proxyError{"HTTPS_PROXY", err}
	}
	return dialVia(ctx, proxy, addr)
}

// dialVia connects to addr through proxy, or directly if proxy is nil.
func dialVia(ctx context.Context, proxy *url.URL, addr string) (net.Conn, error) {
	var d net.Dialer
	if proxy == nil {
		return d.DialContext(ctx, "tcp", addr)
	}
	conn, err := d.DialContext(ctx, "tcp", hostPort(proxy))
	if err != nil {
		return nil, &proxyError{proxy.Host, err}
	}
	tunneled, err := tunnel(ctx, conn, proxy, addr)
	if err != nil {
		conn.Close()
		return nil, &proxyError{proxy.Host, err}
	}
	return tunneled, nil
}

// proxyError is a failure to connect to or through a proxy.
type proxyError struct {
	proxy string
	cause error
}

func (e *proxyError) Error() string { return "proxy " + e.proxy + ": " + e.cause.Error() }

func (e *proxyError) Unwrap() error { return e.cause }

func hostPort(proxy *url.URL) string {
	port := proxy.Port()
	if port == "" {
		port = map[string]string{"https": "443"}[proxy.Scheme]
	}
	if port == "" {
		port = "80"
	}
	return net.JoinHostPort(proxy.Hostname(), port)
}

// tunnel sends an HTTP CONNECT request for addr on conn.
func tunnel(ctx context.Context, conn net.Conn, proxy *url.URL, addr string) (net.Conn, error) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	q := &http.Request{Method: http.MethodConnect, URL: &url.URL{Host: addr}, Host: addr, Header: http.Header{}}
	if user := proxy.User; user != nil {
		password, _ := user.Password()
		q.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := q.Write(conn); err != nil {
		return nil, err
	}
	read := bufio.NewReader(conn)
	resp, err := http.ReadResponse(read, q)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("CONNECT failed with status %s", resp.Status)
	}
	if read.Buffered() > 0 { // the server has already sent data
		return &buffered{conn, read}, nil
	}
	return conn, nil
}

// buffered is a connection whose first bytes have been read into a buffer.
type buffered struct {
	net.Conn
	read *bufio.Reader
}

// Read implements net.Conn.
func (b *buffered) Read(p []byte) (int, error) { return b.read.Read(p) }
