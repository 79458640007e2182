package filter

import (
	"bytes"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
)

// Scope is one event as expressions see it. What several of them look at is decoded once. It is for one goroutine at a time.
type Scope struct {
	vars
	state   tree
	item    tree
	opaque  bool // there is a state that is no JSON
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

// tree is a JSON document beside the event, which is parsed when something must be computed of it.
type tree struct {
	doc    []byte
	parsed any
}

func (t *tree) value() any {
	if t.parsed == nil {
		t.parsed = parse(&eventwire.Event{Data: t.doc})
	}
	return t.parsed
}

// Set makes it that of another event. Until the next Set or Forget neither the event nor the state may change; state is a JSON document,
// or nil where there is none.
func (s *Scope) Set(v *eventwire.View, state []byte) {
	*s = Scope{vars: vars{view: v}, state: tree{doc: document("", state)}}
	s.opaque = state != nil && s.state.doc == nil
}

// SetItem makes it that of another item of the same event: a JSON document, which may not change until the next one.
func (s *Scope) SetItem(doc []byte) { s.item, s.items = tree{doc: doc}, s.items+1 }

// SetData gives the same event other data: a JSON document, which may not change until the next Set, SetData or Forget.
func (s *Scope) SetData(doc []byte) {
	s.rawRead, s.parsed, s.oversized, s.data, s.instead = false, false, false, nil, doc
	s.Usage = Usage{}
}

// errOpaque keeps a state that cannot be read from being taken for none, which would be a deletion.
var errOpaque = errs.New(errs.Invalid, "expressions cannot read the entity state because it is not JSON; "+
	"make the handler write JSON, or provide the Protobuf schema in its hello")

// Forget lets go of the event.
func (s *Scope) Forget() { *s = Scope{} }

// payload is the event's data as a document that can be walked; nil when it is not JSON.
func (s *Scope) payload() []byte {
	if !s.rawRead {
		s.rawRead = true
		e := s.decode()
		if s.raw = s.translated(e); s.raw == nil {
			s.raw = document(e.ContentType, e.Data)
		}
	}
	return s.raw
}

// ResolveName gives a variable.
func (s *Scope) ResolveName(name string) (any, bool) {
	switch {
	case name == "item", name == "claims":
		return s.item.value(), true
	case name != "state":
		return s.vars.ResolveName(name)
	case s.opaque:
		return types.WrapErr(errOpaque), true
	}
	return s.state.value(), true
}

var _ interpreter.Activation = (*Scope)(nil)

// Mentions reports whether a text stands anywhere in the event's data.
func (s *Scope) Mentions(text string) bool { return bytes.Contains(s.payload(), []byte(text)) }

// Payload is the event's data, whatever it is: JSON, text, or bytes.
func (s *Scope) Payload() Result {
	if doc := s.payload(); doc != nil {
		return fromJSON(doc)
	}
	data := s.decode().Data
	switch {
	case len(data) == 0:
		return Result{Kind: Null}
	case utf8.Valid(data):
		return Result{Text, string(data)}
	}
	return Result{Bytes, string(data)}
}
