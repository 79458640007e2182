package transport

import (
	"errors"
	"io"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// inboundKey identifies a Raft message stream that a peer has opened to this node.
type inboundKey struct {
	from  uint64
	class Class
}

// inboundStream is a Raft message stream from a peer. A newer stream with the same key replaces it, but starts
// delivering only after it has ended, so that messages stay in order.
type inboundStream struct {
	from     Peer
	replaced chan struct{} // closed when a newer stream has the same key
	ended    chan struct{} // closed when this stream delivers no more messages
}

// errReplaced ends an inbound stream that a newer one has replaced.
var errReplaced = errors.New("connection was replaced by a newer one from the same node")

// Exchange receives the Raft messages of one class from one peer.
func (s server) Exchange(stream grpc.BidiStreamingServer[peerv1.ExchangeRequest, peerv1.ExchangeResponse]) error {
	t, from := s.t, caller(stream.Context())
	if err := t.checkUniqueNode(from); err != nil {
		t.recordRejection(from, err)
		return err
	}
	if err := t.accept(stream); err != nil {
		return err
	}
	first, err := t.receiveExchange(stream, from)
	if err != nil {
		return err
	}
	current := &inboundStream{from: from, replaced: make(chan struct{}), ended: make(chan struct{})}
	if old := t.registerInbound(inboundKey{from.Incarnation, first.class}, current); old != nil {
		<-old.ended
	}
	defer t.unregisterInbound(inboundKey{from.Incarnation, first.class}, current)
	result := make(chan error, 1)
	t.wg.Add(1)
	go func() {
		defer t.wg.Done()
		defer close(current.ended)
		result <- t.deliverLoop(stream, current, first)
	}()
	select {
	case err := <-result:
		return err
	case <-current.replaced:
		return errs.New(errs.Unavailable, "%w", errReplaced)
	case <-t.draining.Done():
		return t.errDraining()
	}
}

// checkUniqueNode rejects a peer if another incarnation with the same node ID is connected.
func (t *Transport) checkUniqueNode(from Peer) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for key, other := range t.inbound {
		if other.from.Node == from.Node && key.from != from.Incarnation {
			return errRejected(errs.Conflict, "node", "node %s is connected as incarnation (data directory ID) %s and is also connecting as %s; give each node a unique ID, and remove a lost node before recreating its data directory",
				from.Node, hex(key.from), hex(from.Incarnation))
		}
	}
	return nil
}

// registerInbound makes current the stream for key. If it replaces an older stream, it signals that one to stop and
// returns it.
func (t *Transport) registerInbound(key inboundKey, current *inboundStream) (old *inboundStream) {
	t.mu.Lock()
	old = t.inbound[key]
	t.inbound[key] = current
	t.mu.Unlock()
	if old != nil {
		close(old.replaced)
	}
	t.updatePeer(key.from, func(k *peerState) { k.streams, k.hello = k.streams+1, current.from.hello() })
	return old
}

// unregisterInbound removes a stream that has ended, unless a newer one has taken its key.
func (t *Transport) unregisterInbound(key inboundKey, current *inboundStream) {
	t.mu.Lock()
	if t.inbound[key] == current {
		delete(t.inbound, key)
	}
	t.mu.Unlock()
	t.updatePeer(key.from, func(k *peerState) { k.streams-- })
}

// receiveExchange receives and decodes the next frame.
func (t *Transport) receiveExchange(stream grpc.ServerStream, from Peer) (x exchangeFrame, err error) {
	var in rpc.Received
	if err := stream.RecvMsg(&in); err != nil {
		return x, err
	}
	defer in.Free()
	x, err = decodeExchange(in.Bytes())
	if notify := t.opts.Listener.Received; err == nil && notify != nil && x.messages > 0 {
		notify(from.Incarnation, frameClass(x), x.messages, len(in.Bytes()))
	}
	return x, err
}

// frameClass returns the class of a frame's messages, which all have the same class.
func frameClass(x exchangeFrame) Class { return classOf(x.groups[0].ms[0]) }

// deliverLoop delivers frames until the stream ends or is replaced.
func (t *Transport) deliverLoop(stream grpc.ServerStream, current *inboundStream, first exchangeFrame) error {
	for x := first; ; {
		select {
		case <-current.replaced:
			return nil
		default:
		}
		if err := t.deliverFrame(stream, current.from, &x); err != nil {
			return err
		}
		var err error
		if x, err = t.receiveExchange(stream, current.from); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// deliverFrame answers a frame's ping, records the peer's health report, and passes its Raft messages to the handler.
func (t *Transport) deliverFrame(stream grpc.ServerStream, from Peer, x *exchangeFrame) error {
	if x.pinged { // reply first, because the sender measures the round trip
		if err := stream.SendMsg(pongFrame(x.ping, t.clock.Now().UnixNano())); err != nil {
			return err
		}
	}
	now := time.Now()
	t.updatePeer(from.Incarnation, func(k *peerState) {
		k.lastContact = now
		if x.health != nil {
			k.health, k.healthAt = x.health, now
		}
	})
	if x.health != nil && t.opts.OnHealth != nil {
		t.opts.OnHealth(from.Incarnation, x.health, now)
	}
	for _, d := range x.groups {
		if ms := t.dropMisdirected(from, d.ms); len(ms) > 0 {
			t.opts.Handler.Deliver(d.group, ms)
		}
	}
	return nil
}

// dropMisdirected removes messages that are not addressed to this incarnation or not from the connected peer. They may
// be meant for a lost data directory, or come from an unrelated node.
func (t *Transport) dropMisdirected(from Peer, ms []*raftpb.Message) []*raftpb.Message {
	kept := ms[:0]
	for _, m := range ms {
		if m.GetTo() == t.opts.Self.Incarnation && m.GetFrom() == from.Incarnation && isPeerMessage(m) {
			kept = append(kept, m)
		}
	}
	if len(kept) < len(ms) {
		t.logOnce.warn("misdirected "+hex(from.Incarnation), "dropped messages addressed to another replica", "node", from.Node, "incarnation", hex(from.Incarnation))
	}
	return kept
}

// hello rebuilds the part of the peer's handshake that Status reports.
func (p Peer) hello() *peerv1.Hello {
	return &peerv1.Hello{Cluster: p.Cluster, Node: p.Node, Incarnation: p.Incarnation, Feature: p.Feature, Level: p.Level, Version: p.Version}
}
