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

// sniffedConn inspects the server's first bytes to detect a peer that does not speak HTTP/2. gRPC sends no call before
// it has received those bytes.
type greeted struct {
	net.Conn
	wire   *connection
	secure bool
	met    atomic.Bool
	first  chan struct{} // closed when the first read has returned; gRPC has one reader
}

// sniffTimeout limits the time spent on detecting the peer's protocol.
const greetingTime = time.Second

// Read implements net.Conn.
func (c *greeted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.met.Load() {
		c.greet(b[:n], err)
	} else if err != nil {
		c.wire.failed(err)
	}
	return n, err
}

// sniff diagnoses the result of the first read.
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

// Write implements net.Conn. If a write fails before the peer has sent anything, it waits for the first read, which
// reveals the cause.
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

// wantsTLS reports whether a server that silently closed a plaintext connection accepts TLS.
func (w *connection) wantsTLS() bool {
	ctx, cancel := context.WithTimeout(context.Background(), greetingTime)
	defer cancel()
	conn, err := dialProxied(ctx, w.addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) // no data is sent
	var alert tls.AlertError
	return err == nil || errors.As(err, &alert)
}
