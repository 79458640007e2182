package conformance

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
)

// The steps in this file imitate a reverse proxy, which fails calls below the level of gRPC.

const (
	prefaceBytes     = 24
	frameHeaderBytes = 9
	resetFrame       = 3
)

// resetCodes lists the HTTP/2 error codes by value.
var resetCodes = []string{
	"NO_ERROR", "PROTOCOL_ERROR", "INTERNAL_ERROR", "FLOW_CONTROL_ERROR", "SETTINGS_TIMEOUT", "STREAM_CLOSED",
	"FRAME_SIZE_ERROR", "REFUSED_STREAM", "CANCEL", "COMPRESSION_ERROR", "CONNECT_ERROR", "ENHANCE_YOUR_CALM",
	"INADEQUATE_SECURITY", "HTTP_1_1_REQUIRED",
}

var errNeedsPlaintext = errors.New("reset and refuse cannot be used in a script with certificates")

func resetWord(word string) error {
	if !slices.Contains(resetCodes, word) {
		return fmt.Errorf("unknown HTTP/2 error code %.20q", word)
	}
	return nil
}

func httpStatusWord(word string) error {
	if code, err := strconv.Atoi(word); err != nil || code < 200 || code > 599 {
		return fmt.Errorf("invalid HTTP status %.20q; use 200 to 599", word)
	}
	return nil
}

// reset resets all HTTP/2 streams of the server that received the current request.
func (r *clientRun) reset(st clientStep) error {
	if r.request == nil {
		return errors.New("there is no request to respond to")
	}
	if r.pki != nil {
		return errNeedsPlaintext
	}
	r.request.server.listener.resetStreams(uint32(slices.Index(resetCodes, st.words[0])))
	return nil
}

// refuse makes a server answer all requests with an HTTP status.
func (r *clientRun) refuse(st clientStep) error {
	if r.pki != nil {
		return errNeedsPlaintext
	}
	code, _ := strconv.Atoi(st.words[1]) // validated by ParseClient
	r.cluster.servers[st.words[0]].listener.setRefusal(int32(code))
	return nil
}

// setRefusal sets the HTTP status for all requests, or 0 for gRPC. Switching between the two closes the connections.
func (l *faultyListener) setRefusal(code int32) {
	previous := l.refusal.Swap(code)
	if (previous == 0) != (code == 0) {
		l.cut()
	}
}

// serveRefusals starts to answer the requests on a connection, until that is closed.
func (l *faultyListener) serveRefusals(conn net.Conn) {
	server := &http.Server{Protocols: &http.Protocols{}}
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		code := int(cmp.Or(l.refusal.Load(), http.StatusServiceUnavailable))
		http.Error(w, http.StatusText(code), code)
	})
	_ = server.Serve(&singleListener{Listener: l, conn: conn}) // returns at the second Accept
}

// singleListener accepts one connection.
type singleListener struct {
	net.Listener // for its address
	conn         net.Conn
}

// Accept implements net.Listener.
func (l *singleListener) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

// Close implements net.Listener.
func (*singleListener) Close() error { return nil }

// resetStreams sends RST_STREAM for every stream that the client has opened. It ignores those that have ended.
func (l *faultyListener) resetStreams(code uint32) {
	l.mu.Lock()
	conns := slices.Clone(l.conns)
	l.mu.Unlock()
	for _, c := range conns {
		var frames []byte
		for id := uint32(1); id <= c.frames.lastStream.Load(); id += 2 {
			frames = append(frames, 0, 0, 4, resetFrame, 0)
			frames = binary.BigEndian.AppendUint32(frames, id)
			frames = binary.BigEndian.AppendUint32(frames, code)
		}
		_, _ = c.Write(frames) // the client may have closed the connection
	}
}

// frameScanner finds the highest stream ID in the bytes that an HTTP/2 client sends.
type frameScanner struct {
	skip       int    // bytes before the next frame header
	header     []byte // the received part of that header
	lastStream atomic.Uint32
}

func (s *frameScanner) scan(b []byte) {
	for len(b) > s.skip {
		s.header = append(s.header, b[s.skip])
		b = b[s.skip+1:]
		s.skip = 0
		if len(s.header) == frameHeaderBytes {
			s.skip = int(binary.BigEndian.Uint32(s.header) >> 8)
			s.lastStream.Store(max(s.lastStream.Load(), binary.BigEndian.Uint32(s.header[5:])))
			s.header = s.header[:0]
		}
	}
	s.skip -= len(b)
}
