package gateway

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// canRecreate reports whether the kind's handlers, on this or another node, allow deleted entities to be recreated.
func (er *entityRouter) allowsRecreate(kind string) bool {
	return er.dispatcher != nil && er.dispatcher.AllowsRecreate(kind) || er.placement != nil && er.placement.AllowsRecreate(kind)
}

// retryAsRecreate resubmits an append that the shard rejected because the entity was deleted, provided that its kind
// allows recreation. It reports whether it did. The shard does not know the kind's setting, and looking it up in
// advance would slow down every append.
func (a *appender) retryAsRecreate(c *Call) bool {
	kind := errs.As(c.inner.Err).Details["topic"]
	if slices.ContainsFunc(c.inner.Commit.RecreateTopics, func(k []byte) bool { return string(k) == kind }) || !a.canRecreate(kind) {
		return false
	}
	commit := *c.inner.Commit
	commit.RecreateTopics = append(slices.Clip(commit.RecreateTopics), []byte(kind))
	goneErr := c.inner.Err
	c.inner = event.Call{Commit: &commit, Deadline: c.Deadline, Done: a.finish, User: c}
	go a.resubmit(c, goneErr)
	return true
}

// resubmit queues a call again. If one of its topics no longer exists, the call fails with originalErr.
func (a *appender) resubmit(c *Call, originalErr error) {
	a.topics.orderMu.RLock()
	defer a.topics.orderMu.RUnlock()
	b := a.log.Batch(1)
	shard, known, err := a.topics.locate(c.inner.Commit)
	if !known && err == nil {
		err = originalErr
	}
	if err == nil {
		err = b.Add(shard, &c.inner)
	}
	if err != nil {
		a.end(c, err)
		return
	}
	c.epoch = a.topics.epoch
	a.topics.flush(&b)
}
