package transport

import (
	"context"
	"strconv"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// The range of protocol versions that this release supports.
const (
	protocol       = 1
	oldestProtocol = 1
)

// helloHeader is the header that carries a Hello, in both directions.
const helloHeader = "gesta-hello-bin"

// handshaker holds this node's identity. It builds the Hello that starts every call and stream, and checks the Hello
// of the other side against it. It is safe for concurrent use.
type handshaker struct {
	self atomic.Pointer[Self]
	// process distinguishes this process from others that run on a copy of its data directory.
	process     string
	activeLevel func() uint32 // Options.Level; may be nil
}

// SetCluster sets the node's cluster ID once it is known.
func (s *handshaker) SetCluster(id string) {
	self := *s.self.Load()
	self.Cluster = id
	s.self.Store(&self)
}

// hello returns this node's handshake for an incarnation, or for any node if to is 0.
func (s *handshaker) hello(to uint64) *peerv1.Hello {
	self := s.self.Load()
	return &peerv1.Hello{
		Protocol: protocol, OldestProtocol: oldestProtocol, Cluster: self.Cluster, Node: self.Node, Incarnation: self.Incarnation,
		Addressee: to, Feature: self.Feature, Level: s.level(), Version: self.Version,
	}
}

// level returns the cluster's active feature level, or 0 if it is not configured.
func (s *handshaker) level() uint32 {
	if s.activeLevel == nil {
		return 0
	}
	return s.activeLevel()
}

// header returns the gRPC metadata that carries this node's handshake for an incarnation, and its process ID.
func (s *handshaker) header(to uint64) metadata.MD {
	b, err := proto.Marshal(s.hello(to))
	if err != nil {
		return nil // the node ID is not valid UTF-8; the peer will reject the call
	}
	return metadata.MD{helloHeader: []string{string(b)}, processHeader: []string{s.process}}
}

// withHello returns ctx with this node's handshake for an incarnation as outgoing metadata.
func (s *handshaker) withHello(ctx context.Context, to uint64) context.Context {
	return metadata.NewOutgoingContext(ctx, s.header(to))
}

// helloOf decodes the handshake in md.
func helloOf(md metadata.MD) (*peerv1.Hello, error) {
	values := md.Get(helloHeader)
	h := new(peerv1.Hello)
	if len(values) != 1 || proto.Unmarshal([]byte(values[0]), h) != nil || h.GetIncarnation() == 0 {
		return nil, errRejected(errs.Invalid, "protocol", "received a request without a peer handshake on the peer port; clients must use the client port")
	}
	return h, nil
}

// reasonKey is the error detail that holds the reason why a peer was rejected.
const reasonKey = "reason"

// reasonBootstrapping is the rejection reason during bootstrap or a join, when existing members call nodes that have
// not joined yet. It resolves itself, so it is not logged as a warning.
const reasonBootstrapping = "forming"

// successorKey is the detail of a "cluster" rejection that names the cluster which gesta recover created from the
// other.
const successorKey = "successor"

// reasonOf returns the rejection reason in a handshake error from either side.
func reasonOf(err error) string { return detailOf(err, reasonKey) }

// detailOf returns a detail of a local error or of one that a peer sent, or "" if it has none.
func detailOf(err error, key string) string {
	if e, ok := rpc.FromStatus(err); ok {
		return e.Details[key]
	}
	return errs.As(err).Details[key]
}

// errRejected returns the error that rejects a peer. reason is one of the values listed at Listener.Rejected.
func errRejected(c errs.Code, reason, format string, args ...any) *errs.Error {
	return errs.New(c, format, args...).With(reasonKey, reason)
}

// checkCompatible verifies that this node may communicate with the sender of h. If unary is set, either node may still
// lack a cluster, and the active feature levels are not compared.
func (s *handshaker) checkCompatible(h *peerv1.Hello, unary bool) error {
	self := s.self.Load()
	switch {
	case h.GetProtocol() < oldestProtocol || h.GetOldestProtocol() > protocol:
		return errRejected(errs.Unsupported, "protocol", "node %s (%s) supports peer protocol versions %d to %d, but node %s (%s) supports %d to %d; upgrade the older node, one release at a time",
			h.GetNode(), h.GetVersion(), h.GetOldestProtocol(), h.GetProtocol(), self.Node, self.Version, oldestProtocol, protocol)
	case h.GetFeature() < feature.MinLevel:
		return errRejected(errs.Unsupported, "feature", "node %s runs %s; a rolling upgrade needs 0.7 or later; stop all nodes, and start them with this release (%s)", h.GetNode(), h.GetVersion(), self.Version)
	case !unary && (h.GetCluster() == "") != (self.Cluster == ""):
		return errRejected(errs.Unavailable, reasonBootstrapping, "node %s or node %s has not joined a cluster yet; retrying", h.GetNode(), self.Node)
	case h.GetCluster() != self.Cluster && h.GetCluster() != "" && self.Cluster != "" && event.OriginalCluster(h.GetCluster()) == event.OriginalCluster(self.Cluster):
		return errRejected(errs.Forbidden, "cluster", "nodes %s and %s were split into separate clusters by gesta recover; keep one, and stop the other and rejoin it with an empty data directory",
			h.GetNode(), self.Node).With(successorKey, successorOf(h.GetCluster(), self.Cluster))
	case h.GetCluster() != self.Cluster && h.GetCluster() != "" && self.Cluster != "":
		return errRejected(errs.Forbidden, "cluster", "node %s belongs to cluster %q, but node %s belongs to %q; check the member addresses", h.GetNode(), h.GetCluster(), self.Node, self.Cluster)
	case !unary && h.GetFeature() < s.level():
		return errRejected(errs.Unsupported, "feature", "cluster uses feature level %d, but node %s (%s) supports only up to %d; upgrade that node", s.level(), h.GetNode(), h.GetVersion(), h.GetFeature())
	case !unary && h.GetLevel() > self.Feature:
		return errRejected(errs.Unsupported, "feature", "cluster uses feature level %d, but node %s (%s) supports only up to %d; upgrade that node", h.GetLevel(), self.Node, self.Version, self.Feature)
	}
	return nil
}

// successorOf returns whichever of two clusters with a common origin gesta recover created from the other. It returns
// "" if both were created by recovery.
func successorOf(a, b string) string {
	switch event.OriginalCluster(a) {
	case a:
		return b
	case b:
		return a
	}
	return ""
}

// checkAddressee verifies that h is addressed to this node.
func (s *handshaker) checkAddressee(h *peerv1.Hello, unary bool) error {
	self := s.self.Load()
	if to := h.GetAddressee(); to != self.Incarnation && !(unary && to == 0) {
		return errRejected(errs.Gone, "addressee", "request is addressed to incarnation (data directory ID) %s, but this is node %s, incarnation %s", hex(to), self.Node, hex(self.Incarnation)).With("incarnation", hex(self.Incarnation))
	}
	return nil
}

// hex formats an incarnation for display.
func hex(incarnation uint64) string { return strconv.FormatUint(incarnation, 16) }

// peerOf describes a caller from its handshake h, which may be nil, and from the connection in ctx.
func peerOf(ctx context.Context, h *peerv1.Hello) Peer {
	p := Peer{
		Cluster: h.GetCluster(), Node: h.GetNode(), Incarnation: h.GetIncarnation(), Addressed: h.GetAddressee() != 0,
		Feature: h.GetFeature(), Level: h.GetLevel(), Version: h.GetVersion(),
	}
	if conn, ok := grpcpeer.FromContext(ctx); ok {
		p.Addr, p.Name = conn.Addr.String(), rpc.CertificateName(conn.AuthInfo)
	}
	return p
}

// checkResponder validates the handshake of the node that accepted a stream to an incarnation.
func (s *handshaker) checkResponder(md metadata.MD, to uint64) (*peerv1.Hello, error) {
	h, err := helloOf(md)
	if err != nil {
		return nil, errRejected(errs.Unavailable, "protocol", "the server at this address is not a Gesta peer; check the address")
	}
	if err := s.checkCompatible(h, false); err != nil {
		return nil, err
	}
	if h.GetIncarnation() != to {
		return nil, errRejected(errs.Gone, "addressee", "expected incarnation (data directory ID) %s at this address, but found node %s, incarnation %s", hex(to), h.GetNode(), hex(h.GetIncarnation()))
	}
	return h, nil
}

// accept signals that a stream was accepted by sending this node's handshake. Rejected streams get no header.
func (s *handshaker) accept(stream grpc.ServerStream) error {
	return stream.SendHeader(s.header(caller(stream.Context()).Incarnation))
}
