package gateway

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// An entity moves with its shard's leader, and a command for its new node must not overtake those at the old one. The
// node that receives the commands therefore holds the later ones until the earlier ones are answered.

// maxOrderWait limits that wait, because an earlier command may itself be waiting for a later one or for another build.
const maxOrderWait = DefaultTimeout / 2

var orderSeed = maphash.MakeSeed()

// commandOrder tracks the entities for which this node's callers have unanswered commands.
type commandOrder struct {
	mu    sync.Mutex
	flows map[uint64]*commandFlow // by ID
}

// commandFlow is the unanswered commands of one entity. It is guarded by commandOrder.mu.
type commandFlow struct {
	id      uint64 // a hash of the kind and key, whose memory belongs to a call
	owner   uint64 // the default owner when the last command was sent
	sent    int
	held    []*entity.Call
	release *time.Timer // not nil from the first held command until all have been sent
}

// dispatchInOrder is like dispatch, for commands that have just arrived.
func (er *entityRouter) dispatchInOrder(calls []*entity.Call) {
	if er.reports == nil {
		er.dispatch(calls)
		return
	}
	localCalls := calls[:0:len(calls)]
	for _, c := range calls {
		if c.Forwarded {
			localCalls = append(localCalls, c)
			continue
		}
		owner := er.dispatcher.DefaultOwner(c.Kind, c.Key)
		held := er.joinFlow(c, owner)
		if !held {
			localCalls = er.forwardOrAppend(localCalls, c, owner)
		}
	}
	if len(localCalls) > 0 {
		er.executeLocal(localCalls)
	}
}

// forwardOrAppend forwards a command with the given default owner, or appends it to localCalls if it runs here.
func (er *entityRouter) forwardOrAppend(localCalls []*entity.Call, c *entity.Call, owner uint64) []*entity.Call {
	local, node := er.dispatcher.OwnerWithDefault(c, owner)
	if local {
		return append(localCalls, c)
	}
	er.forwardCommand(node, c)
	return localCalls
}

// joinFlow adds a command to its entity's flow. Unless it is held, the caller must send it.
func (er *entityRouter) joinFlow(c *entity.Call, owner uint64) (held bool) {
	id := maphash.Comparable(orderSeed, [2]string{c.Kind, c.Key})
	o := &er.order
	o.mu.Lock()
	defer o.mu.Unlock()
	f := o.flows[id]
	if f == nil {
		f = &commandFlow{id: id, owner: owner}
		o.flows[id] = f
	}
	done := c.Done
	c.Done = func(c *entity.Call) {
		o.answered(f)
		c.Done = done
		done(c)
	}
	if f.release == nil && f.owner != owner && er.followsLeader(c.Kind) {
		f.release = time.AfterFunc(maxOrderWait, func() { er.sendHeld(f) })
	}
	if f.release != nil {
		f.held = append(f.held, c)
		return true
	}
	f.owner = owner
	f.sent++
	return false
}

// answered records the end of a command that was sent.
func (o *commandOrder) answered(f *commandFlow) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f.sent--
	switch {
	case f.sent > 0:
	case f.release == nil:
		delete(o.flows, f.id)
	default:
		pending := f.release.Stop()
		if pending {
			f.release.Reset(0)
		}
	}
}

// sendHeld sends the held commands of a flow, including those that arrive meanwhile, to the same default owner.
func (er *entityRouter) sendHeld(f *commandFlow) {
	o := &er.order
	o.mu.Lock()
	owner := er.dispatcher.DefaultOwner(f.held[0].Kind, f.held[0].Key)
	f.owner = owner
	o.mu.Unlock()
	for calls := o.takeHeld(f); len(calls) > 0; calls = o.takeHeld(f) {
		var localCalls []*entity.Call
		for _, c := range calls {
			if er.clock.Now().Before(c.Deadline) {
				localCalls = er.forwardOrAppend(localCalls, c, owner)
				continue
			}
			c.Err = errs.New(errs.Unavailable, "deadline exceeded while the entity moved to another node; nothing was written; retry")
			c.Done(c)
		}
		er.executeLocal(localCalls)
	}
}

// takeHeld returns the held commands, and counts them as sent. If there are none, it ends the hold.
func (o *commandOrder) takeHeld(f *commandFlow) []*entity.Call {
	o.mu.Lock()
	defer o.mu.Unlock()
	calls := f.held
	f.held = nil
	f.sent += len(calls)
	if len(calls) == 0 {
		f.release = nil
	}
	if f.sent == 0 {
		delete(o.flows, f.id)
	}
	return calls
}
