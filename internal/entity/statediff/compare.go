// Package statediff compares the states of entities. Every check of a state uses Compare, and differs from the others
// only in its Strictness and in the verdicts that it accepts:
//
//	Check                     Strictness  Accepts
//	check_replay              Exact       Equal
//	a read of a past state    Exact       Equal
//	a view's full fold        Exact       Equal
//	gesta entities verify     Exact       Equal
//	gesta entities rehearse   Numeric     Equal, and the paths in --allow-change
//	the sample of gesta dev   Exact       Equal, by hashes of Canonical
//	the audit of snapshots    Lenient     Equal, Reordered, Undecodable
//
// Identical bytes are equal without being decoded. Otherwise, a verdict takes O(n log n) time for n bytes.
package statediff

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/event"
)

// Verdict classifies two states.
type Verdict string

// The verdicts. White space, escapes and the order of an object's members never count.
const (
	Equal       Verdict = "equal"
	Reordered   Verdict = "reordered" // only the order within arrays differs
	Different   Verdict = "different"
	Undecodable Verdict = "undecodable" // the bytes differ, and at least one state has no JSON form
)

// Converter returns the JSON form of a state in another format, such as Protobuf, or else the state itself.
type Converter func(event.Payload) event.Payload

// Result is the outcome of a comparison.
type Result struct {
	Verdict Verdict

	strictness    Strictness
	before, after any
}

// Compare compares two states by value. convert may be nil.
func Compare(before, after event.Payload, s Strictness, convert Converter) Result {
	if bytes.Equal(before.Data, after.Data) {
		return Result{Verdict: Equal}
	}
	x, okX := s.decode(before, convert)
	y, okY := s.decode(after, convert)
	r := Result{strictness: s, before: x, after: y}
	switch {
	case !okX || !okY:
		r.Verdict = Undecodable
	case s.equal(x, y):
		r.Verdict = Equal
	case s.equalInAnyOrder(x, y):
		r.Verdict = Reordered
	default:
		r.Verdict = Different
	}
	return r
}

// Canonical returns the same bytes for all states that are Equal with Exact strictness.
func Canonical(state event.Payload) []byte {
	value, ok := Exact.decode(state, nil)
	if !ok {
		return state.Data
	}
	sorted, _ := json.Marshal(value) // it has just been decoded
	return sorted
}

// decode returns the JSON value of a state. If it has none, decode returns its bytes and false.
func (s Strictness) decode(state event.Payload, convert Converter) (value any, ok bool) {
	if convert != nil && !isJSON(state.ContentType) {
		state = convert(state)
	}
	d := json.NewDecoder(bytes.NewReader(s.jsonText(state)))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return state.Data, false
	}
	return value, true
}

// jsonText returns the JSON document of a state, or nil if it has none. The server does not validate states, so
// applications may depend on two tolerances: Exact accepts nonstandard names such as application/x-json, and all but
// Numeric accept strings that are not UTF-8, whose invalid bytes are then decoded as U+FFFD.
func (s Strictness) jsonText(state event.Payload) []byte {
	isAlias := s == Exact && strings.Contains(state.ContentType, "json")
	if !isJSON(state.ContentType) && !isAlias {
		return nil
	}
	text := jsondata.Value(state.Data)
	if text == nil && s != Numeric && json.Valid(state.Data) {
		return state.Data
	}
	return text
}

func isJSON(contentType string) bool { return contentType == "" || jsondata.IsType(contentType) }
