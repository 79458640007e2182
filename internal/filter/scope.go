package filter

import (
	"bytes"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Scope holds the variables of one event. Data is decoded once and shared by all expressions evaluated in the scope. It
// is not safe for concurrent use.
type Scope struct {
	vars
	state   tree
	item    tree
	row     rowMap
	opaque  bool // the entity has a state that is not JSON
	quotes  bool // results have 64-bit integers as strings; see evalQuoted
	raw     []byte
	rawRead bool
	items   uint64 // the number of SetItem calls for this event
	Usage
}

// Usage is the work and the output of the expressions evaluated so far, which count towards the limits per event.
type Usage struct {
	steps    uint64
	produced int
}

// checkSteps fails if the expressions have used up the steps for the event and its items so far.
func (s *Scope) checkSteps() error {
	if limit := maxScopeSteps + s.items*itemSteps; s.steps > limit {
		return errs.New(errs.TooLarge, "the expressions together take more than %d steps for the event at "+
			"offset %d, which is a fixed limit; simplify them", limit, s.view.Offset).With("limit", "where_steps")
	}
	return nil
}

// produce accounts for n bytes of output, and fails if the total for the event exceeds maxScopeBytes.
func (s *Scope) produce(n int) error {
	if s.produced += n; s.produced > maxScopeBytes {
		return errOutputTooLarge
	}
	return nil
}

var errOutputTooLarge = errs.New(errs.TooLarge, "the expressions produce more than %d MiB for one event, "+
	"which is a fixed limit; copy less of the event", maxScopeBytes>>20).With("limit", "expression_bytes")

// tree is a JSON document other than the payload. It is parsed only if CEL needs it.
type tree struct {
	doc    []byte
	parsed any
	proto  *protoDocument // nil unless the state has 64-bit integers of Protobuf
}

func (t *tree) value() any {
	if t.parsed == nil {
		t.parsed = parse(&eventwire.Event{Data: t.doc})
	}
	return t.parsed
}

// Set resets the scope for another event. state is a JSON document, or nil if there is none. Neither may be modified
// until the next call to Set or Reset.
func (s *Scope) Set(v *eventwire.View, state []byte) {
	*s = Scope{vars: vars{view: v}, state: tree{doc: document("", state)}}
	s.opaque = state != nil && s.state.doc == nil
	s.state.proto = protoDocumentOf(state, s.state.doc)
}

// SetItem sets the variable item to a JSON document, which must not be modified until the next call.
func (s *Scope) SetItem(doc []byte) { s.item, s.items = tree{doc: doc}, s.items+1 }

// SetData replaces the event's payload with a JSON document, which must not be modified until the next call to Set,
// SetData or Reset.
func (s *Scope) SetData(doc []byte) {
	s.rawRead, s.parsed, s.unconvertible, s.data, s.override = false, false, nil, nil, doc
	s.Usage = Usage{}
}

// errOpaque prevents an unreadable state from being mistaken for a missing one, which would mean a deletion.
var errOpaque = errs.New(errs.Invalid, "expressions cannot read the entity state because it is not JSON; "+
	"for Protobuf, register its descriptors with `gesta schemas register`, or send them in the handler's hello message")

// Reset drops all references to the event.
func (s *Scope) Reset() { *s = Scope{} }

// payload returns the event's data as a JSON document, or nil if it is not JSON.
func (s *Scope) payload() []byte {
	if !s.rawRead {
		s.rawRead = true
		e := s.decode()
		if s.raw = s.convertedPayload(e); s.raw == nil {
			s.raw = document(e.ContentType, e.Data)
		}
	}
	return s.raw
}

// ResolveName returns the value of a variable.
func (s *Scope) ResolveName(name string) (any, bool) {
	switch {
	case name == "item", name == "claims":
		return s.item.value(), true
	case name == "row":
		return &s.row, true
	case name == "index":
		return types.Int(s.items - 1), true
	case name != "state":
		return s.vars.ResolveName(name)
	case s.opaque:
		return types.WrapErr(errOpaque), true
	}
	return s.state.value(), true
}

var _ interpreter.Activation = (*Scope)(nil)

// DataContains reports whether the event's JSON data contains text anywhere.
func (s *Scope) DataContains(text string) bool { return bytes.Contains(s.payload(), []byte(text)) }

// Payload returns the event's data as JSON, text or bytes, whichever applies.
func (s *Scope) Payload() Result {
	if doc := s.payload(); doc != nil {
		return fromJSON(doc)
	}
	data := s.decode().Data
	switch {
	case len(data) == 0:
		return Result{Kind: Null}
	case utf8.Valid(data):
		return Result{Kind: Text, Text: string(data)}
	}
	return Result{Kind: Bytes, Text: string(data)}
}
