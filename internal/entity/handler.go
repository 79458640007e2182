package entity

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
)

// Attached is a handler's way to give what it has.
type Attached struct {
	d *Dispatcher
	a *Attachment
	// Name is what the process is called.
	Name string
}

// Attach lets a handler serve, after its kinds' topics were made and what they hold was compared with what it reads. Errors: exists
// when another service serves a kind; unsupported when a handler has decided events that it does not read, or when its topic keeps a state that it does not read.
func (d *Dispatcher) Attach(ctx context.Context, h *Hello, handler Handler) (*Attached, error) {
	for i := range h.Kinds {
		h.Kinds[i].migrations = d.cfg.Migrations
		if err := d.loadable(&h.Kinds[i], h); err != nil {
			return nil, err
		}
		if err := d.log.Prepare(ctx, h.Kinds[i].Name); err != nil {
			return nil, err
		}
		if err := d.readable(ctx, &h.Kinds[i], h); err != nil {
			return nil, err
		}
	}
	type answer struct {
		a   *Attachment
		err error
	}
	got := make(chan answer, 1)
	ok := d.do(func(c *Core) {
		a, err := c.Attach(h)
		if err == nil {
			a.handler = handler
			for _, s := range a.seats {
				s.treat(handler)
			}
		}
		got <- answer{a, err}
	})
	if !ok {
		return nil, d.why()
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

// Results gives results to the dispatcher, which keeps them.
func (h *Attached) Results(rs []*Result, credit int) {
	h.d.do(func(c *Core) {
		for _, r := range rs {
			c.Result(h.a, r)
		}
		if credit > 0 {
			c.Grant(h.a, credit)
		}
	})
}

// Sent tells that everything given to Handler.Send went out.
func (h *Attached) Sent() { h.d.do(func(c *Core) { c.Sent(h.a) }) }

// Drain takes no more tasks: a frame that says so comes behind the last one.
func (h *Attached) Drain(reason string) {
	h.d.do(func(c *Core) { c.Drain(h.a, reason) })
}

// Detach ends it: what the handler had in hand goes to others.
func (h *Attached) Detach(reason string) {
	h.d.do(func(c *Core) { c.Detach(h.a, reason) })
}

// Lost ends it when its process has ended without a word, or the way to it has.
func (h *Attached) Lost(reason string) {
	h.d.do(func(c *Core) { c.Lost(h.a, reason) })
}

// Displace ends the attachments that serve a kind for another service than one: that has it in the cluster.
func (d *Dispatcher) Displace(kind, service string) {
	d.do(func(c *Core) { c.Displace(kind, service) })
}

// DrainWhenIdle asks every handler to finish and go as soon as nothing waits for one.
func (c *Core) DrainWhenIdle(reason string) {
	c.leaving = reason
	c.leave()
}

func (c *Core) leave() {
	if c.leaving == "" || c.pending.first != nil || len(c.folds) > 0 {
		return
	}
	for _, a := range slices.Clone(c.atts) {
		c.Drain(a, c.leaving)
	}
}

// Halt answers everything that waits: with why where nothing was decided, else that nobody knows.
func (c *Core) Halt(why error) {
	for cmd := c.pending.first; cmd != nil; cmd = cmd.after {
		err := why
		if cmd.phase == settled && cmd.write != nil || cmd.phase == inTask {
			err = errs.New(errs.UnknownOutcome, "the node stopped while the command was executing; it may have been committed; retry with the same ID")
		}
		for _, call := range append(slices.Clip(cmd.twins), cmd.call) {
			if call != cmd.call || !cmd.told {
				c.answer(call, err)
			}
		}
		cmd.told, cmd.twins = true, nil
	}
	for f := range c.folds {
		c.endFold(f, nil, why)
	}
}
