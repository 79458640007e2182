package client

import (
	"hash/maphash"
	"slices"
)

// entityAllowance is how many bytes of commands an entity can have active, whatever the backlog of the others. It lets
// about 25 small commands share a round trip.
const entityAllowance = 16 << 10

// entityID is the hash of an entity's name. A collision would only make two entities share a queue.
type entityID uint64

var entitySeed = maphash.MakeSeed()

// entityIDOf identifies the entity of a command. group is empty, or the kinds of the command's transaction, which is
// not ordered with single commands and so must not share their queue.
func entityIDOf(group string, c *Command) entityID {
	return entityID(maphash.Comparable(entitySeed, [3]string{group, c.Kind, c.Key}))
}

// entityQueues keeps the backlog of a slow entity out of the windows that it shares with the other entities of its kind.
//
// A command leads if its entity is idle or stays within entityAllowance, and then needs room in a window. Any other
// command is backlog. It needs no window, but waits in its entity's queue while the active commands of the kind would
// exceed maxKindBytes. So it cannot overtake a command that waits for a window, which has the same limit. A transaction
// counts for all of its entities, and queues at the busiest. The lane's lock guards the queues.
type entityQueues struct {
	kindBytes   map[string]int   // of the active commands, which are those that have passed their queue
	entityBytes map[entityID]int // likewise
	waiting     map[entityID][]*waiter
}

func newEntityQueues() entityQueues {
	return entityQueues{kindBytes: map[string]int{}, entityBytes: map[entityID]int{}, waiting: map[entityID][]*waiter{}}
}

// enter activates a command and returns nil, or queues it and returns its waiter. Either way, it must leave later.
func (q *entityQueues) enter(k *call) *waiter {
	k.queue = slices.MaxFunc(k.entities, func(a, b entityID) int { return q.entityBytes[a] - q.entityBytes[b] })
	if len(q.waiting[k.queue]) == 0 && q.hasRoom(k) {
		q.activate(k)
		return nil
	}
	t := newWaiter(k)
	q.waiting[k.queue] = append(q.waiting[k.queue], t)
	return t
}

// leave removes a command, whether it is active or queued.
func (q *entityQueues) leave(k *call) {
	if k.active {
		q.count(k, -k.cost())
		k.active = false
	} else {
		q.waiting[k.queue] = slices.DeleteFunc(q.waiting[k.queue], func(t *waiter) bool { return t.call == k })
	}
	for _, id := range k.entities {
		q.advance(id)
	}
}

// advance activates an entity's queued commands for as long as there is room.
func (q *entityQueues) advance(id entityID) {
	queue := q.waiting[id]
	for len(queue) > 0 && q.hasRoom(queue[0].call) {
		q.activate(queue[0].call)
		queue = grantFirst(queue)
	}
	if len(queue) > 0 {
		q.waiting[id] = queue
	} else {
		delete(q.waiting, id)
	}
}

func (q *entityQueues) leads(k *call) bool {
	used := q.entityBytes[k.queue]
	return used == 0 || used+k.cost() <= entityAllowance
}

func (q *entityQueues) hasRoom(k *call) bool {
	return q.kindBytes[k.kind]+k.cost() <= maxKindBytes || q.leads(k)
}

func (q *entityQueues) activate(k *call) {
	k.active = true
	k.backlog = !q.leads(k)
	q.count(k, k.cost())
}

func (q *entityQueues) count(k *call, bytes int) {
	addOrDelete(q.kindBytes, k.kind, bytes)
	for _, id := range k.entities {
		addOrDelete(q.entityBytes, id, bytes)
	}
}

// addOrDelete adds n to a sum, and deletes the sum if it becomes zero.
func addOrDelete[K comparable](sums map[K]int, key K, n int) {
	if sum := sums[key] + n; sum != 0 {
		sums[key] = sum
	} else {
		delete(sums, key)
	}
}
