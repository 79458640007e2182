package resourcecmd

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/schema"
)

type schemasDraftCmd struct {
	command.Remote `embed:""`
	Topic          string `arg:"" name:"topic" help:"Topic to generate schemas for."`
}

// Help returns the detailed help for gesta schemas draft.
func (schemasDraftCmd) Help() string {
	return `Reads all events in the topic and prints, for each event type, a schema that accepts all of its events. Comments list each distinct event
shape (a schema version and a set of fields), with its number of events and its first and last occurrence.
Protobuf events use the message descriptors provided by their handlers.

Example:

    gesta schemas draft orders > orders.yaml
    gesta apply orders.yaml`
}

// typeDraft accumulates the observed structure of the events of one type.
type typeDraft struct {
	events     uint64
	nonJSON    uint64 // number of events that are not JSON
	versions   map[uint32]*schema.Draft
	shapes     map[string]*shape
	messages   map[uint32]uint64 // number of non-JSON events by schema version
	descriptor *client.DescribedEvent
	satisfied  map[uint32]*schema.JSON // registered versions that every event so far satisfies
}

// shape is a distinct set of fields that events have.
type shape struct {
	version     uint32
	fields      string
	events      uint64
	first, last string
}

const (
	// maxShapes limits how many shapes are tracked per event type, and listedShapes how many are printed.
	maxShapes, listedShapes = 1000, 8
)

func (c *schemasDraftCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	topic, err := server.Topic(a.Ctx, c.Topic)
	if err != nil {
		return a.TopicHint(server, c.Topic, err)
	}
	declared, _, err := server.Resources(a.Ctx, "schema")
	if err != nil {
		return err
	}
	names := indexSchemas(declared, c.Topic)
	reader := server.Read(a.Ctx, client.TopicScope(c.Topic), client.ReadOptions{})
	defer reader.Close()
	p := command.StartProgress(a.Env, "reading", "events")
	types, n := map[string]*typeDraft{}, uint64(0)
	for err == nil {
		var e *client.Recorded
		if e, err = reader.Next(); err == nil && !strings.HasPrefix(e.Type, "gesta.") {
			typ := cmp.Or(names.aliases[e.Type], e.Type)
			if types[typ] == nil {
				types[typ] = &typeDraft{versions: map[uint32]*schema.Draft{}, shapes: map[string]*shape{}, messages: map[uint32]uint64{},
					satisfied: names.specs[typ].jsonVersions()}
			}
			types[typ].add(e)
		}
		n++
		p.Set(int64(n), command.FractionOf(int64(n), topic.Events))
	}
	p.Finish()
	if !errors.Is(err, io.EOF) {
		return err
	}
	if err := addProtobufDescriptors(a, server, c.Topic, types); err != nil {
		return err
	}
	return c.write(a, types, names)
}

// addProtobufDescriptors looks up the Protobuf message types that the topic's handlers declare for its events.
func addProtobufDescriptors(a *command.App, server *client.Client, topic string, types map[string]*typeDraft) error {
	described, err := server.DescribedEvents(a.Ctx, topic)
	for i, e := range described {
		d := types[e.Type]
		if d == nil {
			continue
		}
		d.descriptor = &described[i]
		for _, version := range e.Versions {
			if d.versions[version] == nil {
				d.nonJSON -= d.messages[version]
			}
		}
	}
	return err
}

// isMessage reports whether the events of a version are Protobuf messages that a handler has described.
func (d *typeDraft) isMessage(version uint32) bool {
	return d.descriptor != nil && d.messages[version] > 0 && d.versions[version] == nil && slices.Contains(d.descriptor.Versions, version)
}

// add updates the draft with one event.
func (d *typeDraft) add(e *client.Recorded) {
	d.events++
	if e.ContentType != "" && !jsondata.IsType(e.ContentType) {
		d.nonJSON++
		d.messages[e.SchemaVersion]++
		return
	}
	draft := d.versions[e.SchemaVersion]
	if draft == nil {
		draft = &schema.Draft{}
	}
	fields, ok := draft.Add(jsondata.Value(e.Data))
	if !ok {
		d.nonJSON++
		d.messages[e.SchemaVersion]++
		return
	}
	d.versions[e.SchemaVersion] = draft
	if declared := d.satisfied[e.SchemaVersion]; declared != nil && declared.Check(e.Data) != nil {
		delete(d.satisfied, e.SchemaVersion)
	}
	at := fmt.Sprint(e.SchemaVersion, " ", fields)
	f := d.shapes[at]
	if f == nil {
		if len(d.shapes) == maxShapes {
			return
		}
		f = &shape{version: e.SchemaVersion, fields: fields, first: eventRefText(e)}
		d.shapes[at] = f
	}
	f.events, f.last = f.events+1, eventRefText(e)
}

// eventRefText identifies an event by its key and revision.
func eventRefText(e *client.Recorded) string { return fmt.Sprintf("%s revision %d", e.Key, e.Revision) }

// existingSchemas indexes the registered schemas by name and by the event types of one topic.
type existingSchemas struct {
	ofType  map[string]string
	names   map[string]bool
	aliases map[string]string // maps each alias to its current event type
	specs   map[string]registeredSchema
}

// registeredSchema holds the parts of a registered schema that a draft preserves.
type registeredSchema struct {
	Topic, Type    string
	Versions       map[string]map[string]any
	schemaSettings `yaml:",inline"`
}

// schemaSettings holds the fields of a schema other than its versions.
type schemaSettings struct {
	Aliases       []string `yaml:",omitempty"`
	Mode          string   `yaml:",omitempty"`
	Compatibility string   `yaml:",omitempty"`
}

// jsonVersions returns the parsed JSON Schema versions, keyed by version number.
func (s registeredSchema) jsonVersions() map[uint32]*schema.JSON {
	all := map[uint32]*schema.JSON{}
	for name, v := range s.Versions {
		n, err := strconv.ParseUint(name, 10, 32)
		text, wrong := json.Marshal(v["json"])
		if err != nil || wrong != nil || v["json"] == nil || v["refs"] != nil {
			continue
		}
		if form, wrong := schema.ParseJSON(text, nil); len(wrong) == 0 {
			all[uint32(n)] = form
		}
	}
	return all
}

// mergeInto merges the registered versions of s into versions, which holds the drafted ones. A registered version is
// kept if it has no events or is in fits, the versions that all of their events satisfy. Otherwise the drafted version
// is kept, and only the migration is carried over.
func (s registeredSchema) mergeInto(versions map[uint32]map[string]any, fits map[uint32]*schema.JSON) {
	for name, v := range s.Versions {
		n, err := strconv.ParseUint(name, 10, 32)
		if err != nil {
			continue // written by a newer server
		}
		if drafted := versions[uint32(n)]; drafted == nil || fits[uint32(n)] != nil {
			versions[uint32(n)] = v
		} else if by, migrates := v["migrate"]; migrates {
			drafted["migrate"] = by
		}
	}
}

// indexSchemas indexes the registered schemas for drafting the schemas of a topic.
func indexSchemas(declared []client.Resource, topic string) existingSchemas {
	t := existingSchemas{map[string]string{}, map[string]bool{}, map[string]string{}, map[string]registeredSchema{}}
	for _, r := range declared {
		var spec registeredSchema
		t.names[r.Name] = true
		if yaml.Unmarshal(r.Spec, &spec) == nil && spec.Topic == topic {
			t.ofType[spec.Type], t.specs[spec.Type] = r.Name, spec
			for _, name := range spec.Aliases {
				t.aliases[name] = spec.Type
			}
		}
	}
	return t
}

// name returns the name of an event type's schema. For a new schema it generates an unused name, for example
// order-placed for OrderPlaced.
func (s existingSchemas) name(topic, typ string) string {
	if name := s.ofType[typ]; name != "" {
		return name
	}
	var b strings.Builder
	for i, r := range typ {
		switch {
		case 'A' <= r && r <= 'Z':
			if i > 0 && !strings.HasSuffix(b.String(), "-") {
				b.WriteByte('-')
			}
			b.WriteRune(r + 'a' - 'A')
		case 'a' <= r && r <= 'z', '0' <= r && r <= '9', r == '.', r == '_':
			b.WriteRune(r)
		default:
			b.WriteByte('-')
		}
	}
	name := b.String()[:min(b.Len(), 100)]
	for n, first := 2, name; s.names[name]; n++ {
		if name = topic + "-" + first; s.names[name] {
			name = fmt.Sprintf("%s-%d", first, n)
		}
	}
	s.names[name] = true
	return name
}

func (c *schemasDraftCmd) write(a *command.App, types map[string]*typeDraft, names existingSchemas) error {
	written := 0
	for _, typ := range slices.Sorted(maps.Keys(types)) {
		d := types[typ]
		if len(d.versions) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(d.messages)), d.isMessage) {
			a.Note("type %s: no schema generated because none of its events are JSON; if they are Protobuf, specify the message type in a schema", typ)
			continue
		}
		if written++; written > 1 {
			fmt.Fprintln(a.Out, "---")
		}
		if d.nonJSON > 0 {
			a.Note("type %s: the schema does not cover %s with non-JSON data", typ, display.Count(d.nonJSON, "event"))
		}
		if err := d.write(a.Out, names.name(c.Topic, typ), c.Topic, typ, names.specs[typ]); err != nil {
			return err
		}
	}
	if written == 0 {
		a.Note("topic %s has no events to generate a schema from", c.Topic)
	}
	return nil
}

// write writes the drafted schema as a YAML resource. was is the registered schema for the type, if any.
func (d *typeDraft) write(out io.Writer, name, topic, typ string, was registeredSchema) error {
	forms := slices.SortedFunc(maps.Values(d.shapes), func(a, b *shape) int {
		return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(b.events, a.events),
			cmp.Compare(a.fields, b.fields))
	})
	fmt.Fprintf(out, "# %s of type %s\n", display.Count(d.events, "event"), oneLine(typ))
	for i, f := range forms {
		if i == listedShapes {
			fmt.Fprintf(out, "#   and %d more shapes\n", len(forms)-i)
			break
		}
		fmt.Fprintf(out, "#   version %d (%s): %s; first %s, last %s\n", f.version, display.Count(f.events, "event"),
			oneLine(f.fields), oneLine(f.first), oneLine(f.last))
	}
	versions := map[uint32]map[string]any{}
	for n, draft := range d.versions {
		versions[n] = map[string]any{"json": draft.Schema()}
	}
	for n := range d.messages {
		if d.isMessage(n) {
			versions[n] = map[string]any{"message": d.descriptor.Message, "descriptors": base64.StdEncoding.EncodeToString(d.descriptor.Descriptors)}
		}
	}
	was.mergeInto(versions, d.satisfied)
	var document yaml.Node
	err := document.Encode(struct {
		Kind, Name, Topic, Type string
		Versions                map[uint32]map[string]any
		schemaSettings          `yaml:",inline"`
	}{"schema", name, topic, typ, versions, was.schemaSettings})
	if err != nil {
		return err
	}
	return yamltext.Write(out, &document)
}

// oneLine collapses whitespace and escapes control characters, so that text fits in a single-line comment.
func oneLine(text string) string {
	return display.EscapeForTerminal(strings.Join(strings.Fields(text), " "))
}
