// Package relay simulates network latency by forwarding loopback TCP connections with a delay. Unlike netem, it needs
// neither privileges nor a kernel module. Messages overlap as they do on a network, so the delay does not limit the rate.
package relay

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

const (
	chunkBytes = 64 << 10
	// maxChunks limits the data in flight on all links. Beyond it, the senders wait.
	maxChunks = 4096
)

// Network is a set of links with the same delay. They share one queue, so that one wake-up delivers everything that is
// due. A receiver that lets its socket buffer fill therefore stalls them all, so bulk transfers must bypass it.
type Network struct {
	delay time.Duration
	queue chan chunk
}

// chunk is data in flight. Without data, it closes the connection.
type chunk struct {
	due  time.Time
	to   net.Conn
	data []byte
}

// Start returns a network with the given one-way delay. It runs until ctx is canceled.
func Start(ctx context.Context, delay time.Duration) *Network {
	n := &Network{delay: delay, queue: make(chan chunk, maxChunks)}
	go n.deliver(ctx)
	return n
}

// Link returns an address whose connections are forwarded to target until ctx is canceled.
func (n *Network) Link(ctx context.Context, target string) (string, error) {
	return listen(ctx, func(client net.Conn) {
		server, err := net.Dial("tcp", target)
		if err != nil { // the target has not started yet, or has stopped
			client.Close()
			return
		}
		context.AfterFunc(ctx, func() { server.Close() })
		go n.forward(ctx, server, client)
		n.forward(ctx, client, server)
	})
}

// Echo returns the address of a link to an echo server, with which a client can measure the round trip.
func (n *Network) Echo(ctx context.Context) (string, error) {
	addr, err := listen(ctx, func(conn net.Conn) {
		defer conn.Close()
		io.Copy(conn, conn) // the client reports a failure
	})
	if err != nil {
		return "", err
	}
	return n.Link(ctx, addr)
}

// listen serves connections on a free loopback port, and closes them when ctx is canceled.
func listen(ctx context.Context, serve func(net.Conn)) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		defer l.Close()
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { conn.Close() })
			go serve(conn)
		}
	}()
	return l.Addr().String(), nil
}

// forward queues the data of one direction of a connection, and then its end.
func (n *Network) forward(ctx context.Context, from, to net.Conn) {
	buffer := make([]byte, chunkBytes)
	for {
		size, err := from.Read(buffer) // a TCP connection returns either data or an error
		select {
		case n.queue <- chunk{time.Now().Add(n.delay), to, bytes.Clone(buffer[:size])}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

func (n *Network) deliver(ctx context.Context) {
	for {
		select {
		case c := <-n.queue:
			sleepUntil(c.due)
			if len(c.data) == 0 {
				c.to.Close()
			} else {
				c.to.Write(c.data) // the reader of a broken connection ends it
			}
		case <-ctx.Done():
			return
		}
	}
}

// sleepUntil sleeps in the kernel, because an idle Go process rounds its timers up to a millisecond.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		timeout := unix.NsecToTimeval(left.Nanoseconds())
		unix.Select(0, nil, nil, nil, &timeout) // fails only if a signal interrupts it
	}
}
