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
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Expression is a compiled event filter. It is not safe for concurrent use.
type Expression struct {
	text    string
	program cel.Program
	loops   bool
	vars    vars
}

// String returns the source text, so that another node can compile the same expression.
func (x *Expression) String() string { return x.text }

// Match reports whether the expression is true for an event. It does not retain its arguments. The error is too_large
// if the evaluation exceeded a limit, invalid if it read a payload that cannot be converted to JSON, and corrupt if the
// event cannot be decoded.
func (x *Expression) Match(_ []byte, v *eventwire.View) (bool, error) {
	ok, err := x.eval(v, x.loops)
	if failed(err) {
		return false, nil
	}
	return ok, err
}

// MatchStrict is like Match, but it also returns an error if the expression fails, for example on a missing field. It
// has no time limit, because its callers act on the result permanently.
func (x *Expression) MatchStrict(_ []byte, v *eventwire.View) (bool, error) { return x.eval(v, false) }

func (x *Expression) eval(v *eventwire.View, timed bool) (bool, error) {
	x.vars = vars{view: v}
	defer x.vars.reset()
	result, _, err := evaluate(x.program, &x.vars, timed)
	switch {
	case x.vars.err != nil:
		return false, errs.New(errs.Corrupt, "the event at offset %d cannot be decoded: %w", v.Offset, x.vars.err)
	case err == nil:
		if _, is := result.(types.Bool); !is {
			return false, errNotBool
		}
		return result == types.True, nil
	case exceededLimit(err) && x.vars.unconvertible != nil:
		return false, x.vars.unconvertible
	case exceededLimit(err):
		return false, errs.New(errs.TooLarge, "the expression exceeded %d steps, a fixed limit, for the event at offset %d; simplify it, or filter by type, tag or key prefix", maxSteps, v.Offset).
			With("field", "where").With("limit", "where_steps")
	case failed(err):
		return false, err
	}
	return false, errs.New(errs.Internal, "the expression could not be evaluated for the event at offset %d: %w", v.Offset, err)
}

// evaluate runs a program, within maxTime if timed is set. If the evaluation panics, the error wraps an *errs.Panic.
func evaluate(program cel.Program, vars any, timed bool) (result ref.Val, details *cel.EvalDetails, err error) {
	if timed {
		ctx, cancel := context.WithTimeout(context.Background(), maxTime)
		defer cancel()
		result, details, err = program.ContextEval(ctx, vars)
	} else {
		result, details, err = program.Eval(vars)
	}
	if err != nil && !failed(err) && !exceededLimit(err) {
		err = errs.New(errs.Internal, "%w", &errs.Panic{Value: err}) // the library has recovered it
	}
	return result, details, err
}

// exceededLimit reports whether an evaluation was stopped by a limit.
func exceededLimit(err error) bool {
	var cancelled interpreter.EvalCancelledError
	return errors.As(err, &cancelled) || errors.Is(err, interpreter.InterruptError{})
}

// errNotBool is the failure of an expression whose dynamically typed result is not a boolean.
var errNotBool = types.WrapErr(errors.New("the value is not a boolean")).(*types.Err)

// failed reports whether err is an ordinary CEL evaluation error, which means that the expression has no value for the
// event.
func failed(err error) bool {
	var of *types.Err
	return errors.As(err, &of)
}

// vars resolves the variables of one event lazily.
type vars struct {
	view     *eventwire.View
	event    eventwire.Event
	decoded  bool
	data     any
	parsed   bool
	override []byte // JSON that replaces the event's payload, if not nil
	err      error
	// unconvertible is set once the conversion of the payload to JSON has failed.
	unconvertible error
}

// reset drops all references to the event, whose memory belongs to the reader.
func (a *vars) reset() { *a = vars{err: nil} }

// Parent returns nil, because there is no enclosing activation.
func (a *vars) Parent() interpreter.Activation { return nil }

// ResolveName returns the value of a variable.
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
	case "caller":
		return types.NewStringStringMap(types.DefaultTypeAdapter, a.caller()), true
	}
	return a.resolveDecoded(name)
}

// caller returns the fields of the event's caller, which are empty if it is unknown. They alias the encoded event.
func (a *vars) caller() map[string]string {
	c := a.view.Caller()
	return map[string]string{"subject": c.Subject, "via": c.Via}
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

// decode decodes the event on first use. Its strings alias the encoded event and must not be retained after Match
// returns.
func (a *vars) decode() *eventwire.Event {
	if !a.decoded {
		a.decoded = true
		a.err = eventwire.AliasEvent(a.view.Event, &a.event)
	}
	return &a.event
}

func (a *vars) payload(e *eventwire.Event) any {
	if !a.parsed {
		if doc := a.convertedPayload(e); a.unconvertible != nil {
			abort("the payload cannot be converted")
		} else if doc != nil {
			a.data = parse(&eventwire.Event{Data: doc})
		} else {
			a.data = parse(e)
		}
		a.parsed = true // not before: an aborted evaluation must not leave the next one with a null payload
	}
	return a.data
}

// convertedPayload returns a non-JSON payload converted to JSON. It returns nil if the payload is already JSON or
// cannot be converted.
func (a *vars) convertedPayload(e *eventwire.Event) []byte {
	if a.override != nil {
		return a.override
	}
	if a.unconvertible != nil || a.view.JSON == nil || jsondata.IsType(e.ContentType) {
		return nil
	}
	doc := a.view.JSON(a.view)
	if doc != nil && len(doc) == 0 {
		a.unconvertible = conversionError(a.view, doc)
		return nil
	}
	return doc
}
