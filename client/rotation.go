package client

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"
)

// To a reverse proxy, a stream is one request. By default, nginx aborts a request after 1 MiB or 60 idle seconds, which
// would make the outcomes of the calls in flight unknown. Behind a proxy, a lane therefore replaces its session sooner.

const (
	maxProxiedBytes = 960 << 10
	maxProxiedIdle  = 10 * time.Second
	// headerTimeout limits the wait for the headers that reveal a proxy. Older servers send them with their first reply.
	headerTimeout = time.Second
)

// limitsRequests reports whether response headers come from a proxy that may limit requests. A node sends neither of
// these headers, and Envoy does not limit the size of streams.
func limitsRequests(headers metadata.MD) bool {
	isEnvoy := func(server string) bool { return strings.HasSuffix(server, "envoy") }
	return len(headers["date"])+len(headers["server"]) > 0 && !slices.ContainsFunc(headers["server"], isEnvoy)
}

// streamCost returns the most that a call adds to a stream, including its framing and its cancellation.
func streamCost(k *call) int { return k.weight() + 48 }

// needsUnary reports whether a call is too large for a stream to n. A proxy can refuse a unary call with a status, but
// can only reset a stream that has been accepted.
func (n *node) needsUnary(k *call) bool { return streamCost(k) > maxProxiedBytes && n.limited.Load() }

// hasRoom reports whether the session is known to have room for a call.
func (s *session) hasRoom(k *call) bool {
	if s.only != nil {
		return k == s.only && s.sentCalls == 0
	}
	return s.sentBytes+streamCost(k) <= maxProxiedBytes || (s.checked && !s.node.limited.Load())
}

// accepts reports whether a call may be sent on the session. It waits for the headers if the answer depends on them.
func (s *session) accepts(k *call) bool {
	if s.only == nil && !s.checked && !s.hasRoom(k) {
		select {
		case <-s.headers:
		case <-time.After(headerTimeout):
		}
		s.checked = true
	}
	now := time.Now()
	stale := s.sentCalls > 0 && s.node.limited.Load() && now.Sub(s.lastUsed) > maxProxiedIdle
	if stale || !s.hasRoom(k) {
		return false
	}
	s.lastUsed = now
	return true
}
