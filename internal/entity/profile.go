package entity

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/entity/fields"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// profile is the part of a build's declaration for a kind that determines which work fits it. It is immutable. Its JSON
// form is part of the peer protocol.
type profile struct {
	ID      uint64 `json:"id"` // the hash of the other fields
	Kind    string `json:"kind"`
	Version uint32 `json:"state_version"`
	Strict  bool   `json:"strict,omitempty"`
	// Commands has the fields of each command, or nil if they are not declared. A nil map accepts any command.
	Commands map[string]*fields.Set `json:"commands,omitempty"`
	// Events and Ignored are as in KindConfig.
	Events  map[string]EventType `json:"events,omitempty"`
	Ignored map[string][]uint32  `json:"ignored,omitempty"`

	Started bool `json:"started,omitempty"`
	// Types is nil if the build declares none. CommandTypes is the hash of those of its commands, and StoredTypes that
	// of its state and events.
	Types        *declared.Kind `json:"types,omitempty"`
	CommandTypes uint64         `json:"command_types,omitempty"`
	StoredTypes  uint64         `json:"stored_types,omitempty"`
	// UntypedID is the ID that the profile would have without Started and its types, if that differs.
	UntypedID uint64 `json:"untyped_id,omitempty"`

	typeBytes int // the approximate size of Types in a Report; set only on the build's own node
}

// newProfile returns the profile of a declaration.
func newProfile(k *KindConfig) *profile {
	p := &profile{Kind: k.Name, Version: k.Version, Strict: k.Strict, Ignored: map[string][]uint32{}}
	if k.Commands != nil {
		p.Commands = map[string]*fields.Set{}
	}
	for name, command := range k.Commands {
		p.Commands[name] = command.Fields
	}
	if k.Events != nil {
		p.Events = map[string]EventType{}
	}
	for name, e := range k.Events {
		p.Events[name] = EventType{Versions: slices.Sorted(slices.Values(e.Versions)), Fields: e.Fields}
	}
	for name, versions := range k.Ignored {
		p.Ignored[name] = slices.Sorted(slices.Values(versions))
	}
	encoded, _ := json.Marshal(p) // it has only maps, slices and scalars
	p.ID = hashOf(string(encoded))
	if k.Started || k.Types.IsTyped() {
		p.addTypes(k)
	}
	return p
}

// addTypes adds Started and the types of a declaration, and updates the ID.
func (p *profile) addTypes(k *KindConfig) {
	p.Started = k.Started
	if k.Types.IsTyped() {
		commands, _ := (&declared.Kind{Commands: k.Types.Commands}).MarshalJSON() // a type always has an encoding
		stored, _ := (&declared.Kind{State: k.Types.State, Events: k.Types.Events}).MarshalJSON()
		p.Types = k.Types
		p.CommandTypes = hashOf(string(commands))
		p.StoredTypes = hashOf(string(stored))
		p.typeBytes = len(commands) + len(stored)
	}
	p.UntypedID = p.ID
	p.ID = hashOf(fmt.Sprint(p.UntypedID, p.Started, p.CommandTypes, p.StoredTypes))
}

// untypedID returns the ID under which all nodes, including those of release 0.7, record the build's departure.
func (p *profile) untypedID() uint64 { return cmp.Or(p.UntypedID, p.ID) }

// supports reports whether the build accepts a command. The empty name, a state query, is always supported.
func (p *profile) supports(command string) bool {
	_, declared := p.Commands[command]
	return declared || p.Commands == nil || command == ""
}

// unreadable returns those of the given event versions that the build cannot load, even after a migration.
func (p *profile) unreadable(versions []eventVersion, migrations func() Migrations) (missing []eventVersion) {
	if len(versions) == 0 {
		return nil
	}
	reader := KindConfig{Name: p.Kind, Events: p.Events, Ignored: p.Ignored, migrations: migrations}
	for _, v := range versions {
		if !reader.canLoad([]byte(v.typ), v.version) {
			missing = append(missing, v)
		}
	}
	return missing
}

// eventVersions returns the event versions that the build declares, and may therefore write.
func (p *profile) eventVersions() (versions []eventVersion) {
	for name, e := range p.Events {
		for _, version := range e.Versions {
			versions = append(versions, eventVersion{name, version})
		}
	}
	return versions
}

// dropped returns the fields of a command that the build does not read. declared is false if that is unknown.
func (p *profile) dropped(call *Call) (dropped fields.Dropped, declared bool) {
	switch set := p.Commands[call.Command]; {
	case call.Payload.Type == handling.ActionFailureType && p.supports(call.Command):
		return fields.Dropped{}, true // the server wrote it, and a handler need not read all of it
	case set == nil:
		return fields.Dropped{}, false
	case isJSON(call.Payload.ContentType):
		return set.ScanJSON(call.Payload.Data), true
	default:
		return set.ScanProtobuf(call.Payload.Data), true
	}
}
