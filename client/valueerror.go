package client

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// valueError reports a part of a value that would not arrive unchanged.
type valueError struct {
	reversed []pathName  // the path, from the innermost name
	problem  string      // the cause and the remedy; it does not quote the value
	cause    error       // may quote the value
	endless  bool        // the value is too deep to search for other parts
	next     *valueError // another part of the same value
}

// pathName is the name of a field, or the index or key of an element.
type pathName struct {
	text    string
	element bool
}

const (
	maxValueDepth = 10_000 // the limit of encoding/json
	maxPathNames  = 32
	maxChanges    = 32 // the parts that are reported for one value
)

func refuse(format string, values ...any) *valueError {
	return &valueError{problem: fmt.Sprintf(format, values...)}
}

func tooDeep() *valueError {
	e := refuse(`is circular or nested too deeply; tag references to a parent json:"-"`)
	e.endless = true
	return e
}

func nameCollision(t reflect.Type) *valueError {
	return refuse("is not stored, because several fields of %v have this name; give them distinct json tags", t)
}

// under prefixes the paths with the name of a field. e may be nil.
func (e *valueError) under(name string) *valueError { return e.prefix(pathName{text: name}) }

// at prefixes the paths with an index or a key. e may be nil.
func (e *valueError) at(key string) *valueError { return e.prefix(pathName{text: key, element: true}) }

func (e *valueError) prefix(name pathName) *valueError {
	for part := e; part != nil; part = part.next {
		part.reversed = append(part.reversed, name)
	}
	return e
}

// and returns e followed by the parts of other that are in other fields. Both may be nil.
func (e *valueError) and(other *valueError) *valueError {
	if e == nil || other.isEndless() {
		return other
	}
	for other != nil && e.count() < maxChanges {
		part := other
		other = other.next
		part.next = nil
		last := e
		for last.next != nil && !last.sameField(part) {
			last = last.next
		}
		if !last.sameField(part) {
			last.next = part
		}
	}
	return e
}

func (e *valueError) sameField(other *valueError) bool {
	return slices.EqualFunc(e.reversed, other.reversed, func(a, b pathName) bool { return a == b || (a.element && b.element) })
}

func (e *valueError) isEndless() bool { return e != nil && e.endless }

func (e *valueError) count() (n int) {
	for ; e != nil; e = e.next {
		n++
	}
	return n
}

// field returns the path of the part.
func (e *valueError) field() string { return e.path(true) }

// pattern returns the path for a log. It has * for indexes and for keys, which may be personal data.
func (e *valueError) pattern() string { return e.path(false) }

// forLog returns an error that has the pattern instead of the path, and no cause.
func (e *valueError) forLog() error { return fmt.Errorf("%s: %s", e.pattern(), e.problem) }

func (e *valueError) path(elements bool) string {
	var names []string
	for _, name := range slices.Backward(e.reversed[max(0, len(e.reversed)-maxPathNames):]) {
		if name.element && !elements {
			name.text = "*"
		}
		names = append(names, name.text)
	}
	return strings.ToValidUTF8(strings.Join(names, "."), "?")
}

func (e *valueError) Error() string {
	if e.cause != nil {
		return fmt.Sprintf("%s: %s (%v)", e.field(), e.problem, e.cause)
	}
	return e.field() + ": " + e.problem
}

func (e *valueError) Unwrap() error { return e.cause }
