package sim

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/gesta-db/gesta/internal/event"
)

// Kind is the kind of an Operation.
type Kind byte

// The kinds of operation.
const (
	Append   Kind = 'a' // a successful append
	Conflict Kind = 'c'
	Read     Kind = 'r'
)

// Operation is one client operation on a stream, with its result.
type Operation struct {
	Client int
	Kind   Kind
	// Expect is the condition of an Append or a Conflict. Count is the number of events that an Append wrote, and First
	// is the revision of the first. FirstRevision is the requested first revision of the stream, or 0.
	Expect                      event.Expect
	Count, First, FirstRevision uint64
	// Actual is the revision that a Conflict or a Read returned.
	Actual uint64
	// Invoked and Returned are logical times. An operation that returned before another was invoked precedes it.
	Invoked, Returned int64
}

// streamModel is the sequential specification of a stream: a revision that only appends increase.
var streamModel = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, _ any) (bool, any) {
		at, o := state.(uint64), input.(Operation)
		switch o.Kind {
		case Append:
			met := o.Expect.Met(at)
			if o.FirstRevision > 0 {
				at = o.FirstRevision - 1
			}
			return met && o.First == at+1, at + o.Count
		case Conflict:
			return o.Actual == at && !o.Expect.Met(at), at
		}
		return o.Actual == at, at
	},
}

// checkTimeout limits the linearizability search for one stream.
const checkTimeout = 20 * time.Second

// Linearizable returns an error unless the operations on a stream are linearizable.
func Linearizable(ops []Operation) error {
	all := make([]porcupine.Operation, len(ops))
	for i, o := range ops {
		all[i] = porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Invoked, Return: o.Returned}
	}
	if r := porcupine.CheckOperationsTimeout(streamModel, all, checkTimeout); r != porcupine.Ok {
		return fmt.Errorf("not linearizable (%v)", r)
	}
	return nil
}
