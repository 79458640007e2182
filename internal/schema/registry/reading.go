package registry

import (
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/filter"
)

// Reading is how events are read by one state of the declarations. It does not change, and is safe for concurrent use.
type Reading struct{ by *edition }

// Reading gives the one by what is declared now.
func (b *Book) Reading() Reading { return Reading{b.current()} }

// Latest is that of Reading, by what is declared now.
func (b *Book) Latest(recorded []byte, v *eventwire.View) ([]byte, error) {
	return b.Reading().Latest(recorded, v)
}

// Latest gives a recorded event, of which v is the view, in the form to which its migrations lead: its type, data and
// schema_version are the newest, and all else is as it was. Then v is the view of what is returned. An event without a
// migration is returned as it is, and so is one that cannot be migrated, with the error: invalid, too_large, or
// internal after a panic.
func (r Reading) Latest(recorded []byte, v *eventwire.View) ([]byte, error) {
	return r.For(recorded, v, nil)
}

// For is Latest for who reads some versions alone: an event is migrated only until reads is true of its type and version.
// One for which it never is stays as it is.
func (r Reading) For(
	recorded []byte, v *eventwire.View, reads func(typ []byte, version uint32) bool,
) ([]byte, error) {
	t := r.by.topics[string(v.Topic)]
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

// step leads from one version to the next.
type step struct {
	to uint32
	by *migration
}

// target is the version that a reader gets; found is false where an event stays as it is.
func (c *Contract) target(typ []byte, version uint32, reads func([]byte, uint32) bool) (to uint32, found bool) {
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

// migrate gives an event the type, and the data of a version.
func (c *Contract) migrate(e *eventwire.Event, v *eventwire.View, to uint32) error {
	if c.panicked != nil {
		return errs.New(errs.Internal, "%w", c.panicked.Panic)
	}
	from := e.SchemaVersion
	e.Type, e.SchemaVersion = c.Spec.Type, to
	var unknown []byte // what a later version has written
	var s filter.Scope
	s.Set(v, nil)
	changed := isMessage(c.versions[from]) != isMessage(c.versions[to])
	if f, is := c.versions[from].(asMessage); is && !jsondata.IsType(e.ContentType) {
		doc, ok := f.JSON(e.Data, true)
		if !ok && f.TooLarge(e.Data) {
			return errs.New(errs.TooLarge, "the Protobuf payload exceeds the fixed limit on decoded size").With("limit", "decoded_bytes")
		}
		if !ok {
			return errs.New(errs.Invalid, "the data is not a valid Protobuf message for version %d", from)
		}
		s.SetData(doc)
		unknown = f.Unknown(e.Data)
	}
	for at := from; at != to; at = c.steps[at].to {
		by := c.steps[at].by
		if by.data == nil && by.edits == nil {
			continue
		}
		doc, err := by.apply(&s)
		if errs.AsPanic(err) != nil {
			return err
		} else if err != nil {
			return errs.New(errs.CodeOf(err), "%s.migrate: %s", placeOf(c.steps[at].to), withoutValues(err))
		}
		s.SetData(doc)
		changed = true
	}
	if !changed {
		return nil
	}
	return c.encode(e, s.Payload().AppendJSON(nil), unknown)
}

// encode makes a JSON document the data of an event, in the form that its version has. A message also keeps fields that were
// not known; those of the document win.
func (c *Contract) encode(e *eventwire.Event, doc, unknown []byte) error {
	if f, is := c.versions[e.SchemaVersion].(asMessage); is {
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
	_, is := f.(asMessage)
	return is
}

// withoutValues gives the text of an expression's failure without what the library says, which quotes values.
func withoutValues(err error) string {
	const fails = "expression evaluation failed"
	before, after, cut := strings.Cut(err.Error(), fails)
	switch {
	case !cut:
		return before
	case strings.Contains(after, "type mismatch"):
		return before + fails + ": type mismatch"
	}
	return before + fails
}

// failure says which event cannot be migrated.
func (c *Contract) failure(v *eventwire.View, to uint32, err error) error {
	return errs.New(errs.CodeOf(err), "schema %s cannot migrate event %s/%s revision %d to version %d: %w", c.Name,
		v.Topic, v.Key, v.Revision, to, err).With("schema", c.Name)
}
