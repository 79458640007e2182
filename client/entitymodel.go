package client

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// model is the validated form of an Entity definition, with a codec for its state and for each command and event type.
type model[S, C, E any] struct {
	*Entity[S, C, E]
	commands     map[string]*valueCodec
	fields       map[string]*commandFields // by command; nil if they cannot be listed
	unlisted     []string                  // the JSON commands whose fields cannot be listed
	names        map[reflect.Type]string   // command names by Go type
	events       map[string]map[uint32]*valueCodec
	emitted      map[reflect.Type]emitted
	state        valueCodec
	initialState func() S
	// mutableState reports whether Decide can modify the state through its argument.
	mutableState bool
	// omittedEventField names a field of an event that JSON omits and that is not transient, if there is one.
	omittedEventField string
	losses            lossRecord
	modified          atomic.Bool // a state has differed from the fold of its events
	sharedTargets     sharedTargets
	initialWatch      *initialWatch // set for JSON states that New creates
}

// emitted holds the event type, schema version and codec with which a Go type is written.
type emitted struct {
	name    string
	version uint32
	codec   *valueCodec
}

// lazyModel holds an entity's model, which is built on first use.
type lazyModel[S, C, E any] struct {
	once  sync.Once
	model *model[S, C, E]
	err   error
}

// modelOf returns the entity's model, or an error if the definition is invalid.
func (d *Entity[S, C, E]) modelOf() (*model[S, C, E], error) {
	d.lazy.once.Do(func() { d.lazy.model, d.lazy.err = newModel(d) })
	return d.lazy.model, d.lazy.err
}

// newModel validates an entity definition and resolves its codecs.
func newModel[S, C, E any](d *Entity[S, C, E]) (*model[S, C, E], error) {
	m := &model[S, C, E]{Entity: d, commands: map[string]*valueCodec{}, names: map[reflect.Type]string{}, events: map[string]map[uint32]*valueCodec{}, emitted: map[reflect.Type]emitted{}, initialState: d.New}
	if d.Decide == nil || d.Fold == nil {
		return nil, m.invalid("Decide and Fold are required")
	}
	if m.initialState == nil {
		m.initialState = newState[S]
	}
	m.mutableState = sharesMemory(reflect.TypeFor[S]())
	var err error
	if m.state, err = definedCodec(reflect.TypeOf(m.initialState())); err != nil {
		return nil, m.invalid("unsupported state type: %w", err)
	}
	if d.New != nil && m.state.encoding == asJSON {
		m.state.initial = findInitialParts(func() any { return d.New() })
		m.initialWatch = watchInitialState(d.Kind, &m.state, d.New())
	}
	if m.state.initial != nil {
		m.sharedTargets = m.state.initial.targets
	}
	if err := m.addCommands(); err != nil {
		return nil, err
	}
	return m, m.addEvents()
}

// definedCodec returns the codec for the type of a state, a command or an event.
func definedCodec(t reflect.Type) (valueCodec, error) {
	c, err := codecOf(t)
	if f := c.traits.renamed; f != nil {
		return c, fmt.Errorf("field %s in %v has the key %q since Go 1.27, but earlier versions stored it as %q; "+
			"remove the name from its json tag", f.Name, t, f.key, f.Name)
	}
	return c, err
}

// newState returns the zero S, or a pointer to a zero value if S is a pointer type.
func newState[S any]() (s S) {
	if t := reflect.TypeFor[S](); t.Kind() == reflect.Pointer {
		return reflect.New(t.Elem()).Interface().(S)
	}
	return s
}

// invalid returns an error for a mistake in the entity definition.
func (m *model[S, C, E]) invalid(format string, values ...any) error {
	err := fmt.Errorf(format, values...)
	return &Error{Code: CodeInvalid, Message: fmt.Sprintf("invalid entity %q: %v", m.Kind, err), Details: map[string]string{"field": "kind"}, cause: errors.Unwrap(err)}
}

func (m *model[S, C, E]) addCommands() error {
	m.fields = map[string]*commandFields{}
	for _, name := range slices.Sorted(maps.Keys(m.Commands)) {
		f, err := definedCodec(reflect.TypeOf(m.Commands[name]))
		if err != nil {
			return m.invalid("command %s: %w", name, err)
		}
		m.commands[name] = &f
		m.fields[name] = commandFieldsOf(&f)
		if m.fields[name] == nil && f.content == typeJSON {
			m.unlisted = append(m.unlisted, name)
		}
		if _, duplicate := m.names[f.typ]; duplicate {
			m.names[f.typ] = "" // the type is ambiguous
		} else {
			m.names[f.typ] = name
		}
	}
	return nil
}

func (m *model[S, C, E]) addEvents() error {
	for _, name := range slices.Sorted(maps.Keys(m.Events)) {
		if strings.HasPrefix(name, "gesta.") {
			return m.invalid("event %s: the prefix gesta. is reserved", name)
		}
		m.events[name] = map[uint32]*valueCodec{}
		for _, version := range slices.Sorted(maps.Keys(m.Events[name])) {
			f, err := definedCodec(reflect.TypeOf(m.Events[name][version]))
			if err != nil {
				return m.invalid("event %s: %w", name, err)
			}
			m.events[name][version] = &f
			m.omittedEventField = cmp.Or(m.omittedEventField, f.traits.omitted)
			if other, taken := m.emitted[f.typ]; taken && other.name != name {
				return m.invalid("type %v is registered for both events %s and %s; use a separate type for each", f.typ, other.name, name)
			}
			m.emitted[f.typ] = emitted{name, version, &f}
		}
	}
	return nil
}

// stateType returns the type name that is stored with snapshots.
func (m *model[S, C, E]) stateType() string {
	switch {
	case m.StateType != "":
		return m.StateType
	case m.state.message != nil:
		return m.state.name()
	}
	return m.Kind
}

// readEvent decodes a stored event.
func (m *model[S, C, E]) readEvent(r *Recorded) (e E, err error) {
	f := m.events[r.Type][r.SchemaVersion]
	if f == nil {
		return e, fmt.Errorf("event %s (schema version %d) at revision %d is not registered for entity kind %s; register that event type and version in the handler", r.Type, r.SchemaVersion, r.Revision, m.Kind)
	}
	v, err := f.read(r.ContentType, r.Data)
	if err != nil {
		return e, fmt.Errorf("cannot decode event %s at revision %d: %w", r.Type, r.Revision, err)
	}
	return v.(E), nil
}

// ignores reports whether an event is skipped instead of folded.
func (m *model[S, C, E]) ignores(typ string, version uint32) bool {
	versions, ok := m.Ignored[typ]
	return ok && m.events[typ][version] == nil && (len(versions) == 0 || slices.Contains(versions, version))
}

// writeEvent appends the encoding of e to data, and sets the type, version and data of into. It also returns the event
// as a replay will read it. No policy admits an event that a replay could not decode.
func (m *model[S, C, E]) writeEvent(e E, into *Event, data []byte, policy valuePolicy) ([]byte, E, error) {
	t := reflect.TypeOf(e)
	x, ok := m.emitted[t]
	if !ok {
		return data, e, fmt.Errorf("%v is not a registered event type of %s", t, m.Kind)
	}
	written, err := x.codec.append(data, e, "data", true)
	// An event that shares memory with the state or the command could change while it is folded.
	if err == nil && written.received == nil && (x.codec.shares || written.change != nil) {
		written.received, err = x.codec.read(x.codec.content, written.data)
		if err != nil {
			err = cmp.Or(written.change, undecodable(err).under("data"))
		}
	}
	if err == nil {
		err = policy.admit(x.codec, written.change)
	}
	if err != nil {
		return data, e, fmt.Errorf("cannot encode event %s: %w", x.name, err)
	}
	into.Type, into.SchemaVersion, into.ContentType, into.Data = x.name, x.version, x.codec.content, written.data
	if written.received != nil {
		e = written.received.(E)
	}
	return written.data, e, nil
}

// takesSnapshots reports whether states are stored. A state with an omitted field is not, because Decide and Fold would
// find the field empty after a load.
func (m *model[S, C, E]) takesSnapshots() bool {
	return m.SnapshotEvery >= 0 && m.state.traits.omitted == ""
}

// appendState appends the encoding of s to data. A kind that disables snapshots may have a state that it cannot decode.
func (m *model[S, C, E]) appendState(data []byte, s S) (encodedValue, error) {
	return m.state.append(data, s, "state", m.SnapshotEvery >= 0)
}

// readCommand decodes a command of a task.
func (m *model[S, C, E]) readCommand(c *handling.Command) (name string, v C, err error) {
	f := m.commands[c.Name]
	if f == nil {
		return "", v, Reject("unknown_command", "%s has no command %.80q", m.Kind, c.Name)
	}
	var p handling.Payload
	if c.Payload != nil {
		p = *c.Payload
	}
	read, err := f.read(p.ContentType, p.Data)
	if err != nil {
		field := invalidField(f.typ, p.Data, err)
		return "", v, Reject(string(CodeInvalid), "cannot decode data of command %s: %v", c.Name, err).With("field", field)
	}
	return c.Name, read.(C), nil
}

// ownInitialState returns an initial state whose stored maps and slices belong to no other entity.
func (m *model[S, C, E]) ownInitialState() S {
	if parts := m.state.initial; parts != nil && len(parts.shared) > 0 {
		return parts.unshared().(S)
	}
	return m.initialState()
}

// startingState returns the state of a snapshot, or the initial state if it is nil.
func (m *model[S, C, E]) startingState(snapshot *handling.State) (S, error) {
	if snapshot == nil {
		return m.ownInitialState(), nil
	}
	return m.readState(snapshot.Type, snapshot.Version, snapshot.ContentType, snapshot.Data)
}

// readState decodes a snapshot of the current state version, or of a version in OldStates.
func (m *model[S, C, E]) readState(typ string, version uint32, contentType string, data []byte) (s S, err error) {
	if typ != m.stateType() && typ != m.stateType()+incompleteState {
		return s, fmt.Errorf("cannot decode state of type %.80q as %q", typ, m.stateType())
	}
	if version == m.StateVersion {
		v, err := m.state.read(contentType, data)
		if err != nil {
			return s, fmt.Errorf("cannot decode state: %w", err)
		}
		return v.(S), nil
	}
	read := m.OldStates[version]
	if read == nil {
		return s, fmt.Errorf("cannot decode state version %d: the handler uses version %d and has no matching entry in OldStates", version, m.StateVersion)
	}
	return read(bytes.Clone(data)) // user code may retain the slice
}

// describe returns the description of the entity kind for the Hello message.
func (m *model[S, C, E]) describe() *gestav1.EntityKind {
	k := &gestav1.EntityKind{
		Name: m.Kind, NewLife: m.NewLife, CheckReplay: m.CheckReplay, Sends: m.Sends,
		Strict: m.Strict, AllowUnreadable: m.AllowUnreadable,
		Concurrency: m.Concurrency, Queue: m.Queue, EntityQueue: m.EntityQueue,
		State: &gestav1.StateType{Name: m.stateType(), Version: m.StateVersion, Reads: slices.Sorted(maps.Keys(m.OldStates))},
	}
	// Without snapshots, appendState does not check that the value of an interface can be read back.
	k.State.Incomplete = m.state.traits.omitted != "" || m.SnapshotEvery < 0 && m.state.traits.dynamic
	k.State.Schema = m.state.schema()
	if reflect.TypeFor[S]().Kind() == reflect.Interface { // Fold can return another type than New
		k.State.Schema = opaqueSchema
	}
	if m.Idle > 0 {
		k.Idle = durationpb.New(m.Idle)
	}
	if m.Timeout > 0 {
		k.Timeout = durationpb.New(m.Timeout)
	}
	switch {
	case !m.takesSnapshots():
		k.Snapshots = &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Never{Never: true}}
	case m.SnapshotEvery > 0:
		k.Snapshots = &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: uint32(m.SnapshotEvery)}}
	}
	for _, name := range slices.Sorted(maps.Keys(m.commands)) {
		c := &gestav1.CommandType{Name: name, Type: m.commands[name].name(), Schema: m.commands[name].schema()}
		if fields := m.fields[name]; fields != nil {
			c.Fields = fields.declared
		}
		if reply, ok := m.Replies[name].(proto.Message); ok {
			c.ReplyType = string(reply.ProtoReflect().Descriptor().FullName())
		}
		k.Commands = append(k.Commands, c)
	}
	for _, name := range slices.Sorted(maps.Keys(m.events)) {
		k.Events = append(k.Events, describeEvent(name, m.events[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Ignored)) {
		k.Ignored = append(k.Ignored, &gestav1.EventType{Name: name, Versions: m.Ignored[name]})
	}
	return k
}

// describeEvent returns the declaration of an event type, with the fields of the versions that can list them.
func describeEvent(name string, versions map[uint32]*valueCodec) *gestav1.EventType {
	e := &gestav1.EventType{Name: name, Versions: slices.Sorted(maps.Keys(versions))}
	e.Type = versions[slices.Max(e.Versions)].name()
	e.Fields = map[uint32]*gestav1.CommandFields{}
	e.Schemas = map[uint32]string{}
	for version, codec := range versions {
		if schema := codec.schema(); schema != "" {
			e.Schemas[version] = schema
		}
		fields := commandFieldsOf(codec)
		inheritsType := codec.name() == "" && e.Type != "" // the server would read the fields of that Protobuf message
		if fields == nil || inheritsType {
			continue
		}
		if codec.name() != e.Type {
			fields.declared.Type = codec.name()
		}
		e.Fields[version] = fields.declared
	}
	return e
}
