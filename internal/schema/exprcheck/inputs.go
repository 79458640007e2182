package exprcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// origin is what declares an input.
type origin int

const (
	fromResource origin = iota
	fromCandidate
	fromRunning
	fromRecord
)

// input is one type that a resource can receive.
type input struct {
	// name is the event type. It is empty for a state, and for the events that nothing lists.
	name string
	// version is known only if hasVersion is set.
	version    uint32
	hasVersion bool
	typ        *declared.Type // nil if it is undeclared
	origin     origin
	// source names the origin in a message.
	source string
	// isSuperseded is set if the resource may still mention the type's fields, but need not work with it.
	isSuperseded bool
	// isAssumed is set if the data may have another type.
	isAssumed bool
	// isMessage is set for a build's Protobuf event, which expressions read through a schema or a descriptor set.
	isMessage bool
	// unset has the required fields of typ that the migrations of an event do not provide, and dropped the paths that
	// they remove.
	unset, dropped []string
	lineage        lineage
}

func (in *input) isSameVersion(other *input) bool {
	return in.name == other.name && in.version == other.version
}

// describe names the input in a message that also names another one.
func (in *input) describe(other *input) string {
	text := fmt.Sprintf("%s version %d", cmp.Or(in.lineage.event, in.name, "state"), in.version)
	if in.isSameVersion(other) {
		text += " (" + in.source + ")"
	}
	return text
}

// topic has the inputs of one topic.
type topic struct {
	Sources
	name     string
	schemas  map[string]*eventSchema // by type and alias
	messages *schema.Set
	// events has the events as they are stored.
	events, states []*input
	// unlisted stands for the events of all other types. It is nil if there can be none.
	unlisted *input
	// uncheckedFrom has the kinds of a started candidate from which sources compute events of unknown types.
	uncheckedFrom []string
}

// addInputs lists the topic's inputs, starting with those of the candidate.
func (t *topic) addInputs(record *evolution.Record) {
	if t.Candidate != nil {
		t.addBuild(t.Candidate.Kind, fromCandidate, "this build")
	}
	for _, b := range t.Running {
		t.addBuild(b.Kind, fromRunning, b.Name)
	}
	if last := record.Kind(t.name); last != nil {
		t.addRecord(last, record.States())
	}
	if len(t.events) == 0 {
		t.unlisted = &input{typ: t.anyMessage(), isAssumed: true}
	}
	for _, spec := range t.Schemas {
		t.addSchema(t.schemas[spec.Type])
	}
	t.events = withoutUndeclared(t.events)
	t.states = withoutUndeclared(t.states)
}

func (t *topic) addBuild(k *declared.Kind, o origin, source string) {
	t.states = append(t.states, &input{version: k.StateVersion, hasVersion: true, typ: k.State, origin: o, source: source})
	t.addEvents(k, o, source)
	if k.Events != nil {
		for _, name := range k.Ignored {
			t.events = append(t.events, &input{name: name, typ: t.message(name)})
		}
	}
}

func (t *topic) addEvents(k *declared.Kind, o origin, source string) {
	for _, name := range slices.Sorted(maps.Keys(k.Events)) {
		for _, version := range slices.Sorted(maps.Keys(k.Events[name])) {
			in := &input{name: name, version: version, hasVersion: true, origin: o, source: source}
			in.typ = k.Events[name][version]
			if in.typ.IsMessage() {
				in.isMessage = true
				in.typ = cmp.Or(t.registered(name, version), nullType)
			} else if in.typ == nil {
				in.typ = t.registered(name, version)
			}
			t.events = append(t.events, in)
		}
	}
}

// registered returns the type of an event according to the schemas and the descriptor set, or nil.
func (t *topic) registered(name string, version uint32) *declared.Type {
	if s := t.schemas[name]; s != nil && s.types[version] != nil {
		return s.types[version]
	}
	return t.message(name)
}

// addRecord adds the recorded types. Events remain in the log, whereas only builds provide states. Without a build, the
// state that was recorded last stands in for one.
func (t *topic) addRecord(last *declared.Kind, states map[uint32]*declared.Type) {
	const source = "as recorded"
	t.addEvents(last, fromRecord, source)
	hasBuild := len(t.states) > 0
	for _, version := range slices.Backward(slices.Sorted(maps.Keys(states))) {
		t.states = append(t.states, &input{
			version: version, hasVersion: true, typ: states[version], origin: fromRecord, source: source,
			isSuperseded: hasBuild || version != last.StateVersion,
		})
	}
}

// addSchema adds the versions of a schema that no build declares.
func (t *topic) addSchema(s *eventSchema) {
	for _, version := range s.VersionNumbers() {
		_, target := s.migrationsFrom(version)
		isOfOtherBuild := t.onlyCandidate && t.unlisted == nil && t.find(s.Type, target) == nil
		if t.find(s.Type, version) == nil && !isOfOtherBuild {
			t.events = append(t.events, &input{
				name: s.Type, version: version, hasVersion: true, typ: s.types[version], source: "its schema",
			})
		}
	}
}

// find returns the first input of an event version, or nil.
func (t *topic) find(name string, version uint32) *input {
	for _, in := range t.events {
		if in.name == name && in.hasVersion && in.version == version {
			return in
		}
	}
	return nil
}

// withoutUndeclared removes the inputs without a type whose version has one elsewhere.
func withoutUndeclared(all []*input) []*input {
	return slices.DeleteFunc(slices.Clone(all), func(in *input) bool {
		declares := func(other *input) bool { return other.typ != nil && !other.isSuperseded && other.isSameVersion(in) }
		return in.typ == nil && slices.ContainsFunc(all, declares)
	})
}

// canonical returns the current name of an event type, which may be an alias.
func (t *topic) canonical(name string) string {
	if s := t.schemas[name]; s != nil {
		return s.Type
	}
	return name
}

// selects reports whether a list of event types includes one. An empty list includes all.
func (t *topic) selects(types []string, name string) bool {
	isSame := func(listed string) bool { return t.canonical(listed) == t.canonical(name) }
	return len(types) == 0 || slices.ContainsFunc(types, isSame)
}

// lists reports whether an event type has an input.
func (t *topic) lists(name string) bool {
	return slices.ContainsFunc(t.events, func(in *input) bool { return t.canonical(in.name) == t.canonical(name) })
}

// isSystemEvent reports whether the server writes the events of a type.
func isSystemEvent(name string) bool { return strings.HasPrefix(name, "gesta.") }

// storedEvents returns the topic's events for a resource that mentions some event types.
func (t *topic) storedEvents(mentioned []string) []*input {
	events := slices.Clone(t.events)
	for _, name := range mentioned {
		switch {
		case isSystemEvent(name):
			events = append(events, &input{name: name})
		case t.unlisted != nil && !t.lists(name):
			events = append(events, &input{name: name, typ: t.message(name)})
		}
	}
	if t.unlisted != nil {
		events = append(events, t.unlisted)
	}
	return events
}

// formsOf returns an event after its migrations, followed by its stored form if that differs. An expression may still
// name the stored fields, since it must work both before and after the migration is applied.
func (t *topic) formsOf(in *input) []*input {
	latest := t.migrated(in)
	if latest == in {
		return []*input{in}
	}
	stored := *in
	stored.isSuperseded = true
	return []*input{latest, &stored}
}

// migrated returns the input that results from an event's aliases and migrations, which may be the same.
func (t *topic) migrated(in *input) *input {
	s := t.schemas[in.name]
	if s == nil {
		return in
	}
	steps, target := s.migrationsFrom(in.version)
	if len(steps) == 0 || !in.hasVersion {
		if in.name == s.Type {
			return in
		}
		renamed := *in
		renamed.name = s.Type
		return &renamed
	}
	out := &input{
		name: s.Type, version: target, hasVersion: true, typ: s.types[target],
		source: fmt.Sprintf("migrated from version %d", in.version),
	}
	if declaration := t.find(s.Type, target); declaration != nil {
		out.typ = declaration.typ
	}
	for _, name := range out.typ.FieldNames() {
		_, presence := in.typ.Field(name)
		sets := func(m *resource.Migration) bool { return maySet(m, name) }
		if presence == declared.Absent && isRequired(out.typ, name) && !slices.ContainsFunc(steps, sets) {
			out.unset = append(out.unset, name)
		}
	}
	for _, m := range steps {
		out.dropped = slices.DeleteFunc(out.dropped, func(name string) bool { return maySet(m, name) })
		out.dropped = append(out.dropped, m.Drop...)
	}
	return out
}

// maySet reports whether a migration may provide a top-level field.
func maySet(m *resource.Migration, name string) bool {
	for location := range m.Set {
		rest, hasName := strings.CutPrefix(location, name)
		if strings.HasPrefix(location, "[") || hasName && (rest == "" || rest[0] == '.' || rest[0] == '[') {
			return true
		}
	}
	return m.Data != ""
}

// isRequired reports whether every value of a type has a field.
func isRequired(t *declared.Type, name string) bool {
	lacks := func(v *declared.Variant) bool {
		return !slices.ContainsFunc(v.Fields, func(f declared.Field) bool { return f.Name == name && f.Required })
	}
	return t != nil && !slices.ContainsFunc(t.Variants, lacks)
}

// statesOf returns the states for a resource that is pinned to a version, or to none if pin is nil.
func (t *topic) statesOf(pin *uint32) (states []*input) {
	for _, in := range t.states {
		switch {
		case pin != nil && in.hasVersion && in.version != *pin:
		case pin == nil || !in.isSuperseded || len(states) > 0:
			states = append(states, in)
		default: // only snapshots provide the version
			pinned := *in
			pinned.isSuperseded = false
			states = append(states, &pinned)
		}
	}
	if !slices.ContainsFunc(states, func(in *input) bool { return in.typ != nil }) {
		return []*input{{typ: t.anyMessage(), isAssumed: true}}
	}
	return states
}
