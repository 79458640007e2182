package entity

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Attached is the handle through which a handler's connection passes results and status changes to the dispatcher. Its
// methods are safe for concurrent use and do not wait for the dispatcher.
type Attached struct {
	d *Dispatcher
	a *Attachment
	// Name is the unique name of the process.
	Name string
}

// Attach creates the topics of a handler's kinds, checks that the handler can read their contents, and registers it. It
// returns errs.Exists if another service serves a kind, and errs.Unsupported if the handler cannot read events that a
// handler produced or the snapshots of a compacted topic.
func (d *Dispatcher) Attach(ctx context.Context, h *Hello, handler Handler) (*Attached, error) {
	for i := range h.Kinds {
		h.Kinds[i].migrations = d.cfg.Migrations
		h.Kinds[i].AllowUnreadable = h.Kinds[i].AllowUnreadable || d.cfg.Refold
		if err := d.checkCompaction(&h.Kinds[i], h); err != nil {
			return nil, err
		}
		if h.Ticket != nil { // the node of its primary attachment has admitted the build
			continue
		}
		if err := d.log.Prepare(ctx, h.Kinds[i].Name); err != nil {
			return nil, err
		}
		if err := d.checkReadable(ctx, &h.Kinds[i], h); err != nil {
			return nil, err
		}
	}
	type answer struct {
		a   *Attachment
		err error
	}
	got := make(chan answer, 1)
	ok := d.runOnLoop(func(c *Core) {
		a, err := c.Attach(h)
		if err == nil {
			a.handler = handler
			for _, b := range a.bindings {
				b.detectCapabilities(handler)
			}
			if !a.isSecondary() {
				d.watchBuild(a)
			}
		}
		got <- answer{a, err}
	})
	if !ok {
		return nil, d.stopErr()
	}
	select {
	case r := <-got:
		if r.err != nil {
			return nil, r.err
		}
		return &Attached{d: d, a: r.a, Name: r.a.name}, nil
	case <-d.ctx.Done():
		return nil, errs.New(errs.Unavailable, "the node is shutting down; attach again, or use another node").With("reason", "draining")
	}
}

// watchBuild starts the background checks of a process, which last until it detaches. It must be called on the loop.
func (d *Dispatcher) watchBuild(a *Attachment) {
	var attached context.Context
	attached, a.cancel = context.WithCancel(d.ctx)
	for _, b := range a.bindings {
		d.group.Go(func() { d.watchUnreadable(attached, b) })
		if d.cfg.Resources != nil && !b.conf.Started { // start has reported its findings
			d.group.Go(func() { d.checkResources(b) })
		}
	}
	if d.cfg.PendingCommands != nil {
		d.group.Go(func() { d.watchMissingCommands(attached, a) })
	}
}

// Results passes a handler's task results rs to the dispatcher, which takes ownership of them. credit is the number of
// additional commands that the handler is ready to receive.
func (h *Attached) Results(rs []*Result, credit int) {
	h.d.runOnLoop(func(c *Core) {
		for _, r := range rs {
			c.Result(h.a, r)
		}
		if credit > 0 {
			c.Grant(h.a, credit)
		}
	})
}

// Sent notifies the dispatcher that all frames passed to Handler.Send have been sent, so that it can read the next part
// of each multipart load.
func (h *Attached) Sent() { h.d.runOnLoop(func(c *Core) { c.Sent(h.a) }) }

// Drain stops new tasks for the handler. A drain message follows the last task.
func (h *Attached) Drain(reason string) {
	h.d.runOnLoop(func(c *Core) { c.Drain(h.a, reason) })
}

// RequestDrain is Drain at the handler's own request, which a FoldChecker delays until the samples are current.
func (h *Attached) RequestDrain(reason string) {
	if checker := h.d.cfg.FoldChecker; checker != nil {
		// A script may store an event and exit at once. The next edit of its fold probably concerns that very event.
		checker.afterUpdate(func() { h.Drain(reason) })
		return
	}
	h.Drain(reason)
}

// Detach removes the handler and reassigns its tasks in flight.
func (h *Attached) Detach(reason string) {
	h.d.runOnLoop(func(c *Core) { c.Detach(h.a, reason) })
}

// Lost is like Detach, for a process that crashed or whose connection broke.
func (h *Attached) Lost(reason string) {
	h.d.runOnLoop(func(c *Core) { c.Lost(h.a, reason) })
}

// Displace detaches the handlers of a kind unless they belong to service, which the cluster has chosen to serve that
// kind.
func (d *Dispatcher) Displace(kind, service string) {
	d.runOnLoop(func(c *Core) { c.Displace(kind, service) })
}
