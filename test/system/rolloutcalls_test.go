package system

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
	"github.com/gesta-db/gesta/test/system/typedshop"
)

// phones are the unique values, which the model calls addresses. They are valid as text and as integers.
var phones = []string{"101", "102", "103"}

// ordersPerRound is enough to use every value of each fact.
const ordersPerRound = 3

// makeCalls sends each command of a build, encoded with the build's types.
func (r *rollout) makeCalls(b *typedshop.Build) {
	r.register(b)
	for i := range ordersPerRound {
		person := people[i%len(people)]
		key := fmt.Sprint("o-", r.model.Step+1)
		r.call(func() { r.model.Place(person, key) },
			r.encode(b, model.Customers, person, "Pay", typedshop.Facts{}),
			r.encode(b, model.Orders, key, "Place", typedshop.Facts{"by": person}))
	}
	keys := slices.Sorted(maps.Keys(r.model.Orders()))
	for _, name := range slices.Repeat(r.updates, ordersPerRound) {
		if b.Kinds[model.Orders].Commands[name] != nil && len(keys) > 0 {
			r.update(b, keys[r.random.IntN(len(keys))], name)
		}
	}
}

// update sends a command to an existing order.
func (r *rollout) update(b *typedshop.Build, key, command string) {
	r.call(func() { r.model.Continue(model.Orders, key, typedshop.EventOf[command]) },
		r.encode(b, model.Orders, key, command, typedshop.Facts{}))
}

// register has each person try every phone number, so that the constraint must reject some.
func (r *rollout) register(b *typedshop.Build) {
	for _, person := range people {
		for _, i := range r.random.Perm(len(phones)) {
			r.call(func() { r.model.Register(person, phones[i]) },
				r.encode(b, model.Customers, person, "Register", typedshop.Facts{"phone": phones[i]}))
		}
	}
}

func (r *rollout) registerThroughEachBuild() {
	for _, p := range r.running {
		r.register(p.Build)
	}
}

// encode returns the command of the next step, and records its facts. Each field that has no fact yet takes its next value.
func (r *rollout) encode(b *typedshop.Build, kind, key, name string, facts typedshop.Facts) client.Command {
	step := r.model.Step + 1
	facts["note"] = noteText(step)
	declared := b.Kinds[kind].Commands[name]
	for _, f := range declared.Fields {
		if facts[f.Fact] != "" {
			continue
		}
		values := slices.DeleteFunc(slices.Clone(typedshop.Values[f.Fact]), func(v string) bool { return !f.Accepts(v) })
		choices := len(values)
		if f.Optional {
			choices++
		}
		r.turns[f.Fact]++
		if i := r.turns[f.Fact] % choices; i < len(values) {
			facts[f.Fact] = values[i]
		}
	}
	r.facts[step] = facts
	data, err := declared.Encode(facts)
	r.must(err)
	return client.Command{Kind: kind, Key: key, Name: name, Payload: client.Payload{Data: data}, Strict: true}
}

// call sends a command or a transaction as one step, and compares the outcome with the model's.
func (r *rollout) call(expect func(), commands ...client.Command) {
	r.t.Helper()
	ctx, cancel := r.commands.withTimeout(r.t.Context())
	defer cancel()
	var err error
	if len(commands) == 1 {
		_, err = r.shop.Execute(ctx, commands[0])
	} else {
		_, err = r.shop.Transact(ctx, client.Transaction{Commands: commands})
	}
	if client.RejectionOf(err) == nil && r.commands.excuses(err) {
		r.model.Advance(func() {})
		return
	}
	r.model.Advance(expect)
	r.checkOutcome(err)
}
