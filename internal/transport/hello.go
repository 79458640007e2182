package transport

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/errs"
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

// hello returns this node's handshake for an incarnation, or for any node if to is 0.
func (t *Transport) hello(to uint64) *peerv1.Hello {
	self := t.self.Load()
	return &peerv1.Hello{
		Protocol: protocol, OldestProtocol: oldestProtocol, Cluster: self.Cluster, Node: self.Node, Incarnation: self.Incarnation,
		Addressee: to, Feature: self.Feature, Level: t.level(), Version: self.Version,
	}
}

func (t *Transport) level() uint32 {
	if t.opts.Level == nil {
		return 0
	}
	return t.opts.Level()
}

func (t *Transport) header(to uint64) metadata.MD {
	b, err := proto.Marshal(t.hello(to))
	if err != nil {
		return nil // the node ID is not valid UTF-8; the peer will reject the call
	}
	return metadata.MD{helloHeader: []string{string(b)}, processHeader: []string{t.process}}
}

// withHello returns ctx with this node's handshake for an incarnation as outgoing metadata.
func (t *Transport) withHello(ctx context.Context, to uint64) context.Context {
	return metadata.NewOutgoingContext(ctx, t.header(to))
}

// helloOf decodes the handshake in md.
func helloOf(md metadata.MD) (*peerv1.Hello, error) {
	values := md.Get(helloHeader)
	h := new(peerv1.Hello)
	if len(values) != 1 || proto.Unmarshal([]byte(values[0]), h) != nil || h.GetIncarnation() == 0 {
		return nil, refusal(errs.Invalid, "protocol", "received a request without a peer handshake on the peer port; clients must use the client port")
	}
	return h, nil
}

// reasonKey is the error detail that holds the reason why a peer was rejected.
const reasonKey = "reason"

// reasonForming is the rejection reason during bootstrap or a join, when existing members call nodes that have not
// joined yet. It resolves itself, so it is not logged as a warning.
const reasonForming = "forming"

// successorKey is the detail of a "cluster" rejection that names the cluster which gesta recover created from the
// other.
const successorKey = "successor"

// reasonOf returns the rejection reason in a handshake error from either side.
func reasonOf(err error) string { return detailOf(err, reasonKey) }

func detailOf(err error, key string) string {
	if e, ok := rpc.FromStatus(err); ok {
		return e.Details[key]
	}
	return errs.As(err).Details[key]
}

func refusal(c errs.Code, reason, format string, args ...any) *errs.Error {
	return errs.New(c, format, args...).With(reasonKey, reason)
}

// checkCompatible verifies that this node may communicate with the sender of h. If unary is set, either node may still
// lack a cluster, and feature levels are not compared.
func (t *Transport) checkCompatible(h *peerv1.Hello, unary bool) error {
	self := t.self.Load()
	switch {
	case h.GetProtocol() < oldestProtocol || h.GetOldestProtocol() > protocol:
		return refusal(errs.Unsupported, "protocol", "node %s (%s) supports peer protocol versions %d to %d, but node %s (%s) supports %d to %d; upgrade the older node, one release at a time",
			h.GetNode(), h.GetVersion(), h.GetOldestProtocol(), h.GetProtocol(), self.Node, self.Version, oldestProtocol, protocol)
	case !unary && (h.GetCluster() == "") != (self.Cluster == ""):
		return refusal(errs.Unavailable, reasonForming, "node %s or node %s has not joined a cluster yet; retrying", h.GetNode(), self.Node)
	case h.GetCluster() != self.Cluster && h.GetCluster() != "" && self.Cluster != "" && event.FoundedCluster(h.GetCluster()) == event.FoundedCluster(self.Cluster):
		return refusal(errs.Forbidden, "cluster", "nodes %s and %s were split into separate clusters by gesta recover; keep one, and stop the other and rejoin it with an empty data directory",
			h.GetNode(), self.Node).With(successorKey, successorOf(h.GetCluster(), self.Cluster))
	case h.GetCluster() != self.Cluster && h.GetCluster() != "" && self.Cluster != "":
		return refusal(errs.Forbidden, "cluster", "node %s belongs to cluster %q, but node %s belongs to %q; check the member addresses", h.GetNode(), h.GetCluster(), self.Node, self.Cluster)
	case !unary && h.GetFeature() < t.level():
		return refusal(errs.Unsupported, "feature", "cluster uses feature level %d, but node %s (%s) supports only up to %d; upgrade that node", t.level(), h.GetNode(), h.GetVersion(), h.GetFeature())
	case !unary && h.GetLevel() > self.Feature:
		return refusal(errs.Unsupported, "feature", "cluster uses feature level %d, but node %s (%s) supports only up to %d; upgrade that node", h.GetLevel(), self.Node, self.Version, self.Feature)
	}
	return nil
}

// successorOf returns whichever of two clusters with a common origin gesta recover created from the other. It returns
// "" if both were created by recovery.
func successorOf(a, b string) string {
	switch event.FoundedCluster(a) {
	case a:
		return b
	case b:
		return a
	}
	return ""
}

// checkAddressee verifies that h is addressed to this node.
func (t *Transport) checkAddressee(h *peerv1.Hello, unary bool) error {
	self := t.self.Load()
	if to := h.GetAddressee(); to != self.Incarnation && !(unary && to == 0) {
		return refusal(errs.Gone, "addressee", "request is addressed to incarnation %s, but this is node %s, incarnation %s", hex(to), self.Node, hex(self.Incarnation)).With("incarnation", hex(self.Incarnation))
	}
	return nil
}

// hex formats an incarnation for display.
func hex(incarnation uint64) string { return strconv.FormatUint(incarnation, 16) }

// checkCaller validates a caller's handshake, and logs and counts a rejection. Set unary for calls, which are allowed
// before a cluster exists.
func (t *Transport) checkCaller(ctx context.Context, unary bool) (Peer, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	h, err := helloOf(md)
	if err == nil {
		err = t.authenticate(ctx)
	}
	if err == nil {
		err = t.checkCompatible(h, unary)
	}
	if err == nil {
		err = t.checkAddressee(h, unary)
	}
	if err == nil {
		err = t.checkUniqueProcess(md, h)
	}
	from := peerOf(ctx, h)
	if err == nil && from.Addressed && t.opts.Admit != nil {
		if err = t.opts.Admit(from); err != nil {
			err = errs.As(err).With(reasonKey, "admission")
		}
	}
	if err != nil {
		t.recordRefusal(from, err)
	}
	return from, err
}

func (t *Transport) recordRefusal(from Peer, err error) {
	reason := errs.As(err).Details[reasonKey]
	if notify := t.opts.Listener.Refused; notify != nil {
		notify(reason)
	}
	if reason == reasonForming {
		return
	}
	t.refused.add(from, errs.As(err).Message)
	t.logOnce.warn(reason+" "+from.Node+" "+hex(from.Incarnation), "rejected a peer", append(peerLogFields(from.Node, from.Incarnation), "addr", from.Addr, "error", err)...)
}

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
func (t *Transport) checkResponder(md metadata.MD, to uint64) (*peerv1.Hello, error) {
	h, err := helloOf(md)
	if err != nil {
		return nil, refusal(errs.Unavailable, "protocol", "the server at this address is not a Gesta peer; check the address")
	}
	if err := t.checkCompatible(h, false); err != nil {
		return nil, err
	}
	if h.GetIncarnation() != to {
		return nil, refusal(errs.Gone, "addressee", "expected incarnation %s, but found node %s, incarnation %s", hex(to), h.GetNode(), hex(h.GetIncarnation()))
	}
	return h, nil
}
