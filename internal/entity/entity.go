package entity

import (
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// entity is the in-memory state of an entity that has work pending or is cached by a handler.
type entity struct {
	kind  *kind
	key   string
	bytes []byte // key as a byte slice
	hash  uint64

	home    *binding // the handler that has the session
	epoch   uint64   // kind.epoch when home was chosen
	session uint64   // 0 if the next task must be cold
	behind  uint64   // equals session if the session lacks events from other writers, so the next task is warm
	// revision is the session's revision, including decisions that are not stored yet.
	revision    uint64
	durable     position.Position // position of the newest event known to be stored
	snapshotAt  uint64            // revision of the newest stored or pending snapshot
	deleted     bool
	tombstone   []byte       // ID of the event that deleted the entity
	requires    []version    // event versions in the stream that some handlers cannot read
	cached      *event.State // the state at revision, cached for a stateless handler
	cachedBytes int64

	queue      commandQueue   // commands waiting to be sent
	task       *activeTask    // the task in flight
	loading    *Loading       // the load in progress
	decided    commandQueue   // unanswered commands, in order of decision
	unresolved int            // number of writes in decided without an outcome
	last       *command       // the newest write without an outcome
	confirm    *Confirm       // the confirmation in progress
	broken     bool           // an earlier write was lost, so later commands must be decided again
	barrier    bool           // the next load must be linearizable
	checking   bool           // its snapshot is being verified
	checked    uint64         // revision of the last verified snapshot
	ready      bool           // listed in binding.ready
	waits      bool           // listed in kind.waiting
	held       bool           // listed in kind.suspects
	circuit    *entityBreaker // nil if the last task succeeded
	slow       bool           // the handler timed out while folding its events
	missing    int            // consecutive times that the handler lacked the session
	count      int            // number of unfinished commands
	idle       bool           // listed in kind.idle
	forgotten  bool           // removed from the kind; the next command creates a new entity
	lastUsed   time.Time
	prev       *entity
	next       *entity
}

func (c *Core) newEntity(k *kind, key string) *entity {
	key = strings.Clone(key) // do not pin a large request buffer
	e := &entity{kind: k, key: key, bytes: []byte(key), hash: hashOf(key)}
	k.entities[key] = e
	c.entities++
	c.bytes += e.size()
	return e
}

func (e *entity) size() int64 { return entityBytes + int64(2*len(e.key)) }

// cacheState caches an entity's state for a stateless handler. nil clears the cache.
func (c *Core) cacheState(e *entity, s *event.State) {
	c.bytes -= e.cachedBytes
	e.cached, e.cachedBytes = s, 0
	if s != nil {
		e.cachedBytes = int64(len(s.Data))
	}
	c.bytes += e.cachedBytes
}

// working reports whether the entity has any work pending or in flight.
func (e *entity) working() bool {
	return e.task != nil || e.loading != nil || e.confirm != nil || e.queue.first != nil || e.decided.first != nil || e.count > 0
}

// markActive removes an entity from the idle list.
func (c *Core) markActive(e *entity) {
	if e.idle {
		e.kind.idle.remove(e)
	}
}

// markIdle adds an entity without work to the idle list, or removes it if nothing is cached for it.
func (c *Core) markIdle(e *entity) {
	switch {
	case e.idle || e.forgotten || e.working():
	case e.session == 0 && e.cached == nil && e.circuit == nil:
		c.forget(e, "")
	default:
		e.lastUsed = c.now
		e.kind.idle.add(e)
		c.shrink()
	}
}

// forget removes an entity from memory and evicts its session.
func (c *Core) forget(e *entity, reason string) {
	c.markActive(e)
	e.forgotten = true
	c.dropSession(e)
	c.cacheState(e, nil)
	c.bytes -= e.size()
	c.entities--
	delete(e.kind.entities, e.key)
	if notify := c.cfg.Listener.Forgotten; notify != nil && reason != "" {
		notify(e.kind.name, reason)
	}
	c.forgetKind(e.kind)
}

// dropSession ends an entity's session and sends the handler an eviction, without which the handler would keep its copy
// indefinitely. The entity must have no task in flight.
func (c *Core) dropSession(e *entity) {
	if e.session != 0 {
		c.evict(e.home.att, e, e.session)
	}
	e.session = 0
}

func (c *Core) evict(a *Attachment, e *entity, session uint64) {
	if !a.detached {
		a.frame.Evicts = append(a.frame.Evicts, Evict{Kind: e.kind.name, Key: e.key, Session: session})
		c.markDirty(a)
	}
}

// shrink evicts the least recently used idle entities until memory is within the budget.
func (c *Core) shrink() {
	for c.bytes > c.cfg.Limits.EntityCacheBytes {
		var oldest *entity
		for _, k := range c.kinds {
			if e := k.idle.first; e != nil && (oldest == nil || e.lastUsed.Before(oldest.lastUsed)) {
				oldest = e
			}
		}
		if oldest == nil {
			return
		}
		c.forget(oldest, "budget")
	}
}

// passivate evicts the entities that have exceeded their kind's idle timeout.
func (c *Core) passivate() {
	for _, k := range c.kinds {
		idle := time.Duration(defaultIdle)
		if k.conf != nil {
			idle = k.conf.Idle
		}
		for e := k.idle.first; e != nil && c.now.Sub(e.lastUsed) >= idle; e = k.idle.first {
			c.forget(e, "idle")
		}
	}
}

// idleList is an intrusive list of idle entities, least recently used first.
type idleList struct{ first, last *entity }

func (l *idleList) add(e *entity) {
	e.idle, e.prev, e.next = true, l.last, nil
	if l.last == nil {
		l.first = e
	} else {
		l.last.next = e
	}
	l.last = e
}

func (l *idleList) remove(e *entity) {
	if e.prev == nil {
		l.first = e.next
	} else {
		e.prev.next = e.next
	}
	if e.next == nil {
		l.last = e.prev
	} else {
		e.next.prev = e.prev
	}
	e.idle, e.prev, e.next = false, nil, nil
}

// hashOf returns a hash that is stable across nodes and restarts, because it determines the placement of keys.
func hashOf(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return mix(h)
}

// mix is the splitmix64 finalizer.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
