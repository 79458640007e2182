package client

import (
	"context"
	"iter"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Erasure is the receipt for the deletion or erasure of a stream or a single event.
type Erasure struct {
	Topic string `json:"topic"`
	Key   string `json:"key"`
	// EventID identifies a single erased event. It is empty if the whole stream was erased.
	EventID string `json:"event_id,omitempty"`
	// State is "requested" while the events are still readable, "removed" once they are not, and "erased" once no
	// member's files contain them. It is empty if no removal was requested.
	State string `json:"state,omitempty"`
	// Events is the number of affected events, and Since is the recorded time of the first.
	Events uint64    `json:"events"`
	Since  time.Time `json:"since,omitzero"`
	// UndeliveredActions is the number of the entity's pending timers and undelivered commands that were discarded.
	UndeliveredActions uint64 `json:"undelivered_actions,omitempty"`
	// Requested is the time of the request. Due is when the files will be rewritten, or zero for a deletion.
	Requested time.Time `json:"requested,omitzero"`
	Due       time.Time `json:"due,omitzero"`
	// Revision is the revision of the gesta.deleted tombstone, or 0 if there is none.
	Revision uint64 `json:"revision,omitempty"`
	// Before is true if nothing was left to remove and the receipt describes an earlier request.
	Before bool `json:"before,omitempty"`
	// Holders lists the places that may still have a copy of the events.
	Holders []ErasureHolder `json:"holders,omitempty"`
	// Warning describes what later builds of the handler must do, if a single event of an entity is erased.
	Warning string `json:"warning,omitempty"`
	// Caller is who made the request. It is zero unless an audit resource existed at that time.
	Caller Caller `json:"caller,omitzero"`
	// Warnings lists problems that State does not show, such as a stalled backup that lacks the request.
	Warnings []string `json:"warnings,omitempty"`
	// WarningCodes has a stable code for each warning. Older servers send none.
	WarningCodes []string `json:"warning_codes,omitempty"`
}

// ErasureHolder identifies a place that may still have a copy of erased events.
type ErasureHolder struct {
	// Kind is the kind of place, such as node, backup or subscription. The reference on erasure lists all kinds.
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// EraseOptions configures an erasure. The zero value erases all events of the streams.
type EraseOptions struct {
	// Events restricts the erasure to these event IDs. It requires a single stream.
	Events []string
	// Now rewrites the files immediately. A late retry of an erased event's append is then no longer recognized as a
	// duplicate.
	Now bool
	// DryRun reports the events that would be erased, without removing them.
	DryRun bool
}

// DeleteStream removes all events of a stream and appends a gesta.deleted tombstone, after which the stream can
// continue. With dryRun, nothing is removed. Errors: CodeNotFound if the stream has no events, CodeUnsupported.
func (c *Client) DeleteStream(ctx context.Context, topic, key string, dryRun bool) (Erasure, error) {
	req := &gestav1.DeleteStreamRequest{Topic: topic, Key: key, DryRun: dryRun, Id: NewID()}
	m, err := unary(ctx, c, idempotentCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteStreamResponse, error) {
		return gestav1.NewErasuresClient(conn).DeleteStream(ctx, req)
	})
	if err != nil {
		return Erasure{}, err
	}
	return c.receiveErasure(ctx, m.GetErasure()), nil
}

// Erase removes all events of up to 1,000 streams of a topic, or selected events of one stream, from the files of every
// replica. Use [Client.Erasures] to check for completion. Errors: CodeInvalid, CodeNotFound for a missing topic or
// event, CodeConflict for an event that cannot be erased, CodeUnsupported.
func (c *Client) Erase(ctx context.Context, topic string, keys []string, o EraseOptions) ([]Erasure, error) {
	req := &gestav1.EraseRequest{Topic: topic, Keys: keys, EventIds: o.Events, Now: o.Now, DryRun: o.DryRun, Id: NewID()}
	m, err := unary(ctx, c, idempotentCall, func(ctx context.Context, conn Conn) (*gestav1.EraseResponse, error) {
		return gestav1.NewErasuresClient(conn).Erase(ctx, req)
	})
	if err != nil {
		return nil, err
	}
	var all []Erasure
	for _, e := range m.GetErasures() {
		all = append(all, c.receiveErasure(ctx, e))
	}
	return all, nil
}

// DeletedTopic describes a topic that was deleted with its events.
type DeletedTopic struct {
	Events uint64 `json:"events"`
	// UsedBy lists the kind and name of what depends on the topic, such as its entities, views, sources and ownerships.
	UsedBy []string `json:"used_by,omitempty"`
	// Done is true once no event is readable and the name can be reused.
	Done bool `json:"done"`
	// UndeliveredActions is the number of pending timers and undelivered commands of the topic's entities, which are
	// discarded with it.
	UndeliveredActions uint64 `json:"undelivered_actions,omitempty"`
	// UndeliveredActionsIncomplete is true if that number is only a lower bound, because counting took too long or a
	// shard was unavailable.
	UndeliveredActionsIncomplete bool `json:"undelivered_actions_incomplete,omitempty"`
}

// DeleteTopicWithEvents deletes a topic and all of its events. Appends do not recreate the topic; use CreateTopic. With
// dryRun, nothing is deleted. Errors: CodeNotFound, CodeConflict if a source writes to the topic, CodeUnsupported.
func (c *Client) DeleteTopicWithEvents(ctx context.Context, name string, dryRun bool) (DeletedTopic, error) {
	req := &gestav1.ErasuresDeleteTopicRequest{Topic: name, DryRun: dryRun}
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ErasuresDeleteTopicResponse, error) {
		return gestav1.NewErasuresClient(conn).DeleteTopic(ctx, req)
	})
	if err != nil {
		return DeletedTopic{}, err
	}
	return DeletedTopic{m.GetEvents(), m.GetUsedBy(), m.GetDone(), m.GetUndeliveredActions(), m.GetUndeliveredActionsIncomplete()}, nil
}

// Erasures yields the erasure receipts for up to 1,000 keys of a topic, or for all keys if none is given. It stops
// after yielding an error.
func (c *Client) Erasures(ctx context.Context, topic string, keys ...string) iter.Seq2[Erasure, error] {
	return func(yield func(Erasure, error) bool) {
		req := &gestav1.ListErasuresRequest{Topic: topic, Keys: keys}
		for more := true; more; more = req.After != "" {
			m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListErasuresResponse, error) {
				return gestav1.NewErasuresClient(conn).ListErasures(ctx, req)
			})
			if err != nil {
				yield(Erasure{}, err)
				return
			}
			for _, e := range m.GetErasures() {
				if !yield(c.receiveErasure(ctx, e), nil) {
					return
				}
			}
			req.After = m.GetNext()
		}
	}
}

// receiveErasure converts a receipt, and logs its warnings.
func (c *Client) receiveErasure(ctx context.Context, m *gestav1.Erasure) Erasure {
	c.logWarnings(ctx, m.GetTopic(), m.GetWarnings(), m.GetWarningCodes())
	e := Erasure{
		Topic: m.GetTopic(), Key: m.GetKey(), EventID: m.GetEventId(), State: m.GetState(), Events: m.GetEvents(),
		Since: timeOf(m.GetSince()), Requested: timeOf(m.GetRequested()), Due: timeOf(m.GetDue()), Revision: m.GetRevision(),
		Before: m.GetBefore(), UndeliveredActions: m.GetUndeliveredActions(), Warning: m.GetWarning(),
		Caller:   Caller{Subject: m.GetCaller().GetSubject(), Via: m.GetCaller().GetVia()},
		Warnings: m.GetWarnings(), WarningCodes: m.GetWarningCodes(),
	}
	for _, h := range m.GetHolders() {
		e.Holders = append(e.Holders, ErasureHolder{h.GetKind(), h.GetName(), h.GetReason()})
	}
	return e
}
