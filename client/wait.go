package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// StreamID identifies a stream. For an entity, the topic is its kind.
type StreamID struct{ Topic, Key string }

// WaitForWrite waits until a subscription has delivered a write, given as the position that it returned and the streams
// that it wrote to. Unlike [Client.WaitForSubscription], it is not affected by other streams that are parked or failing,
// unless there are more than 256 streams or the server is too old to distinguish them.
//
// Errors: CodeNotFound, CodeRejected if one of the streams is parked, CodeUnavailable after the timeout.
func (c *Client) WaitForWrite(ctx context.Context, subscription, position string, streams ...StreamID) error {
	ctx, cancel := timeout(ctx, c.opts.Timeout)
	defer cancel()
	req := &gestav1.WaitForSubscriptionRequest{Name: subscription, Position: position}
	for _, s := range streams {
		req.Streams = append(req.Streams, &gestav1.StreamRef{Topic: s.Topic, Key: s.Key})
	}
	_, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.WaitForSubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).WaitForSubscription(ctx, req)
	})
	if code := CodeOf(err); len(streams) > 0 && (code == CodeUnsupported || code == CodeTooLarge) {
		return c.WaitForWrite(ctx, subscription, position)
	}
	return err
}

// WaitForState returns an entity's state as soon as it satisfies a predicate, for example when a saga has ended. It
// tests the latest state now and after each new event, so it can miss a state that does not last. The entity need not
// exist yet. The wait continues across failovers until the deadline of ctx or, without one, for Options.Timeout.
//
// Errors: CodeGone if the entity is deleted, CodeUnavailable after the timeout or a cancellation, and those of
// [Client.State].
func (d *Entity[S, C, E]) WaitForState(ctx context.Context, c *Client, key string, predicate func(S) bool) (s S, revision uint64, err error) {
	r, err := c.WaitForState(ctx, d.Kind, key, func(r StateResult) (bool, error) {
		s, err = d.ReadState(r.EntityState)
		return err == nil && predicate(s), err
	})
	if err != nil {
		var none S
		return none, 0, err
	}
	return s, r.Revision, nil
}

// WaitForState is like [Entity.WaitForState], for an entity whose definition the program does not have. An error from
// the predicate ends the wait.
func (c *Client) WaitForState(ctx context.Context, kind, key string, predicate func(StateResult) (bool, error)) (StateResult, error) {
	ctx, cancel := timeout(ctx, c.opts.Timeout)
	defer cancel()
	for seen := uint64(0); ; {
		r, err := c.State(ctx, kind, key)
		if err == nil {
			if ok, err := predicate(r); ok || err != nil {
				return r, err
			}
			seen = r.Revision
		} else if errors.Is(ctx.Err(), context.Canceled) {
			return StateResult{}, waitCanceled(kind, key)
		} else if CodeOf(err) != CodeNotFound {
			return StateResult{}, err
		}
		events := c.Read(ctx, StreamScope(kind, key), ReadOptions{From: strconv.FormatUint(seen+1, 10), Follow: true, Limit: 1})
		next, err := events.Next()
		_ = events.Close()
		switch {
		case err == nil:
			seen = next.Revision
		case errors.Is(ctx.Err(), context.Canceled):
			return StateResult{}, waitCanceled(kind, key)
		case ctx.Err() != nil, errors.Is(err, context.DeadlineExceeded):
			return StateResult{}, &Error{
				Code: CodeUnavailable, cause: errors.Join(ctx.Err(), err), final: true, Details: map[string]string{"reason": "timeout"},
				Message: fmt.Sprintf("the state of %s/%s did not satisfy the predicate in time; it is at revision %d", kind, key, seen),
			}
		case CodeOf(err) != CodeTrimmed: // otherwise events were written and deleted while the read was disconnected
			return StateResult{}, err
		}
	}
}

func waitCanceled(kind, key string) *Error {
	return &Error{Code: CodeUnavailable, cause: context.Canceled, final: true, Message: fmt.Sprintf("the wait for the state of %s/%s was canceled", kind, key)}
}
