package tlsmux

import (
	"io"
	"net"
	"time"
)

// tlsHandshakeRecord is the first byte that a TLS client sends.
const tlsHandshakeRecord = 0x16

// firstByteTimeout is how long a new connection may take to send its first byte.
const firstByteTimeout = 10 * time.Second

// peekedConn is a connection whose first byte has been consumed. Read returns that byte again.
type peekedConn struct {
	net.Conn
	first []byte
}

// NetConn returns the underlying connection.
func (b *peekedConn) NetConn() net.Conn { return b.Conn }

// Read implements net.Conn.
func (b *peekedConn) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}

// Detect waits for the first byte on c and reports whether it starts a TLS handshake. The returned connection replays
// that byte and must be used instead of c.
func Detect(c net.Conn) (conn net.Conn, isTLS bool, err error) {
	b := &peekedConn{c, make([]byte, 1)}
	if _, err := io.ReadFull(c, b.first); err != nil {
		return nil, false, err
	}
	return b, b.first[0] == tlsHandshakeRecord, nil
}
