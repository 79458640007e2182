package gateway

import (
	"context"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// The requests from a transaction's coordinator to the owners of its entities.
var (
	methodDecide      = peer.NewMethod[decideRequest, decideResponse]("transaction.decide")
	methodRelease     = peer.NewMethod[entity.Release, peer.Empty]("transaction.release")
	methodReplyAsJSON = peer.NewMethod[peer.Raw, *gestav1.Payload]("transaction.json")
)

// decideRequest asks an owner to reserve an entity and decide a command; see entity.Part.
type decideRequest struct {
	Reservation entity.ReservationID `json:"reservation"`
	Continues   bool                 `json:"continues"`
	Holds       bool                 `json:"holds"`
	Retry       bool                 `json:"retry"`
	Profile     uint64               `json:"profile,omitempty"`
	Command     []byte               `json:"command"` // a gesta.v1.ExecuteRequest
}

// decideResponse is the result of a decideRequest.
type decideResponse struct {
	Reply       []byte `json:"reply"`  // a gesta.v1.ExecuteReply
	Commit      []byte `json:"commit"` // from event.EncodeTransactionCommit; may be empty
	NeedsStates bool   `json:"needs_states"`
}

// sendToOwner implements entity.Config.SendToPeer.
func (er *entityRouter) sendToOwner(q entity.PeerRequest, decided func(*entity.Call)) {
	send := peer.To(er.nodes, q.Node)
	if q.Release != nil {
		go func() { // if it is lost, the lease expires
			_, _ = methodRelease.Send(context.Background(), send.WithTimeout(entity.Lease), *q.Release)
		}()
		return
	}
	go func() {
		q.Call.Done = decided
		if err := er.decideRemotely(send, q.Call); err != nil {
			q.Call.Err, q.Call.Part.Commit = err, nil
			decided(q.Call)
		}
	}()
}

// decideRemotely has another node decide a command of a transaction, and completes the call unless it returns an
// error. If the node is unreachable or no longer runs the entity, the error makes the coordinator try again.
func (er *entityRouter) decideRemotely(send peer.Sender, c *entity.Call) error {
	ctx, cancel := context.WithDeadline(context.Background(), c.Deadline)
	defer cancel()
	command, err := encodeForwarded(c)
	if err != nil {
		return err
	}
	r, err := methodDecide.Send(ctx, send, decideRequest{Reservation: c.Part.Reservation, Continues: c.Part.Continues, Holds: c.Part.Holds, Retry: c.Part.Retry, Profile: c.Part.Profile, Command: command})
	reply := &gestav1.ExecuteReply{}
	if err == nil {
		err = proto.Unmarshal(r.Reply, reply)
	}
	// An error with ReasonMoved is passed on unchanged, because its details guide the next attempt.
	draining := isRedirect(reply.GetError()) && reply.GetError().GetDetails()["reason"] != entity.ReasonMoved
	if code := errs.CodeOf(err); code == errs.Unavailable || code == errs.UnknownOutcome || draining {
		return errs.New(errs.Unavailable, "the node that owns %s/%s is not available; nothing was written; retry", c.Kind, c.Key).With("reason", entity.ReasonMoved)
	}
	if c.Part.NeedsStates = r.NeedsStates; err == nil && len(r.Commit) > 0 {
		c.Part.Commit, err = event.DecodeTransactionCommit(r.Commit, er.limits)
	}
	if err == nil && c.Part.Commit == nil && reply.GetError() == nil {
		err = errs.New(errs.Internal, "the node that owns %s/%s returned no decision; check that the nodes run compatible versions", c.Kind, c.Key)
	}
	if err == nil {
		completeFromReply(c, reply)
	}
	return err
}

// servePeerDecide answers the request that decideRemotely sends.
func (es *entityService) servePeerDecide(ctx context.Context, q decideRequest) (r decideResponse, err error) {
	if es.dispatcher == nil {
		return r, errNoEntities()
	}
	c, err := decodeForwarded(q.Command)
	if err != nil {
		return r, err
	}
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	c.Part = &entity.Part{Reservation: q.Reservation, Continues: q.Continues, Holds: q.Holds, Retry: q.Retry, Profile: q.Profile}
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = d
	}
	es.Execute(Caller{}, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return r, errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
	}
	if part := c.Part.Commit; part != nil {
		commit := event.Commit{Streams: part.Streams, Guards: part.Guards, CommandID: []byte(c.ID), Request: new([32]byte), Transaction: &event.Transaction{}}
		r.Commit, r.NeedsStates = event.EncodeTransactionCommit(&commit), c.Part.NeedsStates
	}
	r.Reply, err = proto.Marshal(replyOf(c))
	return r, err
}

// servePeerRelease ends a reservation.
func (er *entityRouter) servePeerRelease(_ context.Context, r entity.Release) (peer.Empty, error) {
	if er.dispatcher != nil {
		er.dispatcher.Release(&r)
	}
	return peer.Empty{}, nil
}

// replyAsJSON converts the reply to a command on the entity's owner, which has the handler's descriptors. It returns
// the reply unchanged if that is not possible.
func (er *entityRouter) replyAsJSON(ctx context.Context, c *entity.Call, reply *event.Payload) *event.Payload {
	q := (&entity.Request{Kind: c.Kind, Command: c.Command, Payload: *reply}).Append(nil)
	var p *gestav1.Payload
	var err error
	if local, node := er.owner(c); local {
		p, err = er.servePeerReplyAsJSON(ctx, q)
	} else {
		p, err = methodReplyAsJSON.Send(ctx, peer.To(er.nodes, node), q)
	}
	if err != nil {
		return reply
	}
	return &event.Payload{ContentType: p.GetContentType(), Type: p.GetType(), Data: p.GetData()}
}

// servePeerReplyAsJSON converts the payload of the gesta.v1.ExecuteRequest q, which is the reply to its command.
func (er *entityRouter) servePeerReplyAsJSON(_ context.Context, q peer.Raw) (*gestav1.Payload, error) {
	if er.dispatcher == nil {
		return nil, errNoEntities()
	}
	c, err := decodeForwarded(q)
	if err != nil {
		return nil, err
	}
	c.Outcome.Reply = &c.Payload
	er.dispatcher.ConvertToJSON(c)
	return replyOf(c).GetResponse().GetReply(), nil
}
