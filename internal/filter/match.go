package filter

import (
	"context"
	"errors"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/errs"
)

// Expression is a compiled condition on events. It is for one goroutine at a time.
type Expression struct {
	text    string
	program cel.Program
	loops   bool
	vars    vars
}

// String is the expression as it was written, so that another node can compile it too.
func (x *Expression) String() string { return x.text }

// Match reports whether the expression is true of an event: its encoding as the log keeps it, and its parts. It keeps neither. The
// error is too_large when the expression was stopped, and corrupt for an encoding that is none.
func (x *Expression) Match(_ []byte, v *eventwire.View) (bool, error) {
	ok, err := x.answer(v, x.loops)
	if failed(err) {
		return false, nil
	}
	return ok, err
}

// Answer is Match for callers that report the events on which an expression fails, as on a missing field: that is an error, too. They go
// by the answer for good.
func (x *Expression) Answer(_ []byte, v *eventwire.View) (bool, error) { return x.answer(v, false) }

func (x *Expression) answer(v *eventwire.View, timed bool) (bool, error) {
	x.vars = vars{view: v}
	defer x.vars.forget()
	result, _, err := evaluate(x.program, &x.vars, timed)
	switch {
	case x.vars.err != nil:
		return false, errs.New(errs.Corrupt, "the event at offset %d cannot be decoded: %w", v.Offset, x.vars.err)
	case err == nil:
		if _, is := result.(types.Bool); !is {
			return false, errNoBool
		}
		return result == types.True, nil
	case stopped(err) && x.vars.oversized:
		return false, errOversized(v)
	case stopped(err):
		return false, errs.New(errs.TooLarge, "the expression exceeded %d steps, a fixed limit, for the event at offset %d; simplify it, or filter by type, tag or key prefix", mostSteps, v.Offset).
			With("field", "where").With("limit", "where_steps")
	case failed(err):
		return false, err
	}
	return false, errs.New(errs.Internal, "the expression could not be evaluated for the event at offset %d: %w", v.Offset, err)
}

// evaluate runs a program, within mostTime if timed is set. If the evaluation panics, the error wraps an *errs.Panic.
func evaluate(program cel.Program, vars any, timed bool) (result ref.Val, details *cel.EvalDetails, err error) {
	if timed {
		ctx, cancel := context.WithTimeout(context.Background(), mostTime)
		defer cancel()
		result, details, err = program.ContextEval(ctx, vars)
	} else {
		result, details, err = program.Eval(vars)
	}
	if err != nil && !failed(err) && !stopped(err) {
		err = errs.New(errs.Internal, "%w", &errs.Panic{Value: err}) // the library has recovered it
	}
	return result, details, err
}

// stopped tells whether an evaluation went beyond its limits.
func stopped(err error) bool {
	var cancelled interpreter.EvalCancelledError
	return errors.As(err, &cancelled) || errors.Is(err, interpreter.InterruptError{})
}

// errNoBool is the failure of an expression whose value comes from the payload and is neither true nor false.
var errNoBool = types.WrapErr(errors.New("the value is not a boolean")).(*types.Err)

// failed reports whether the expression itself has no value for the event.
func failed(err error) bool {
	var of *types.Err
	return errors.As(err, &of)
}

// vars gives the variables of one event, each when it is asked for.
type vars struct {
	view    *eventwire.View
	event   eventwire.Event
	decoded bool
	data    any
	parsed  bool
	instead []byte // other data than the event's, as JSON
	err     error
	// oversized is set once the payload has turned out to be too large to convert to JSON.
	oversized bool
}

// forget lets go of the event: its memory is its reader's.
func (a *vars) forget() { *a = vars{err: nil} }

// Parent is nil: there are no other variables.
func (a *vars) Parent() interpreter.Activation { return nil }

// ResolveName gives a variable.
func (a *vars) ResolveName(name string) (any, bool) {
	switch name {
	case "id":
		return types.String(a.view.ID), true
	case "type":
		return types.String(a.view.Type), true
	case "topic":
		return types.String(a.view.Topic), true
	case "key":
		return types.String(a.view.Key), true
	case "revision":
		return types.Int(a.view.Revision), true
	case "offset":
		return types.Int(a.view.Offset), true
	case "recorded":
		return types.Timestamp{Time: time.Unix(0, a.view.Recorded).UTC()}, true
	}
	return a.resolveDecoded(name)
}

func (a *vars) resolveDecoded(name string) (any, bool) {
	e := a.decode()
	switch name {
	case "source":
		return types.String(e.Source), true
	case "content_type":
		return types.String(e.ContentType), true
	case "schema_version":
		return types.Int(e.SchemaVersion), true
	case "time":
		if e.Time.IsZero() {
			return types.NullValue, true
		}
		return types.Timestamp{Time: e.Time}, true
	case "tags":
		return types.NewStringList(types.DefaultTypeAdapter, e.Tags), true
	case "metadata":
		return types.NewStringStringMap(types.DefaultTypeAdapter, e.Metadata), true
	case "data":
		return a.payload(e), true
	}
	return nil, false
}

// decode reads the event once. Its strings are parts of the encoding, which nobody keeps beyond Match.
func (a *vars) decode() *eventwire.Event {
	if !a.decoded {
		a.decoded = true
		a.err = eventwire.AliasEvent(a.view.Event, &a.event)
	}
	return &a.event
}

func (a *vars) payload(e *eventwire.Event) any {
	if !a.parsed {
		if doc := a.translated(e); a.oversized {
			abort("the payload is too large to convert")
		} else if doc != nil {
			a.data = parse(&eventwire.Event{Data: doc})
		} else {
			a.data = parse(e)
		}
		a.parsed = true // not before: an aborted evaluation must not leave the next one with a null payload
	}
	return a.data
}

// translated gives data of another form as JSON, where somebody knows it; nil: nobody does, or they are JSON.
func (a *vars) translated(e *eventwire.Event) []byte {
	if a.instead != nil {
		return a.instead
	}
	if a.oversized || a.view.JSON == nil || jsondata.IsType(e.ContentType) {
		return nil
	}
	doc := a.view.JSON(a.view)
	if a.oversized = doc != nil && len(doc) == 0; a.oversized {
		return nil
	}
	return doc
}

// errOversized returns the error of an expression that reads a payload which is too large to convert to JSON.
func errOversized(v *eventwire.View) error {
	return errs.New(errs.TooLarge, "the Protobuf payload of the event at offset %d is too large for expressions to "+
		"decode, which is a fixed limit; exclude the event by its type or key", v.Offset).With("limit", "decoded_bytes")
}
