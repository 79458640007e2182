package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

// greeted is a connection of which it is known whether the other side speaks gRPC's HTTP/2. gRPC sends no call before it has.
type greeted struct {
	net.Conn
	wire   *connection
	secure bool
	met    atomic.Bool
	first  chan struct{} // closed when the first read has returned; gRPC has one reader
}

// greetingTime is how long it may take to find out what the other side speaks.
const greetingTime = time.Second

// Read is that of net.Conn.
func (c *greeted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.met.Load() {
		c.greet(b[:n], err)
	} else if err != nil {
		c.wire.failed(err)
	}
	return n, err
}

// greet looks at the first bytes, or at why there are none.
func (c *greeted) greet(b []byte, err error) {
	select {
	case <-c.first:
		return
	default:
	}
	defer close(c.first)
	switch {
	case len(b) >= 5 && string(b[:5]) == "HTTP/":
		c.wire.failed(errHTTP1)
	case len(b) > 0:
		c.wire.cause.Store(nil)
		c.met.Store(true)
	case !c.secure && c.wire.wantsTLS():
		c.wire.failed(errTLS)
	default:
		c.wire.failed(err)
	}
}

// Write is that of net.Conn. One that fails before the other side has said anything waits for what it says: that tells why.
func (c *greeted) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err == nil || c.met.Load() {
		return n, err
	}
	select {
	case <-c.first:
	case <-time.After(greetingTime):
	}
	return n, fmt.Errorf(unconnected+": %w", err)
}

var (
	errHTTP1 = errors.New("server responded with HTTP/1.1")
	errTLS   = errors.New("server requires TLS")
)

// wantsTLS finds out whether a server that ends plain connections without a word takes those with TLS.
func (w *connection) wantsTLS() bool {
	ctx, cancel := context.WithTimeout(context.Background(), greetingTime)
	defer cancel()
	conn, err := dialProxied(ctx, w.addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) // nothing is sent on it
	var alert tls.AlertError
	return err == nil || errors.As(err, &alert)
}
