package entitytest

import (
	"cmp"
	"slices"

	"github.com/gesta-db/gesta/client"
)

// Kind holds the entities of one kind in a [World].
type Kind[S, C, E any] struct {
	world    *World
	entity   *client.Entity[S, C, E]
	entities map[string]Case[S, C, E] // by key
}

// Add adds an entity kind to a world. A test must add every kind that receives an action.
func Add[S, C, E any](w *World, d *client.Entity[S, C, E]) *Kind[S, C, E] {
	w.t.Helper()
	if w.kinds[d.Kind] != nil {
		w.t.Fatalf("the world already has the kind %s", d.Kind)
	}
	k := &Kind[S, C, E]{world: w, entity: d, entities: map[string]Case[S, C, E]{}}
	w.kinds[d.Kind] = k
	return k
}

// When decides a command at the world's current time, and then delivers the resulting actions, and theirs, until none is
// left. It returns the result of the first command. [Answer.And] continues without the world.
func (k *Kind[S, C, E]) When(key string, command C) *Answer[S, C, E] {
	w := k.world
	w.t.Helper()
	encoded, err := k.entity.Command(key, command)
	if err == nil {
		command, err = k.entity.ReadCommand(encoded.Name, encoded.Payload)
	}
	if err != nil {
		w.t.Fatalf("the server would reject this command: %v", err)
	}
	a := k.decide(client.About{Key: key, Command: encoded.Name, ID: w.nextID(), Received: w.now}, command, 0)
	w.settle()
	return a
}

// State returns the current state of an entity.
func (k *Kind[S, C, E]) State(key string) S {
	k.world.t.Helper()
	return k.caseOf(key).State()
}

// Events returns the events of an entity since it was last deleted.
func (k *Kind[S, C, E]) Events(key string) []E { return slices.Clone(k.caseOf(key).events) }

// Timers returns the pending timers of an entity, earliest first.
func (k *Kind[S, C, E]) Timers(key string) []Timer {
	var timers []Timer
	for _, m := range k.world.timers {
		if m.from == (address{k.entity.Kind, key}) {
			timers = append(timers, Timer{Name: m.name, At: m.due(), Kind: m.Kind, Key: m.Key, Command: m.Command})
		}
	}
	return timers
}

// Pause holds back the actions that are addressed to this kind, as an outage of its handler would. Timers still fire,
// and [Kind.When] still works.
func (k *Kind[S, C, E]) Pause() { k.world.paused[k.entity.Kind] = true }

// Resume ends a pause, and delivers the actions that were held back.
func (k *Kind[S, C, E]) Resume() {
	k.world.t.Helper()
	delete(k.world.paused, k.entity.Kind)
	k.world.settle()
}

// DeliverCancelled delivers the entity's timer of this name that was most recently cancelled or replaced. On a server,
// this happens if a timer fires just before its cancellation is committed, and Decide must cope with it.
//
// The command is received no earlier than the timer was due, but the world's clock does not move. The test fails if
// there is no such timer.
func (k *Kind[S, C, E]) DeliverCancelled(key, name string) {
	w := k.world
	w.t.Helper()
	id := timerID{address{k.entity.Kind, key}, name}
	m := w.cancelled[id]
	if m == nil {
		w.t.Fatalf("%s has no cancelled or replaced timer %q", id.owner, name)
	}
	delete(w.cancelled, id)
	w.outbox = append(w.outbox, m)
	w.settle()
}

func (k *Kind[S, C, E]) caseOf(key string) Case[S, C, E] {
	if c, ok := k.entities[key]; ok {
		return c
	}
	return For(k.world.t, k.entity)
}

// receive implements receiver.
func (k *Kind[S, C, E]) receive(m *message, about client.About) error {
	k.world.t.Helper()
	if k.caseOf(m.Key).isDeleted() {
		return errGone
	}
	command, err := k.entity.ReadCommand(m.Command, client.Payload{ContentType: m.Payload.ContentType, Type: m.Payload.Type, Data: m.Payload.Data})
	if err != nil {
		return err
	}
	return k.decide(about, command, m.hops).err
}

// decide decides a command, and stores its events and actions. hops is the number of consecutive actions that led to
// the command.
func (k *Kind[S, C, E]) decide(about client.About, command C, hops int) *Answer[S, C, E] {
	w := k.world
	w.t.Helper()
	a := k.caseOf(about.Key).Asked(about).When(command)
	if a.err != nil {
		return a
	}
	k.entities[about.Key] = a.Case
	sender, cause := address{k.entity.Kind, about.Key}, about.ID
	if events := a.Written(); len(events) > 0 {
		cause = cmp.Or(events[len(events)-1].ID, cause)
	}
	for _, action := range a.actions {
		w.cancel(timerID{sender, action.Name})
		if action.Send != nil {
			w.store(w.newMessage(sender, action, &about, cause, hops))
		}
	}
	if a.decision.Delete {
		w.timers = slices.DeleteFunc(w.timers, func(m *message) bool { return m.from == sender })
	}
	return a
}
