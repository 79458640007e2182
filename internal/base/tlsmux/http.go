package tlsmux

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// ServeHTTP serves s on l, using TLS if s has a TLS configuration. If plain is set, it also accepts plaintext
// connections. Like http.Server.Serve, it always returns a non-nil error.
func ServeHTTP(s *http.Server, l net.Listener, plain bool) error {
	switch {
	case s.TLSConfig == nil:
		return s.Serve(l)
	case !plain:
		return s.ServeTLS(l, "", "")
	}
	s.TLSConfig = s.TLSConfig.Clone()
	s.TLSConfig.NextProtos = []string{"h2", "http/1.1"}
	return s.Serve(newListener(l, s.TLSConfig))
}

// listener returns TLS connections as *tls.Conn and plaintext connections unwrapped. It classifies each connection in
// its own goroutine, so a client that sends nothing does not block the others.
type listener struct {
	net.Listener
	config *tls.Config
	ready  chan net.Conn
	failed chan error // holds the error that ended acceptLoop
	closed chan struct{}

	mu      sync.Mutex
	pending map[net.Conn]struct{} // connections that have not sent a byte yet; nil after Close
}

func newListener(l net.Listener, c *tls.Config) *listener {
	mux := &listener{Listener: l, config: c, ready: make(chan net.Conn), failed: make(chan error, 1), closed: make(chan struct{}), pending: map[net.Conn]struct{}{}}
	go mux.acceptLoop()
	return mux
}

func (l *listener) acceptLoop() {
	for {
		c, err := l.Listener.Accept()
		if temporary, ok := err.(interface{ Temporary() bool }); ok && temporary.Temporary() {
			time.Sleep(5 * time.Millisecond) // back off when out of file descriptors, as net/http does
			continue
		}
		if err != nil {
			l.failed <- err
			return
		}
		if !l.addPending(c) {
			_ = c.Close()
			continue
		}
		go l.classify(c)
	}
}

// addPending registers a connection that has not sent a byte yet. It returns false if the listener is closed.
func (l *listener) addPending(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending != nil {
		l.pending[c] = struct{}{}
	}
	return l.pending != nil
}

func (l *listener) classify(raw net.Conn) {
	_ = raw.SetReadDeadline(time.Now().Add(firstByteTimeout))
	c, isTLS, err := Detect(raw)
	l.mu.Lock()
	delete(l.pending, raw)
	l.mu.Unlock()
	if err != nil {
		_ = raw.Close()
		return
	}
	_ = raw.SetReadDeadline(time.Time{})
	if isTLS {
		c = tls.Server(c, l.config)
	}
	select {
	case l.ready <- c:
	case <-l.closed:
		_ = raw.Close()
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.ready:
		return c, nil
	case err := <-l.failed:
		l.failed <- err
		return nil, err
	}
}

// Close implements net.Listener. It also closes the connections that have not been classified yet.
func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending == nil {
		return nil
	}
	for c := range l.pending {
		_ = c.Close()
	}
	l.pending = nil
	close(l.closed)
	return l.Listener.Close()
}
