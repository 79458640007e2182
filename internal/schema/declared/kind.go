package declared

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/schema"
)

// maxSchemaBytes limits one JSON Schema of a build.
const maxSchemaBytes = 64 << 10

// Kind has the types that a build declares for an entity kind. Each command and event version that the build lists has
// an entry, which is nil if it has no type. A nil map means that the build accepts any command or event.
type Kind struct {
	Name         string
	StateVersion uint32
	State        *Type
	Commands     map[string]*Type
	Events       map[string]map[uint32]*Type
	// Ignored has the sorted types of the events that the build skips in some or all versions.
	Ignored []string
}

// Build is the declaration that some attached processes of a kind have in common.
type Build struct {
	Kind *Kind
	// Name identifies the build in a message, as in "build 7".
	Name string
	// Service is empty until the report of the processes' node has arrived.
	Service string
	// Started is set if the build uses the Builds service.
	Started bool
}

// FromKind returns the types in a declaration. A malformed or oversized schema counts as undeclared, since it must not
// keep a program from attaching.
func FromKind(m *gestav1.EntityKind, descriptors *schema.Set) *Kind {
	messages := converter{}
	read := func(text, messageName string) *Type {
		if message, described := descriptors.Message(messageName); described && text == "" {
			return typeOf(messages.message(message.Descriptor()))
		}
		t, _ := parseDeclared(text) // Validate reports the error
		return t
	}
	state := m.GetState()
	k := &Kind{Name: m.GetName(), StateVersion: state.GetVersion(), State: read(state.GetSchema(), state.GetName())}
	if len(m.GetCommands()) > 0 {
		k.Commands = map[string]*Type{}
	}
	for _, c := range m.GetCommands() {
		k.Commands[c.GetName()] = read(c.GetSchema(), cmp.Or(c.GetFields().GetType(), c.GetType()))
	}
	if len(m.GetEvents()) > 0 {
		k.Events = map[string]map[uint32]*Type{}
	}
	for _, e := range m.GetEvents() {
		versions := e.GetVersions()
		if len(versions) == 0 {
			versions = []uint32{0}
		}
		newest := slices.Max(versions)
		types := map[uint32]*Type{}
		for _, version := range versions {
			fields := e.GetFields()[version]
			message := fields.GetType()
			if fields != nil || version == newest { // an older version may have had another message
				message = cmp.Or(message, e.GetType())
			}
			types[version] = read(e.GetSchemas()[version], message)
		}
		k.Events[e.GetName()] = types
	}
	for _, e := range m.GetIgnored() {
		k.Ignored = append(k.Ignored, e.GetName())
	}
	slices.Sort(k.Ignored)
	return k
}

// parseDeclared parses the schema of a build. It returns nil if that is empty.
func parseDeclared(text string) (*Type, error) {
	switch {
	case text == "":
		return nil, nil
	case len(text) > maxSchemaBytes:
		return nil, fmt.Errorf("is %d bytes", len(text))
	}
	return Parse([]byte(text))
}

// Validate returns errs.Invalid for a schema in a declaration that is malformed or oversized.
func Validate(m *gestav1.EntityKind) error {
	schemas := map[string]string{"the state": m.GetState().GetSchema()}
	for _, c := range m.GetCommands() {
		schemas[fmt.Sprintf("command %.256q", c.GetName())] = c.GetSchema()
	}
	for _, e := range m.GetEvents() {
		for version, text := range e.GetSchemas() {
			schemas[fmt.Sprintf("event %.256q version %d", e.GetName(), version)] = text
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(schemas)) {
		if _, err := parseDeclared(schemas[subject]); err != nil {
			return errs.New(errs.Invalid, "the schema of %s of entity kind %.128s %v; send a JSON Schema of up to %d bytes",
				subject, m.GetName(), err, maxSchemaBytes).With("field", "schema")
		}
	}
	return nil
}

// IsTyped reports whether the build declares any type.
func (k *Kind) IsTyped() bool {
	if k == nil {
		return false
	}
	types := slices.AppendSeq([]*Type{k.State}, maps.Values(k.Commands))
	for _, versions := range k.Events {
		types = slices.AppendSeq(types, maps.Values(versions))
	}
	return slices.ContainsFunc(types, func(t *Type) bool { return t != nil })
}
