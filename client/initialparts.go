package client

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
)

// initialParts lists the parts of a JSON state that depend on how Entity.New creates them.
//
// A snapshot is decoded into a zero state that has only these parts. Decoding it on top of a whole initial state would
// bring back deleted map entries, and the initial values of fields that omitempty has dropped.
type initialParts struct {
	newState func() any
	// maps are created by New and dropped by omitempty while they are empty. Fold would panic on a nil one.
	maps []statePath
	// collections have an unmarshaler that does not restore everything that their constructor sets.
	collections []initialCollection
	// shared are the maps and slices that all initial states share. A replay could not undo a change to one.
	shared  []statePath
	targets sharedTargets
}

// initialCollection is a value with an unmarshaler in the initial state.
type initialCollection struct {
	path statePath
	data []byte // its initial JSON
	// configured reports whether it has a setting, such as a comparator or a capacity, that a zero value would lack.
	configured bool
}

// statePath leads from a state to one of its parts, through structs and pointers.
type statePath []*jsonField

// findInitialParts inspects the results of newState. It returns nil if they need no special treatment.
func findInitialParts(newState func() any) *initialParts {
	p := &initialParts{newState: newState}
	p.add(nil, p.fresh(), p.fresh(), false, map[any]bool{})
	if len(p.maps)+len(p.collections)+len(p.shared)+len(p.targets) == 0 {
		return nil
	}
	return p
}

// fresh returns a new initial state.
func (p *initialParts) fresh() reflect.Value { return pointerTo(reflect.ValueOf(p.newState())).Elem() }

// add adds the parts at and below a path, whose values in two initial states are a and b. A part is pinned if it is
// behind a shared pointer. That is neither decoded into nor replaced, because a program may compare it.
func (p *initialParts) add(path statePath, a, b reflect.Value, pinned bool, seen map[any]bool) {
	if !a.CanInterface() {
		return
	}
	if a.Kind() == reflect.Pointer {
		if a.IsNil() || b.IsNil() || seen[a.Interface()] {
			return
		}
		seen[a.Interface()] = true
		defer delete(seen, a.Interface())
		if !pinned && a.Equal(b) {
			pinned = true
			_ = withoutPanic(func() error { // a snapshot then reports the problem
				p.targets.add(a.Elem())
				return nil
			})
		}
		a, b = a.Elem(), b.Elem()
	}
	omitsEmpty := len(path) > 0 && slices.Contains(path[len(path)-1].options, "omitempty")
	if a.Kind() == reflect.Map && omitsEmpty && !a.IsNil() {
		p.maps = append(p.maps, path)
	}
	j := jsonTypeOf(a.Type())
	if (a.Kind() == reflect.Map || a.Kind() == reflect.Slice) && !pinned && !j.marshals && overlap(a, b, 0) {
		p.shared = append(p.shared, path)
	}
	if j.unmarshals && a.Kind() == reflect.Struct && !pinned && !overlap(a, b, 0) {
		_ = withoutPanic(func() error { return p.addCollection(path) }) // a snapshot then reports the problem
	}
	outerTargets, outerShared := p.targets, p.shared
	for i := range j.fields {
		if f := &j.fields[i]; f.role == fieldStored {
			p.add(append(slices.Clip(path), f), f.of(a), f.of(b), pinned, seen)
		}
	}
	if j.marshals { // it may lock or omit the data of its fields
		p.targets, p.shared = outerTargets, outerShared
	}
}

// addCollection adds the value at a path if decoding into it restores more than decoding into a zero value does.
func (p *initialParts) addCollection(path statePath) error {
	v := reflect.Indirect(path.in(p.fresh(), false))
	if !isCollection(v) || slices.ContainsFunc(path, (*jsonField).transient) {
		return nil
	}
	c := initialCollection{path: path, data: encoded(v)}
	plain := reflect.New(v.Type())
	failed := withoutPanic(func() error { return json.Unmarshal(c.data, plain.Interface()) }) != nil
	if !failed && (lossSearch{}).compare(v, plain.Elem()) == nil {
		return nil
	}
	c.configured = !failed && lossSearch{settingsOnly: true}.compare(v, plain.Elem()) != nil
	// An unmarshaler that adds to the initial content would bring back deleted elements.
	if !isBlank(c.data) {
		empty := []byte{c.data[0], c.data[len(c.data)-1]}
		err := json.Unmarshal(empty, v.Addr().Interface())
		if err != nil || !isBlank(encoded(v)) {
			return err
		}
	}
	p.collections = append(p.collections, c)
	return nil
}

// isBlank reports whether JSON has only empty and zero values.
func isBlank(data []byte) bool {
	var members map[string]json.RawMessage
	if json.Unmarshal(data, &members) != nil {
		return slices.Contains([]string{"[]", "0", `""`, "false"}, string(data))
	}
	for _, member := range members {
		if !isBlank(member) {
			return false
		}
	}
	return true
}

// read decodes a state.
func (p *initialParts) read(c *valueCodec, contentType string, data []byte) (any, error) {
	var state reflect.Value
	decode := func(all bool) error {
		state = reflect.New(c.typ).Elem()
		p.seed(state, data, all)
		return c.fill(contentType, data, indirect(state, true).Addr().Interface())
	}
	err := withoutPanic(func() error { return decode(false) })
	if err != nil {
		err = decode(true) // an unmarshaler may need a map that its constructor makes
	}
	if err != nil {
		return nil, err
	}
	for _, path := range p.maps {
		if m := path.in(state, false); m.Kind() == reflect.Map && m.CanSet() && m.IsNil() {
			m.Set(reflect.MakeMap(m.Type()))
		}
	}
	return state.Interface(), nil
}

// seed moves new collections into a zero state, into which data will be decoded. Unless all is set, it moves only
// those with their initial content and no setting. An initial index or setting may be outdated, and a program restores
// one only if it is zero.
func (p *initialParts) seed(state reflect.Value, data []byte, all bool) {
	if len(p.collections) == 0 {
		return
	}
	initial := p.fresh()
	for _, c := range p.collections {
		stored := c.path.inJSON(data)
		wanted := all || !c.configured && bytes.Equal(stored, c.data)
		if stored == nil || !wanted {
			continue
		}
		from, to := c.path.in(initial, false), c.path.in(state, true)
		if from.IsValid() && to.CanSet() {
			to.Set(from)
		}
	}
}

// unshared returns an initial state with its own maps and slices.
func (p *initialParts) unshared() any {
	state := p.fresh()
	for _, path := range p.shared {
		unshare(reflect.Indirect(path.in(state, false)), 0)
	}
	return state.Interface()
}

// unshare replaces the maps and slices within v by copies. It follows neither pointers nor unexported fields.
func unshare(v reflect.Value, depth int) {
	if !v.CanSet() || v.IsZero() || depth > maxValueDepth {
		return
	}
	copyOf := func(part reflect.Value) reflect.Value {
		part = pointerTo(part).Elem()
		unshare(part, depth+1)
		return part
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(copyOf(v.Elem()))
	case reflect.Map:
		m := reflect.MakeMapWithSize(v.Type(), v.Len())
		for key, value := range v.Seq2() {
			m.SetMapIndex(key, copyOf(value))
		}
		v.Set(m)
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Cap()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			unshare(v.Index(i), depth+1)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			unshare(v.Field(i), depth+1)
		}
	}
}

// overlap reports whether two values of one type refer to the same memory.
func overlap(a, b reflect.Value, depth int) bool {
	if a.IsZero() || b.IsZero() || depth > maxHiddenDepth {
		return false
	}
	switch a.Kind() {
	case reflect.Map:
		return a.Pointer() == b.Pointer()
	case reflect.Slice:
		return a.Cap() > 0 && a.Pointer() == b.Pointer()
	case reflect.Pointer:
		return a.Pointer() == b.Pointer() || overlap(a.Elem(), b.Elem(), depth+1)
	case reflect.Struct:
		for i := range a.NumField() {
			if overlap(a.Field(i), b.Field(i), depth+1) {
				return true
			}
		}
	}
	return false
}

// in returns the part of a state. Behind a nil pointer, it is invalid, unless allocate is set.
func (path statePath) in(v reflect.Value, allocate bool) reflect.Value {
	for _, f := range path {
		for _, i := range f.Index {
			v = indirect(v, allocate)
			if !v.IsValid() {
				return v
			}
			v = v.Field(i)
		}
	}
	return v
}

// inJSON returns the part of an encoded state, or nil if it is absent.
func (path statePath) inJSON(data []byte) []byte {
	for _, f := range path {
		var members map[string]json.RawMessage
		if json.Unmarshal(data, &members) != nil {
			return nil
		}
		data = members[f.key]
	}
	return data
}

// indirect is like reflect.Indirect, but can allocate the target of a nil pointer.
func indirect(v reflect.Value, allocate bool) reflect.Value {
	if allocate && v.Kind() == reflect.Pointer && v.IsNil() && v.CanSet() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return reflect.Indirect(v)
}
