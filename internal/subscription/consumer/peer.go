package consumer

import (
	"context"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
)

// Nodes provides calls to the other nodes of the cluster.
type Nodes interface {
	Self() uint64
	Others() []uint64
	peer.Caller
}

// consumerRequest is sent by a consumer's node to the nodes that lead shards. Its field names are part of the peer
// protocol.
type consumerRequest struct {
	Do           string
	Subscription string        // the subscription's ID
	Consumer     string        `json:",omitempty"`
	Most         int           `json:",omitempty"`
	Lease        time.Duration `json:",omitempty"`
	Wait         time.Duration `json:",omitempty"`
	Lost         bool          `json:",omitempty"`
	Attempts     []string      `json:",omitempty"`
	Verdicts     []Verdict     `json:",omitempty"`

	// opaque is set if the response is only going to be marshaled, so that its events need not be decoded.
	opaque bool
}

// methodConsumers is the peer method for consumer groups.
var methodConsumers = peer.NewMethod[consumerRequest, *gestav1.ConsumeResponse]("consumers")

// The operations of a consumerRequest.
const (
	opTake   = "take"
	opWait   = "wait"
	opSettle = "settle"
	opExtend = "extend"
	opLeave  = "leave"
)

// callNode sends a request to a node, or serves it directly if that is this node.
func (g *Groups) callNode(ctx context.Context, node uint64, q *consumerRequest) (*gestav1.ConsumeResponse, error) {
	if node == g.self() {
		return g.serveConsumerRequest(ctx, q)
	}
	return methodConsumers.Send(ctx, peer.To(g.peers, node), *q)
}

// ServePeers registers the handler for the requests of other nodes' consumers.
func (g *Groups) ServePeers(mux *peer.Mux) {
	methodConsumers.Handle(mux, func(ctx context.Context, q consumerRequest) (*gestav1.ConsumeResponse, error) {
		q.opaque = true
		return g.serveConsumerRequest(ctx, &q)
	})
}

// serveConsumerRequest executes a consumer's request on this node's hub for the subscription.
func (g *Groups) serveConsumerRequest(ctx context.Context, q *consumerRequest) (*gestav1.ConsumeResponse, error) {
	if !g.exists(q.Subscription) {
		return nil, errs.New(errs.NotFound, "subscription not found on this node; check the name with `gesta get subscription`, or retry if it was just created")
	}
	h, a := g.hubOf(q.Subscription), &gestav1.ConsumeResponse{}
	if q.Do != opLeave {
		defer h.trackRequest()()
	}
	switch q.Do {
	case opTake:
		for _, t := range h.leaseUndeleted(ctx, q.Consumer, q.Most, q.Lease) {
			d, err := t.message(q.opaque)
			if err != nil {
				return nil, err
			}
			a.Deliveries = append(a.Deliveries, d)
		}
	case opWait:
		ctx, cancel := context.WithTimeout(ctx, q.Wait)
		defer cancel()
		h.wait(ctx, q.Consumer)
	case opSettle:
		names := make([]string, len(q.Verdicts))
		for i := range q.Verdicts {
			names[i] = q.Verdicts[i].Attempt
		}
		a.Late = h.each(names, func(i int) bool { return h.Settle(names[i], q.Verdicts[i].err()) })
	case opExtend:
		until := time.Now().Add(q.Lease)
		a.Late = h.each(q.Attempts, func(i int) bool { return h.extend(q.Attempts[i], until) })
	case opLeave:
		h.disconnect(q.Consumer, q.Lost)
	default:
		return nil, errs.New(errs.Unsupported, "this node does not support consumer operation %s; it may run an older version", q.Do)
	}
	return a, nil
}

// attemptOwner returns the node that issued an attempt name.
func attemptOwner(name string) (uint64, bool) {
	first, _, ok := strings.Cut(name, "-")
	owner, err := strconv.ParseUint(first, 16, 64)
	return owner, ok && err == nil
}

// message returns the attempt as it is sent to a consumer. If opaque is set, the event's fields are not accessible:
// they are carried as unknown fields, which are marshaled unchanged.
func (t *Attempt) message(opaque bool) (*gestav1.Delivery, error) {
	d := &gestav1.Delivery{
		Attempt: t.Name, Event: &gestav1.RecordedEvent{}, Failures: uint32(t.Event.Failures),
		Restart: t.Event.Restart, Repeated: t.Event.Repeated, Late: t.Event.Late,
	}
	if s := t.Event.State; s != nil {
		d.State = &gestav1.EntityState{
			Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data, Revision: t.Event.View.Revision,
		}
	}
	if opaque {
		d.Event.ProtoReflect().SetUnknown(t.Event.Recorded)
		return d, nil
	}
	return d, proto.Unmarshal(t.Event.Recorded, d.GetEvent())
}
