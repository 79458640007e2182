package client

import (
	"cmp"
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// OwnerErasure is the receipt for all erasures of one owner, or the preview of one.
type OwnerErasure struct {
	Ownership string `json:"ownership"`
	Owner     string `json:"owner"`
	// State is "requested" until all streams have been found, and then the least advanced [Erasure.State] among them. It
	// is empty in a preview.
	State string `json:"state,omitempty"`
	// MustRepeat is true if the state cannot advance without another request. Holders or Warnings has the reason.
	MustRepeat bool `json:"must_repeat,omitempty"`
	// Requested is the time of the newest request.
	Requested time.Time           `json:"requested,omitzero"`
	Topics    []OwnerErasureTopic `json:"topics"`
	// Holders lists the places that may still have a copy of the events.
	Holders []ErasureHolder `json:"holders,omitempty"`
	// Warnings describes what was not searched or could not be attributed. An erased receipt can have warnings.
	Warnings []string `json:"warnings,omitempty"`
	// WarningCodes has a stable code for each warning. Older servers send none.
	WarningCodes []string `json:"warning_codes,omitempty"`
	// Caller is who made the newest request. It is zero unless an audit resource existed at that time.
	Caller Caller `json:"caller,omitzero"`
}

// OwnerErasureTopic has the totals of an [OwnerErasure] in one topic.
type OwnerErasureTopic struct {
	Topic   string `json:"topic"`
	Streams uint64 `json:"streams"`
	Events  uint64 `json:"events"`
	// SharedStreams counts the streams that also have other owners. Only a preview sets it.
	SharedStreams uint64 `json:"shared_streams,omitempty"`
	// RevealingKeys counts the streams whose keys contain the owner's ID and more. Keys are not erased.
	RevealingKeys uint64 `json:"revealing_keys,omitempty"`
	// Position is how far the topic has been searched.
	Position string `json:"position,omitempty"`
}

// EraseOwnerOptions configures [Client.EraseOwner].
type EraseOwnerOptions struct {
	// Now rewrites the files immediately, also for the other pending erasures of the searched topics.
	Now bool
	// DryRun returns a preview, and erases nothing.
	DryRun bool
	// ID is the idempotency key: a duplicate does not start another search. The default is a new ID.
	ID string
}

// EraseOwner erases every stream that a resource of kind ownership assigns to an owner. The cluster completes the request
// in the background; use [Client.OwnerErasure] to check for completion. Errors: CodeNotFound for a missing ownership,
// CodeForbidden unless the caller may erase all of its topics, CodeUnsupported.
func (c *Client) EraseOwner(ctx context.Context, ownership, owner string, o EraseOwnerOptions) (OwnerErasure, error) {
	req := &gestav1.EraseOwnerRequest{Ownership: ownership, Owner: owner, Now: o.Now, DryRun: o.DryRun, Id: cmp.Or(o.ID, NewID())}
	kind := idempotentCall
	if o.DryRun {
		kind = readCall
	}
	m, err := unary(ctx, c, kind, func(ctx context.Context, conn Conn) (*gestav1.EraseOwnerResponse, error) {
		return gestav1.NewOwnersClient(conn).EraseOwner(ctx, req)
	})
	return c.receiveOwnerErasure(ctx, m.GetErasure()), err
}

// OwnerErasure returns an owner's current receipt. Errors: CodeNotFound if the owner has not been erased.
func (c *Client) OwnerErasure(ctx context.Context, ownership, owner string) (OwnerErasure, error) {
	req := &gestav1.GetOwnerErasureRequest{Ownership: ownership, Owner: owner}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetOwnerErasureResponse, error) {
		return gestav1.NewOwnersClient(conn).GetOwnerErasure(ctx, req)
	})
	return c.receiveOwnerErasure(ctx, m.GetErasure()), err
}

// receiveOwnerErasure converts a receipt, and logs its warnings.
func (c *Client) receiveOwnerErasure(ctx context.Context, m *gestav1.OwnerErasure) OwnerErasure {
	c.logWarnings(ctx, m.GetOwnership()+"/"+m.GetOwner(), m.GetWarnings(), m.GetWarningCodes())
	e := OwnerErasure{
		Ownership: m.GetOwnership(), Owner: m.GetOwner(), State: m.GetState(), MustRepeat: m.GetMustRepeat(),
		Requested: timeOf(m.GetRequested()), Warnings: m.GetWarnings(), Caller: Caller{Subject: m.GetCaller().GetSubject()},
		WarningCodes: m.GetWarningCodes(),
	}
	for _, t := range m.GetTopics() {
		e.Topics = append(e.Topics, OwnerErasureTopic{
			Topic: t.GetTopic(), Streams: t.GetStreams(), Events: t.GetEvents(), SharedStreams: t.GetSharedStreams(),
			RevealingKeys: t.GetRevealingKeys(), Position: t.GetPosition(),
		})
	}
	for _, h := range m.GetHolders() {
		e.Holders = append(e.Holders, ErasureHolder{h.GetKind(), h.GetName(), h.GetReason()})
	}
	return e
}
