package secured

import (
	"io"
	"net"
	"time"
)

// tlsHandshakeRecord is the first byte of a connection by TLS.
const tlsHandshakeRecord = 0x16

// firstByteTimeout is how long a connection may take to begin.
const firstByteTimeout = 10 * time.Second

// peekedConn is a connection of which a byte was read, and is given again.
type peekedConn struct {
	net.Conn
	first []byte
}

// Read is that of net.Conn.
func (b *peekedConn) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}

// Look waits for a connection to begin, and reports whether it does so by TLS. The connection that it gives begins anew.
func Look(c net.Conn) (conn net.Conn, isTLS bool, err error) {
	b := &peekedConn{c, make([]byte, 1)}
	if _, err := io.ReadFull(c, b.first); err != nil {
		return nil, false, err
	}
	return b, b.first[0] == tlsHandshakeRecord, nil
}
