package gateway

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// allowsRecreate reports whether the kind's handlers, on this or another node, allow deleted entities to be recreated.
func (g *Gateway) allowsRecreate(kind string) bool {
	return g.entities != nil && g.entities.AllowsNewLife(kind) || g.placement != nil && g.placement.AllowsNewLife(kind)
}

// retryAsRecreate resubmits an append that the shard rejected because the entity was deleted, provided that its kind
// allows recreation. It reports whether it did. The shard does not know the kind's setting, and looking it up in
// advance would slow down every append.
func (g *Gateway) retryAsRecreate(c *Call) bool {
	kind := errs.As(c.inner.Err).Details["topic"]
	if slices.ContainsFunc(c.inner.Commit.NewLife, func(k []byte) bool { return string(k) == kind }) || !g.allowsRecreate(kind) {
		return false
	}
	commit := *c.inner.Commit
	commit.NewLife = append(slices.Clip(commit.NewLife), []byte(kind))
	gone := c.inner.Err
	c.inner = event.Call{Commit: &commit, Deadline: c.Deadline, Done: g.finish, User: c}
	go g.resubmit(c, gone)
	return true
}

// resubmit queues a call again. If one of its topics no longer exists, the call fails with originalErr.
func (g *Gateway) resubmit(c *Call, originalErr error) {
	g.orderMu.RLock()
	defer g.orderMu.RUnlock()
	b := g.log.Batch(1)
	shard, known, err := g.locate(c.inner.Commit)
	if !known && err == nil {
		err = originalErr
	}
	if err == nil {
		err = b.Add(shard, &c.inner)
	}
	if err != nil {
		g.end(c, err)
		return
	}
	c.epoch = g.epoch
	g.flush(&b)
}
