package client

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/handling"
)

// A loss is a part of a state that has the same data after a snapshot, but can behave differently: an empty map that
// becomes nil, an int that becomes a float64, or a missing comparator. Many programs do not depend on it, so it causes
// a warning even with Strict, and the snapshot is stored. With Start, a changed type prevents the snapshot.

const (
	// lossSampleInterval selects the snapshots that are searched for losses, which is too slow for every command.
	lossSampleInterval = 257
	// A snapshot that follows manyEvents is always searched, unless it exceeds smallSnapshotBytes.
	manyEvents         = 50
	smallSnapshotBytes = 1 << 10
	// maxLosslessEvents is how many events a shadow records instead of starting from a snapshot that may have losses.
	maxLosslessEvents = 1000
	// maxHiddenDepth limits the search within unexported fields, which may be circular.
	maxHiddenDepth = 4
)

// lossRecord records the searches of a kind's snapshots.
type lossRecord struct {
	snapshots atomic.Uint64
	found     atomic.Bool
}

// isSampled reports whether the nth occasion for a slow check is used.
func isSampled(n uint64) bool { return n < lossSampleInterval || n%lossSampleInterval == 0 }

// adoptSnapshot warns of the losses in a new snapshot of a copy, and starts the copy's shadow from it.
func (m *model[S, C, E]) adoptSnapshot(w *scratch, h *entityCopy[S], s *handling.State) {
	m.initialWatch.check(w.logger)
	sampled := isSampled(m.losses.snapshots.Add(1))
	cheap := h.shadow.length() >= manyEvents && len(s.Data) <= smallSnapshotBytes && !m.losses.found.Load()
	if m.state.encoding == asJSON && (sampled || cheap) {
		m.warnOfLosses(w, h.state, s.Data)
	}
	// A rejection brings back the shadow's snapshot with its losses, so a lossy one is used only to limit the folding.
	if m.losses.found.Load() && h.shadow.length() < maxLosslessEvents {
		return
	}
	if w.started && h.shadow != nil {
		h.shadow.advance(s)
	} else {
		h.shadow.reset(s)
	}
}

func (m *model[S, C, E]) warnOfLosses(w *scratch, state S, data []byte) {
	var loss *valueError
	_ = withoutPanic(func() error { // encoding the state has already reported a failure to decode it
		loaded, err := m.state.read(typeJSON, data)
		search := lossSearch{copies: map[reference]uintptr{}}
		loss = search.compare(reflect.ValueOf(state), reflect.ValueOf(loaded)).under("state")
		return err
	})
	for ; loss != nil; loss = loss.next {
		m.losses.found.Store(true)
		field := loss.pattern()
		first := m.state.warnings.add(field)
		if first {
			warningLogger(w.logger).Warn("a state can behave differently after it is loaded from a snapshot",
				"kind", m.Kind, "field", field, "reason", loss.problem)
		}
	}
}

// changedTypes returns the values in a state's interfaces that have another type in its decoded copy. A type assertion
// in Decide or Fold would have another result after a load.
func changedTypes(state, loaded any) *valueError {
	return lossSearch{typesOnly: true}.compare(reflect.ValueOf(state), reflect.ValueOf(loaded)).under("state")
}

// lossSearch compares a value with its decoded copy.
type lossSearch struct {
	// typesOnly limits the search to the types in interfaces.
	typesOnly bool
	// settingsOnly limits the search to unexported fields other than maps.
	settingsOnly bool
	depth        int
	// copies holds the address of each object's decoded copy. If it is nil, second references are not detected.
	copies map[reference]uintptr
}

// reference identifies a map or the target of a pointer. A struct and its first field have the same address.
type reference struct {
	typ     reflect.Type
	address uintptr
}

// isModifiable reports whether v refers to an object that Fold is likely to modify, unlike a number or a time.
func isModifiable(v reflect.Value) bool {
	if v.Kind() != reflect.Pointer {
		return v.Kind() == reflect.Map && !v.IsNil()
	}
	target := v.Elem()
	return target.Kind() == reflect.Struct && (!jsonTypeOf(target.Type()).unmarshals || isCollection(target))
}

func (s lossSearch) compare(live, loaded reflect.Value) (all *valueError) {
	s.depth++
	if !live.IsValid() || !loaded.IsValid() || s.depth > maxValueDepth {
		return nil
	}
	if problem := lostForm(live, loaded); problem != nil {
		if s.settingsOnly || s.typesOnly && live.Type() == loaded.Type() {
			return nil
		}
		return problem
	}
	if s.copies != nil && isModifiable(live) {
		object := reference{live.Type(), live.Pointer()}
		if earlier, ok := s.copies[object]; ok && earlier != loaded.Pointer() {
			return refuse("is an object that the state refers to twice, but is loaded as two; store its key or a copy")
		}
		s.copies[object] = loaded.Pointer()
	}
	switch live.Kind() {
	case reflect.Pointer, reflect.Interface:
		return s.compare(live.Elem(), loaded.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < min(live.Len(), loaded.Len()) && !isBytes(live); i++ {
			all = all.and(s.compare(live.Index(i), loaded.Index(i)).at(""))
		}
	case reflect.Map:
		for key, value := range live.Seq2() {
			all = all.and(s.compare(value, loaded.MapIndex(key)).at(""))
		}
	case reflect.Struct:
		return s.compareFields(live, loaded)
	}
	return all
}

// lostForm returns the loss of a value itself, apart from its elements and fields.
func lostForm(live, loaded reflect.Value) *valueError {
	switch {
	case live.Type() != loaded.Type():
		return refuse("holds a %v, which is loaded as a %v; use a concrete type", live.Type(), loaded.Type())
	case live.Type() == timeType:
		t, _ := reflect.TypeAssert[time.Time](live)
		other, _ := reflect.TypeAssert[time.Time](loaded)
		name := strings.TrimPrefix(t.Location().String(), "Etc/") // those zones have fixed offsets
		if strings.Contains(name, "/") && name != other.Location().String() {
			return refuse("is loaded with a fixed offset instead of its location; store the location's name separately")
		}
	case jsonTypeOf(live.Type()).unmarshals: // it defines its own empty value
	case live.Kind() == reflect.Map && !live.IsNil() && loaded.IsNil(): // a nil slice works like an empty one
		return refuse("is stored in the same way whether it is empty or nil; use omitzero instead of omitempty")
	}
	return nil
}

func (s lossSearch) compareFields(live, loaded reflect.Value) (all *valueError) {
	j := jsonTypeOf(live.Type())
	if j.unmarshals && !isCollection(live) {
		return nil // a number or a time defines its own internal form
	}
	for i := range j.fields {
		f := &j.fields[i]
		a, b := f.of(live), f.of(loaded)
		switch {
		case f.transient():
		case f.role == fieldStored && !j.marshals:
			all = all.and(s.compare(a, b).under(f.key))
		case !s.typesOnly && s.losesHidden(a, b, 0):
			const problem = `is not restored by UnmarshalJSON; restore it there, ` +
				`or tag it or an enclosing field gesta:"transient" if Decide and Fold work without it`
			all = all.and(refuse(problem).under(f.key))
		}
	}
	return all
}

// losesHidden compares a field that a type encodes by itself, if at all. Below it, only behavior counts, because equal
// trees and lists can differ in their internal structure.
func (s lossSearch) losesHidden(live, loaded reflect.Value, depth int) bool {
	if !live.IsValid() || depth > maxHiddenDepth {
		return false
	}
	if !loaded.IsValid() {
		loaded = reflect.Zero(live.Type())
	}
	switch live.Kind() {
	case reflect.Func:
		return !live.IsNil() && (loaded.IsNil() || funcSource(live) != funcSource(loaded))
	case reflect.Interface:
		hasBehavior := live.Type().NumMethod() > 0 && !live.IsNil()
		return hasBehavior && (loaded.IsNil() || live.Elem().Type() != loaded.Elem().Type())
	case reflect.Pointer:
		missing := depth == 0 && !live.IsNil() && loaded.IsNil()
		return missing || s.losesHidden(live.Elem(), loaded.Elem(), depth+1)
	case reflect.Struct:
		for i := range live.NumField() {
			if s.losesHidden(live.Field(i), loaded.Field(i), depth+1) {
				return true
			}
		}
	case reflect.Map, reflect.Bool:
		counts := !s.settingsOnly || live.Kind() == reflect.Bool
		return depth == 0 && counts && !live.IsZero() && loaded.IsZero()
	}
	return depth == 0 && (isNumber(live) || live.Kind() == reflect.String) && !live.Equal(loaded)
}

// funcSource returns the place at which a function is defined. Inlining gives one function literal several addresses.
func funcSource(f reflect.Value) string {
	file, line := runtime.FuncForPC(f.Pointer()).FileLine(f.Pointer())
	return fmt.Sprint(file, ":", line)
}

// isCollection reports whether the JSON of v is an array, an object or null.
func isCollection(v reflect.Value) bool {
	return v.CanInterface() && bytes.IndexAny(encoded(v), "[{n") == 0
}

// withoutPanic calls f, and returns its panic as an error.
func withoutPanic(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	return f()
}
