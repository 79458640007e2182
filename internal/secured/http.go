package secured

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// ServeHTTP serves by TLS when the server has a configuration for it; with plain, also who comes in plain text. It returns as Serve does.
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

// listener gives connections by TLS as *tls.Conn, and others as they are. Who has not begun holds nobody else up.
type listener struct {
	net.Listener
	config *tls.Config
	ready  chan net.Conn
	failed chan error // has why nothing more comes
	closed chan struct{}

	mu      sync.Mutex
	pending map[net.Conn]struct{} // for their first byte; nil: closed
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
			time.Sleep(5 * time.Millisecond) // as net/http does when there are too many files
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

// addPending notes that a connection has not begun; it reports whether the listener is open.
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
	c, isTLS, err := Look(raw)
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

// Accept is that of net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.ready:
		return c, nil
	case err := <-l.failed:
		l.failed <- err
		return nil, err
	}
}

// Close is that of net.Listener. Connections that have not begun end.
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
