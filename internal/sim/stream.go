package sim

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/gesta-db/gesta/internal/event"
)

// Kind says what an Operation did to its stream.
type Kind byte

// The kinds.
const (
	Append   Kind = 'a' // it was written
	Conflict Kind = 'c'
	Read     Kind = 'r'
)

// Operation is what a user did to one stream, and what came of it.
type Operation struct {
	Client int
	Kind   Kind
	// Expect is the condition of an Append or a Conflict; Count is how many events an Append wrote, and First the revision of its first one.
	// Begins is the revision at which an Append was to begin the stream; 0: it said nothing of that.
	Expect               event.Expect
	Count, First, Begins uint64
	// Actual is the revision that a Conflict or a Read told.
	Actual uint64
	// Invoked and Returned order operations: one that had returned before another was invoked came before it.
	Invoked, Returned int64
}

// stream is a stream as its users think of it: a number that only appends move.
var stream = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, _ any) (bool, any) {
		at, o := state.(uint64), input.(Operation)
		switch o.Kind {
		case Append:
			met := o.Expect.Met(at)
			if o.Begins > 0 {
				at = o.Begins - 1
			}
			return met && o.First == at+1, at + o.Count
		case Conflict:
			return o.Actual == at && !o.Expect.Met(at), at
		}
		return o.Actual == at, at
	},
}

// explainWithin is how long an order is looked for that explains a stream.
const explainWithin = 20 * time.Second

// Linearizable tells whether one order explains every answer that users got about a stream.
func Linearizable(ops []Operation) error {
	all := make([]porcupine.Operation, len(ops))
	for i, o := range ops {
		all[i] = porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Invoked, Return: o.Returned}
	}
	if r := porcupine.CheckOperationsTimeout(stream, all, explainWithin); r != porcupine.Ok {
		return fmt.Errorf("not linearizable (%v)", r)
	}
	return nil
}
