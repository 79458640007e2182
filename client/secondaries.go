package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// secondaries runs the attachments that the server requests on one primary attachment. They only shorten the path of
// commands, and the server repeats its invitations, so a failure is neither reported nor retried.
type secondaries struct {
	primary *attachment
	// ctx and lifetimeCtx are the arguments for attachment.run. ctx also ends with the primary.
	ctx, lifetimeCtx context.Context
	connect          func(handling.Invitation) connectFunc
	running          *sync.WaitGroup // includes the secondaries of earlier primaries
	nodes            sync.Map        // the IDs of the nodes with an attachment or an attempt
}

// runPrimary is like run, but also opens secondary attachments. They start to drain when it returns, and running counts
// them until they have ended.
func (a *attachment) runPrimary(ctx, lifetimeCtx context.Context, connect connector, running *sync.WaitGroup) error {
	attached, detach := context.WithCancel(ctx)
	defer detach()
	a.secondaries = &secondaries{
		primary: a, ctx: attached, lifetimeCtx: lifetimeCtx, connect: connect.secondary, running: running,
	}
	return a.run(ctx, lifetimeCtx, connect.primary)
}

// accept attaches to a node in the background, unless that is already in progress. s may be nil.
func (s *secondaries) accept(invitation handling.Invitation) {
	if s == nil || s.connect == nil || s.ctx.Err() != nil {
		return
	}
	node := strings.Clone(invitation.NodeID) // the frame's memory is reused
	_, exists := s.nodes.LoadOrStore(node, nil)
	if exists {
		return
	}
	open := s.connect(invitation)
	p := s.primary
	a := &attachment{service: p.service, worker: p.worker.fork(), gates: p.gates}
	s.running.Go(func() {
		defer s.nodes.Delete(node)
		err := a.run(s.ctx, s.lifetimeCtx, open)
		a.worker.reset()
		a.service.Logger.Debug("secondary attachment ended", "node", node, "reason", reasonOf(err))
	})
}

// acceptsInvitations reports whether the client's handlers may attach to further nodes. The client of an embedded node
// has no credentials for them.
func (c *Client) acceptsInvitations() bool { return !c.embedded && !rehearsing() }

// connectInvited returns the function that opens a secondary attachment, on a connection of its own. hello is the first
// frame of the primary. It does not retain the invitation.
func (c *Client) connectInvited(invitation handling.Invitation, hello []byte) connectFunc {
	addr := strings.Clone(invitation.Address)
	first := (&wire.HandlerFrame{Ticket: invitation.Ticket}).Append(slices.Clone(hello))
	return func(ctx context.Context) (handlerConn, *gestav1.Welcome, string, error) {
		n := c.dial(addr)
		if n == nil {
			return nil, nil, "", errors.New("the client cannot use the advertised address " + addr)
		}
		context.AfterFunc(ctx, func() { _ = n.conn.Close() }) // fails only if already closed
		return attachTo(context.WithValue(ctx, internalCall{}, true), n, first, nil)
	}
}
