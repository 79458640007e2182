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
type sniffedConn struct {
	net.Conn
	owner     *connection
	secure    bool
	confirmed atomic.Bool
	first     chan struct{} // closed when the first read has returned; gRPC has one reader
}

// sniffTimeout limits the time spent on detecting the peer's protocol.
const sniffTimeout = time.Second

// Read implements net.Conn.
func (c *sniffedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.confirmed.Load() {
		c.sniff(b[:n], err)
	} else if err != nil {
		c.owner.recordFailure(err)
	}
	return n, err
}

// sniff inspects the first read from the connection. If the peer is not a gRPC server, it records the reason for use in
// error messages: the peer speaks HTTP/1, or requires TLS. It ignores later reads.
func (c *sniffedConn) sniff(b []byte, err error) {
	select {
	case <-c.first:
		return
	default:
	}
	defer close(c.first)
	switch {
	case len(b) >= 5 && string(b[:5]) == "HTTP/":
		c.owner.recordFailure(errHTTP1)
	case len(b) > 0:
		c.owner.cause.Store(nil)
		c.confirmed.Store(true)
	case !c.secure && c.owner.wantsTLS():
		c.owner.recordFailure(errTLS)
	default:
		c.owner.recordFailure(err)
	}
}

// Write implements net.Conn. If a write fails before the peer has sent anything, it waits for the first read, which
// reveals the cause.
func (c *sniffedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err == nil || c.confirmed.Load() {
		return n, err
	}
	select {
	case <-c.first:
	case <-time.After(sniffTimeout):
	}
	return n, fmt.Errorf(connectionErrorPrefix+": %w", err)
}

var (
	errHTTP1 = errors.New("server responded with HTTP/1.1")
	errTLS   = errors.New("server requires TLS")
)

// wantsTLS reports whether a server that silently closed a plaintext connection accepts TLS.
func (c *connection) wantsTLS() bool {
	ctx, cancel := context.WithTimeout(context.Background(), sniffTimeout)
	defer cancel()
	conn, err := dialProxied(ctx, c.addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) // no data is sent
	var alert tls.AlertError
	return err == nil || errors.As(err, &alert)
}
