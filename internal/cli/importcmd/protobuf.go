package importcmd

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"sync/atomic"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// protobufSchemas holds what is needed to compare JSON lines with events that a schema has converted to Protobuf.
type protobufSchemas struct {
	needed   atomic.Bool                     // an earlier import wrote a Protobuf event
	messages map[typeVersion]*schema.Message // nil until loaded; used by feed
}

type typeVersion struct{ typ, version string }

// asProtobuf returns an event as the server would store it, or nil if it is not converted to Protobuf or no earlier
// import wrote such an event.
func (im *importer) asProtobuf(e client.Event) (*client.Event, error) {
	if !im.protobuf.needed.Load() || !json.Valid(e.Data) {
		return nil, nil
	}
	if im.protobuf.messages == nil {
		if err := im.loadSchemas(); err != nil {
			return nil, err
		}
	}
	m := im.protobuf.messages[typeVersion{e.Type, strconv.FormatUint(uint64(e.SchemaVersion), 10)}]
	if m == nil {
		return nil, nil
	}
	data, problem := m.FromJSON(e.Data)
	if problem != nil {
		return nil, nil
	}
	e.Data = data
	return &e, nil
}

// loadSchemas loads the Protobuf messages of the topic.
func (im *importer) loadSchemas() error {
	im.protobuf.messages = map[typeVersion]*schema.Message{}
	all, _, err := im.server.Resources(im.ctx, resource.KindSchema)
	if client.CodeOf(err) == client.CodeForbidden {
		im.app.NoteAbove(im.progress, "warning: cannot check lines against earlier Protobuf events without permission to list schemas; "+
			"lines of an edited file may be imported twice")
		return nil
	}
	for _, r := range all {
		body, _ := resource.Parse(resource.KindSchema, r.Spec)
		if spec, ok := body.(*resource.EventSchema); ok && spec.Topic == im.topic {
			im.protobuf.add(spec)
		}
	}
	return err
}

// add records the Protobuf messages of a schema. The server has validated their descriptors.
func (p *protobufSchemas) add(spec *resource.EventSchema) {
	for version, v := range spec.Versions {
		description, _ := base64.StdEncoding.DecodeString(v.Descriptors)
		set, _ := schema.Parse(description) // nil for a JSON Schema
		if m, ok := set.Message(v.Message); ok {
			for _, typ := range append([]string{spec.Type}, spec.Aliases...) {
				p.messages[typeVersion{typ, version}] = m
			}
		}
	}
}
