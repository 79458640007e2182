package gateway

import (
	"cmp"
	"strconv"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// This file converts commands and their outcomes to and from the messages that nodes exchange.

// typicalRequestBytes is the estimated encoded size of a command without its data and metadata.
const typicalRequestBytes = 192

// encodeForwarded encodes a command for another node: a gesta.v1.ExecuteRequest, followed by the parts of the call that
// clients cannot set.
func encodeForwarded(c *entity.Call) ([]byte, error) {
	size := typicalRequestBytes + len(c.Payload.Data)
	for _, p := range c.Metadata {
		size += len(p.Name) + len(p.Value)
	}
	body := c.Append(make([]byte, 0, size))
	if c.Crashes == 0 && len(c.RequestContext) == 0 && c.Receipt == nil && c.Hops == 0 && c.Unreadable.IsZero() && c.Caller.IsZero() {
		return body, nil
	}
	body, err := proto.MarshalOptions{}.MarshalAppend(body, &peerv1.CommandLosses{
		Losses: uint32(c.Crashes), Aside: c.RequestContext, Receipt: receiptMessage(c.Receipt), Hops: uint32(c.Hops),
		Unreadable: c.Unreadable.Encode(), Caller: c.Caller.Subject, CallerVia: c.Caller.Via,
	})
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot forward command to the node that owns %s/%s: %w", c.Kind, c.Key, err)
	}
	return body, nil
}

// decodeForwarded is the inverse of encodeForwarded. The call shares no memory with body. As in all earlier releases,
// unknown fields are skipped, so a sender that depends on a field must choose a node that supports it.
func decodeForwarded(body []byte) (*entity.Call, error) {
	var extras peerv1.CommandLosses
	extrasErr := proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, &extras)
	c := &entity.Call{
		Forwarded: true, Crashes: int(extras.GetLosses()), RequestContext: extras.GetAside(),
		Receipt: receiptOf(extras.GetReceipt()), Hops: int(extras.GetHops()),
		Caller: event.Caller{Subject: extras.GetCaller(), Via: extras.GetCallerVia()},
	}
	requestErr := c.Read(body, wire.Options{})
	eventsErr := c.Unreadable.Decode(extras.GetUnreadable())
	if err := cmp.Or(extrasErr, requestErr, eventsErr); err != nil {
		return nil, errs.New(errs.Invalid, "cannot decode forwarded command: %w", err)
	}
	return c, nil
}

// attachStateOptions makes the parts of a state query that clients cannot set follow its encoding.
func attachStateOptions(q *gestav1.StateRequest, options *peerv1.StateOptions) error {
	encoded, err := proto.Marshal(options)
	if err != nil {
		return errs.New(errs.Invalid, "cannot forward the state query for %s/%s: %w", q.Kind, q.Key, err)
	}
	q.ProtoReflect().SetUnknown(encoded)
	return nil
}

// applyStateOptions copies the options that attachStateOptions has added to a request into its call.
func applyStateOptions(q *gestav1.StateRequest, c *entity.Call) error {
	var options peerv1.StateOptions
	optionsErr := proto.Unmarshal(q.ProtoReflect().GetUnknown(), &options)
	eventsErr := c.Unreadable.Decode(options.GetUnreadable())
	if err := cmp.Or(optionsErr, eventsErr); err != nil {
		return errs.New(errs.Invalid, "cannot decode forwarded state query: %w", err)
	}
	c.Unverified = options.GetUnverified()
	c.ForExpressions = options.GetForExpressions()
	return nil
}

// receiptMessage converts a command's receipt, which may be nil, to its message.
func receiptMessage(r *event.Receipt) *peerv1.Receipt {
	if r == nil {
		return nil
	}
	return &peerv1.Receipt{Key: r.Key, ExpectedRevision: r.Expected, Id: r.ID, Data: r.Data, NotBefore: r.NotBefore}
}

// receiptOf is the inverse of receiptMessage.
func receiptOf(m *peerv1.Receipt) *event.Receipt {
	if m == nil {
		return nil
	}
	return &event.Receipt{Key: m.GetKey(), Expected: m.GetExpectedRevision(), ID: m.GetId(), Data: m.GetData(), NotBefore: m.GetNotBefore()}
}

// replyOf converts the outcome or error of a forwarded command to a reply.
func replyOf(c *entity.Call) *gestav1.ExecuteReply {
	if c.Err != nil {
		e := errs.As(c.Err)
		if e.Details["reason"] == entity.ReasonMoved && c.Crashes > 0 {
			e = e.With(entity.CrashesDetail, strconv.Itoa(c.Crashes))
		}
		return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Error{Error: &gestav1.Error{Code: string(e.Code), Message: e.Message, Details: e.Details}}}
	}
	o := &c.Outcome
	r := &gestav1.ExecuteResponse{Revision: o.Revision, Repeated: o.Repeated, Events: uint32(o.Events), State: stateMessage(o), Overtaken: o.Overtaken}
	if o.Position.Shard != 0 {
		r.Position = o.Position.String()
	}
	if o.Reply != nil {
		r.Reply = &gestav1.Payload{ContentType: o.Reply.ContentType, Type: o.Reply.Type, Data: o.Reply.Data}
	}
	return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Response{Response: r}}
}

// completeFromReply completes a call with another node's reply.
func completeFromReply(c *entity.Call, one *gestav1.ExecuteReply) {
	if e := one.GetError(); e != nil {
		c.Err = &errs.Error{Code: errs.Code(e.GetCode()), Message: e.GetMessage(), Details: e.GetDetails()}
		c.Done(c)
		return
	}
	r := one.GetResponse()
	c.Outcome = entity.Outcome{Revision: r.GetRevision(), Repeated: r.GetRepeated(), Events: int(r.GetEvents()), State: stateOf(r.GetState()), Overtaken: r.GetOvertaken()}
	if p := r.GetReply(); p != nil {
		c.Outcome.Reply = &event.Payload{ContentType: p.GetContentType(), Type: p.GetType(), Data: p.GetData()}
	}
	c.Err = setPosition(&c.Outcome, r.GetPosition())
	c.Done(c)
}

// setPosition parses token into o.Position. An empty token leaves it unset.
func setPosition(o *entity.Outcome, token string) (err error) {
	if token == "" {
		return nil
	}
	if o.Position, err = position.Parse(token); err != nil {
		return errs.New(errs.Internal, "invalid position in peer response: %w", err)
	}
	return nil
}

// stateMessage converts an outcome's state to its API message. It returns nil if there is no state.
func stateMessage(o *entity.Outcome) *gestav1.EntityState {
	if o.State == nil {
		return nil
	}
	return &gestav1.EntityState{Type: o.State.Type, Version: o.State.Version, ContentType: o.State.ContentType, Data: o.State.Data, Revision: o.Revision}
}

// stateOf is the inverse of stateMessage.
func stateOf(s *gestav1.EntityState) *event.State {
	if s == nil {
		return nil
	}
	return &event.State{Version: s.GetVersion(), Payload: event.Payload{Type: s.GetType(), ContentType: s.GetContentType(), Data: s.GetData()}}
}
