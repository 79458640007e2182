package registry

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
)

// SchemaView migrates events on read, using the schemas of one resource version. It is immutable and safe for
// concurrent use.
type SchemaView struct{ snapshot *snapshot }

// View returns the SchemaView for the current schemas.
func (b *Registry) View() SchemaView { return SchemaView{b.current()} }

// Latest calls SchemaView.Latest with the current schemas.
func (b *Registry) Latest(recorded []byte, v *eventwire.View) ([]byte, error) {
	return b.View().Latest(recorded, v)
}

// Latest migrates a recorded event as far as its migrations go. Only its type, data and schema_version change. v is the
// view of the event, and is updated to describe the result. An event without a migration is returned unchanged. So is
// an event whose migration fails, together with an error that is invalid, too_large, or internal after a panic.
func (r SchemaView) Latest(recorded []byte, v *eventwire.View) ([]byte, error) {
	return r.MigrateFor(recorded, v, nil)
}

// MigrateFor is like Latest for a reader that accepts only some versions. It stops migrating as soon as reads returns
// true for the event's type and version. If that never happens, the event is returned unchanged.
func (r SchemaView) MigrateFor(
	recorded []byte, v *eventwire.View, reads func(typ []byte, version uint32) bool,
) ([]byte, error) {
	t := r.snapshot.topics[string(v.Topic)]
	if t == nil || !t.migrates {
		return recorded, nil
	}
	c := t.types[string(v.Type)]
	if c == nil {
		return recorded, nil
	}
	version := eventwire.ViewVersion(v.Event)
	to, found := c.target(v.Type, version, reads)
	if !found || to == version && string(v.Type) == c.Spec.Type {
		return recorded, nil
	}
	var e eventwire.Event
	err := eventwire.AliasEvent(v.Event, &e)
	if err == nil {
		err = errs.Guard(func() error { return c.migrate(&e, v, to) })
	}
	if err != nil {
		return recorded, c.failure(v, to, err)
	}
	made := recordedAs(v, &e)
	json := v.JSON
	err = eventwire.ViewRecorded(made, v)
	v.JSON = json
	return made, err
}

// step is a migration and the version that it produces.
type step struct {
	to        uint32
	migration *migration
}

// target returns the version that a reader receives. found is false if the event is left unchanged.
func (c *Schema) target(typ []byte, version uint32, reads func([]byte, uint32) bool) (to uint32, found bool) {
	if reads != nil && reads(typ, version) {
		return version, false
	}
	for {
		if reads != nil && reads([]byte(c.Spec.Type), version) {
			return version, true
		}
		next, more := c.steps[version]
		if !more {
			return version, reads == nil
		}
		version = next.to
	}
}

// migrate sets an event's type to the schema's current type name and converts its payload to version to.
func (c *Schema) migrate(e *eventwire.Event, v *eventwire.View, to uint32) error {
	if c.panicked != nil {
		return errs.New(errs.Internal, "%w", c.panicked.Panic)
	}
	from := e.SchemaVersion
	e.ContentType, e.Data = payloadFor(c.versions[from], v.Type, e.ContentType, e.Data)
	e.Type, e.SchemaVersion = c.Spec.Type, to
	var unknown []byte // fields written by a later version
	var s filter.Scope
	s.Set(v, nil)
	changed := isMessage(c.versions[from]) != isMessage(c.versions[to])
	if f, is := c.versions[from].(messageForm); is && !jsondata.IsType(e.ContentType) {
		doc, ok := f.JSON(e.Data, true)
		if !ok && f.TooLarge(e.Data) {
			return errs.New(errs.TooLarge, "the Protobuf payload exceeds the fixed limit on decoded size").With("limit", "decoded_bytes")
		}
		if !ok {
			return errs.New(errs.Invalid, "the data is not a valid Protobuf message for version %d", from)
		}
		s.SetData(doc)
		unknown = f.UnknownFields(e.Data)
	}
	for at := from; at != to; at = c.steps[at].to {
		by := c.steps[at].migration
		if by.data == nil && by.edits == nil {
			continue
		}
		doc, err := by.apply(&s)
		if errs.AsPanic(err) != nil {
			return err
		} else if err != nil {
			return errs.New(errs.CodeOf(err), "%w", &stepError{c.steps[at].to, filter.WithoutValues(err)})
		}
		s.SetData(doc)
		changed = true
	}
	if !changed {
		return nil
	}
	return c.encode(e, s.Payload().AppendJSON(nil), unknown)
}

// encode sets the event's payload from a JSON document, in the format of the event's version. A Protobuf message keeps
// its unknown fields, but the document's fields take precedence.
func (c *Schema) encode(e *eventwire.Event, doc, unknown []byte) error {
	if f, is := c.versions[e.SchemaVersion].(messageForm); is {
		data, wrong := f.FromJSON(doc)
		if wrong != nil {
			return errs.New(wrong.Code(), "the migration result is not a valid Protobuf message for version %d: %w",
				e.SchemaVersion, wrong)
		}
		e.Data, e.ContentType = append(unknown, data...), typeProtobuf
		return nil
	}
	if e.Data = doc; !jsondata.IsType(e.ContentType) {
		e.ContentType = typeJSON
	}
	return nil
}

func isMessage(f Form) bool {
	_, is := f.(messageForm)
	return is
}

// failure wraps a migration error with the identity of the event.
func (c *Schema) failure(v *eventwire.View, to uint32, err error) error {
	return errs.New(errs.CodeOf(err), "schema %s cannot migrate event %s/%s revision %d to version %d: %w", c.Name,
		v.Topic, v.Key, v.Revision, to, err).With("schema", c.Name)
}
