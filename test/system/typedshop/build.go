package typedshop

import (
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/system/model"
)

const service = "shop"

// Values lists the values of the facts that package model does not know. Their order as text is misleading.
var Values = map[string][]string{
	"net":      {"9.5", "100", "20.25"},
	"tax":      {"1.5", "19"},
	"due":      {"2030-01-01T10:00:00+05:00", "2030-01-01T07:00:00-03:00"},
	"shipped":  {"2030-01-01T08:00:00Z"},
	"tier":     {"basic", "plus", "gold"},
	"quantity": {"5", "50", "500"},
	"floor":    {"12", "attic"},
	"desk":     {"7", "front"},
	"channel":  {"web", "phone"},
	"gift":     {"ribbon", "box"},
	"courier":  {"bike", "van"},
	"trial":    {"running", "over"},
	"coupon":   {"spring", "fall"},
}

// EventOf has the event that each command produces.
var EventOf = map[string]string{
	"Register": "Registered", "Pay": "Paid", "Place": "Placed", "Amend": "Amended", "Expedite": "Expedited",
}

// Build is one version of the shop.
type Build struct {
	Name      string
	Kinds     map[string]*Kind
	Resources []*Resource
}

// Kind is an entity kind. A command stores its facts in an event, and a state has the newest value of each fact.
type Kind struct {
	StateVersion uint32
	State        *Record
	Commands     map[string]*Record
	Events       map[string]*Event
}

// Event has the type of each version of an event, and the version that decide emits.
type Event struct {
	Versions []*Record
	Emitted  int
}

func (e *Event) emitted() *Record { return e.Versions[e.Emitted] }

func (e *Event) has(fact string) bool {
	return slices.ContainsFunc(e.Versions, func(r *Record) bool { return r.Field(fact) != nil })
}

var noteField = Field{Fact: "note", Form: Text}

// First returns the first build.
func First() *Build {
	customer := newKind()
	// The state loses this field when a trial is over, so its sink must clear the column.
	customer.State.add(Field{Fact: "trial", Form: Text, Enum: []string{"running"}, Optional: true})
	customer.addCommand("Register", noteField, Field{Fact: "phone", Form: Text}, Field{Fact: "trial", Form: Text})
	customer.addCommand("Pay")

	order := newKind()
	order.addCommand("Amend", noteField)
	order.addCommand("Place",
		noteField,
		Field{Fact: "by", Form: Text},
		Field{Fact: "net", Form: Decimal},
		Field{Fact: "tax", Form: Decimal},
		Field{Fact: "due", Form: Timestamp},
		Field{Fact: "shipped", Form: Timestamp},
		Field{Fact: "tier", Form: Text, Enum: []string{"basic", "plus"}},
		Field{Fact: "quantity", Form: Integer, Max: 99},
		Field{Fact: "floor", Form: Integer},
		Field{Fact: "desk", Form: TextOrInteger},
		Field{Fact: "gift", Form: Text, Optional: true},
		Field{Fact: "channel", Form: Text, Optional: true},
	)
	order.State.remove("channel")
	kinds := map[string]*Kind{model.Customers: customer, model.Orders: order}
	return &Build{Name: "1", Kinds: kinds, Resources: firstResources()}
}

func newKind() *Kind {
	return &Kind{StateVersion: 1, State: &Record{}, Commands: map[string]*Record{}, Events: map[string]*Event{}}
}

func (k *Kind) addCommand(name string, fields ...Field) {
	k.Commands[name] = &Record{}
	k.Events[EventOf[name]] = &Event{Versions: []*Record{{}}}
	for _, f := range fields {
		k.addField(name, f)
	}
}

// addField adds a field to a command, its event and the state.
func (k *Kind) addField(command string, f Field) {
	k.Commands[command].add(f)
	k.Events[EventOf[command]].emitted().add(f)
	f.Nullable = !f.Optional
	k.State.add(f)
}

// Fold applies the facts of an event that the kind declares. A value that the state's type lacks leaves its field empty.
func (k *Kind) Fold(state Facts, event string, facts Facts) {
	for fact, value := range facts {
		field := k.State.Field(fact)
		isUnread := k.Events[event] != nil && !k.Events[event].has(fact)
		switch {
		case field == nil, isUnread:
		case field.Accepts(value):
			state[fact] = value
		default:
			delete(state, fact)
		}
	}
}

// String returns all of the build's types and resources.
func (b *Build) String() string { return toJSON(b) }

// Readers returns the first build of a readers-first deployment. It declares the events of b, and writes those of the
// running build.
func (b *Build) Readers(running *Build) *Build {
	readers := clone(b)
	readers.Name += "-readers"
	for name, k := range readers.Kinds {
		k.Commands = clone(running.Kinds[name].Commands)
		for event, e := range running.Kinds[name].Events {
			k.Events[event].Emitted = e.Emitted
		}
	}
	return readers
}

func (b *Build) declareKinds() (all []*gestav1.EntityKind) {
	for _, name := range slices.Sorted(maps.Keys(b.Kinds)) {
		all = append(all, b.Kinds[name].declare(name))
	}
	return all
}

func (k *Kind) declare(name string) *gestav1.EntityKind {
	declared := &gestav1.EntityKind{
		Name: name, Strict: true, NewLife: true,
		State:     &gestav1.StateType{Name: name, Version: k.StateVersion, Schema: k.State.schema()},
		Snapshots: &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: 2}},
	}
	for _, command := range slices.Sorted(maps.Keys(k.Commands)) {
		r := k.Commands[command]
		declared.Commands = append(declared.Commands,
			&gestav1.CommandType{Name: command, Schema: r.schema(), Fields: &gestav1.CommandFields{Paths: r.paths()}})
	}
	for _, event := range slices.Sorted(maps.Keys(k.Events)) {
		e := &gestav1.EventType{Name: event, Schemas: map[uint32]string{}, Fields: map[uint32]*gestav1.CommandFields{}}
		for i, r := range k.Events[event].Versions {
			version := uint32(i)
			e.Versions = append(e.Versions, version)
			e.Schemas[version] = r.schema()
			e.Fields[version] = &gestav1.CommandFields{Paths: r.paths()}
		}
		declared.Events = append(declared.Events, e)
	}
	return declared
}
