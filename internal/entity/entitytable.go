package entity

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// entityTable owns the kinds and entities that are in memory. It accounts for their size, and evicts idle entities
// after their kind's idle timeout or when the size exceeds entity_cache_bytes.
type entityTable struct {
	*env
	out    *output
	faults *faultReporter

	kinds map[string]*kind // by name
	count int              // number of entities, over all kinds
	bytes int64            // their estimated size
}

// kind returns the kind with the given name, and creates it if there is none.
func (t *entityTable) kind(name string) *kind {
	k := t.kinds[name]
	if k == nil {
		k = &kind{name: name, topic: []byte(name), entities: map[string]*entity{}, fleet: t.directory.fleet(name)}
		t.kinds[name] = k
	}
	return k
}

// removeKindIfUnused removes a kind from memory if it has no handlers, unfinished calls or entities.
func (t *entityTable) removeKindIfUnused(k *kind) {
	if k.attached == 0 && k.queued == 0 && len(k.entities) == 0 {
		t.faults.logSuppressed(k)
		delete(t.kinds, k.name)
	}
}

// newEntity adds an entity that has not been loaded yet to a kind.
func (t *entityTable) newEntity(k *kind, key string) *entity {
	key = strings.Clone(key) // do not pin a large request buffer
	e := &entity{kind: k, key: key, keyBytes: []byte(key), hash: hashOf(key)}
	k.entities[key] = e
	t.count++
	t.bytes += e.size()
	return e
}

// cacheState caches an entity's state for a stateless handler. nil clears the cache.
func (t *entityTable) cacheState(e *entity, s *event.State) {
	t.bytes -= e.cachedBytes
	e.cachedState, e.cachedBytes = s, 0
	if s != nil {
		e.cachedBytes = int64(len(s.Data))
	}
	t.bytes += e.cachedBytes
}

// markIdle makes an entity eligible for eviction if it has no work. If it also has no session, cached state or recent
// failures, it is removed immediately.
func (t *entityTable) markIdle(e *entity) {
	switch {
	case e.idle || e.removed || e.hasWork():
	case e.session == 0 && e.cachedState == nil && e.breaker == nil:
		t.remove(e, "")
	default:
		e.lastUsed = t.now
		e.kind.idle.add(e)
		t.evictOverBudget()
	}
}

// remove removes an entity from memory and drops its session. reason is "idle" or "budget" for an eviction, which is
// reported to the metrics, and empty otherwise.
func (t *entityTable) remove(e *entity, reason string) {
	e.markActive()
	e.removed = true
	t.dropSession(e)
	t.cacheState(e, nil)
	t.bytes -= e.size()
	t.count--
	delete(e.kind.entities, e.key)
	if notify := t.cfg.Listener.Evicted; notify != nil && reason != "" {
		notify(e.kind.name, reason)
	}
	t.removeKindIfUnused(e.kind)
}

// dropSession ends an entity's session and sends the handler an eviction, without which the handler would keep its copy
// indefinitely. The entity must have no task in flight.
func (t *entityTable) dropSession(e *entity) {
	if e.session != 0 {
		t.out.evict(e.binding.attachment, e, e.session)
	}
	e.session = 0
}

// evictOverBudget evicts the least recently used idle entities until the total size is within entity_cache_bytes.
func (t *entityTable) evictOverBudget() {
	for t.bytes > t.cfg.Limits.EntityCacheBytes {
		var oldest *entity
		for _, k := range t.kinds {
			if e := k.idle.first; e != nil && (oldest == nil || e.isIdleLongerThan(oldest)) {
				oldest = e
			}
		}
		if oldest == nil {
			return
		}
		t.remove(oldest, "budget")
	}
}

// isIdleLongerThan orders the idle entities of different kinds. Their names break ties.
func (e *entity) isIdleLongerThan(other *entity) bool {
	return cmp.Or(e.lastUsed.Compare(other.lastUsed), compareKinds(e.kind, other.kind)) < 0
}

// sortedKinds returns the kinds in the order of their names, so that the core's output does not depend on map order.
func (t *entityTable) sortedKinds() []*kind {
	return slices.SortedFunc(maps.Values(t.kinds), compareKinds)
}

func compareKinds(a, b *kind) int { return cmp.Compare(a.name, b.name) }

// evictIdle evicts the entities that have exceeded their kind's idle timeout.
func (t *entityTable) evictIdle() {
	for _, k := range t.sortedKinds() {
		idle := time.Duration(defaultIdle)
		if k.conf != nil {
			idle = k.conf.Idle
		}
		for e := k.idle.first; e != nil && t.now.Sub(e.lastUsed) >= idle; e = k.idle.first {
			t.remove(e, "idle")
		}
	}
}

// idleList is an intrusive list of idle entities, least recently used first.
type idleList struct{ first, last *entity }

// add appends e as the most recently used entity.
func (l *idleList) add(e *entity) {
	e.idle, e.prev, e.next = true, l.last, nil
	if l.last == nil {
		l.first = e
	} else {
		l.last.next = e
	}
	l.last = e
}

// remove unlinks e, which must be in the list.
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
