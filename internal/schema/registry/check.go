package registry

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// EventViolation describes an event that violates its schema, or that lacks a required schema.
type EventViolation struct {
	// Schema is the schema's name. It is empty if the topic requires a schema and the event type has none.
	Schema  string
	Topic   string
	Type    string
	Version uint32
	// Enforced reports whether such events are rejected.
	Enforced bool
	schema.Violation
	// advice suggests a remedy.
	advice string
}

// Check validates a commit against schemas that are at least as new as resource version minVersion. It returns an error
// only if this node cannot load that version yet; a violation is reported in the result.
func (b *Registry) Check(c *event.Commit, minVersion uint64) (event.SchemaCheck, error) {
	e, err := b.snapshotAtLeast(minVersion)
	if err != nil {
		return event.SchemaCheck{}, err
	}
	checked := event.SchemaCheck{Version: max(e.change, minVersion)}
	if len(e.topics) == 0 || len(c.Streams) == 0 {
		return checked, nil
	}
	// Events ingested by a source have already happened upstream, so they are counted but never rejected. Their commit
	// starts with the source's checkpoint. Nor is an audit record rejected, or the schema could never be removed.
	past := event.IsSystem(c.Streams[0].Topic) || c.IsAuditRecord()
	var found []indexedViolation
	for i := range c.Streams {
		s := &c.Streams[i]
		t := e.topics[string(s.Topic)]
		if t == nil {
			continue
		}
		for j := range s.Events {
			f := t.validateEvent(string(s.Topic), &s.Events[j])
			if f == nil {
				continue
			}
			if f.Enforced && !past {
				return b.reject(checked, indexedViolation{f, i, j}), nil
			}
			found = append(found, indexedViolation{f, i, j})
		}
	}
	if found != nil {
		checked.Done = b.counts.whenWritten(found)
	}
	return checked, nil
}

func (b *Registry) reject(checked event.SchemaCheck, f indexedViolation) event.SchemaCheck {
	why := f.rejectionError(f.stream, f.event)
	checked.Err = why
	checked.Done = func(call *event.Call) { b.counts.addRejected(call, f, why) }
	return checked
}

// validateEvent returns the violation of an event, or nil if it is valid.
func (t *topic) validateEvent(name string, p *event.Prepared) *EventViolation {
	c := t.types[string(p.Type)]
	if c == nil {
		if !t.required || strings.HasPrefix(string(p.Type), systemTypePrefix) {
			return nil
		}
		f := &EventViolation{Topic: name, Type: string(p.Type), Enforced: true}
		f.Violation = schema.Violation{Field: "type", Rule: fmt.Sprintf("is %.80q, which has no schema in topic %s",
			p.Type, name)}
		f.ValidNames = slices.Sorted(maps.Keys(t.types))
		return f
	}
	version, contentType, data := eventwire.ViewPayload(p.Bytes)
	m := c.validate(p.Type, version, string(contentType), data)
	if m == nil {
		return nil
	}
	f := &EventViolation{Schema: c.Name, Topic: name, Type: c.Spec.Type, Version: version,
		Enforced: c.Spec.Mode == resource.Enforce, Violation: *m}
	if m.Code() == errs.Invalid {
		f.advice = c.suggestVersion(p.Type, version, string(contentType), data)
	}
	return f
}

// systemTypePrefix is the prefix of the event types that the server writes itself.
const systemTypePrefix = "gesta."

func (c *Schema) validate(typ []byte, version uint32, contentType string, data []byte) *schema.Violation {
	if c.panicked != nil {
		return c.panicked
	}
	form := c.versions[version]
	if form == nil {
		return &schema.Violation{Field: "schema_version", Rule: fmt.Sprintf("is %d, but the schema defines only %s", version,
			formatVersions(c.Versions()))}
	}
	return checkForm(form, typ, contentType, data)
}

func formatVersions(all []uint32) string { return strings.Trim(fmt.Sprint(all), "[]") }

// suggestVersion returns a hint that names another version which accepts the data, or "".
func (c *Schema) suggestVersion(typ []byte, exceptVersion uint32, contentType string, data []byte) string {
	const maxTried = 8 // each costs a full validation
	versions := c.Versions()
	for _, number := range slices.Backward(versions[max(len(versions)-maxTried, 0):]) {
		if number != exceptVersion && checkForm(c.versions[number], typ, contentType, data) == nil {
			return fmt.Sprintf("; the data matches version %d: send schema_version %[1]d", number)
		}
	}
	return ""
}

// rejectionError returns the error for the appender, which identifies the event by its indexes in the commit.
func (f *EventViolation) rejectionError(stream, n int) error {
	field := fmt.Sprintf("streams[%d].events[%d].%s", stream, n, f.Field)
	e := errs.New(f.Code(), "%s %s%s%s%s", field, f.Rule, suggest.DidYouMean(f.lastName(), f.ValidNames), f.schemaSuffix(),
		f.advice).With("field", field)
	return f.withCause(e.With("schema", f.Schema))
}

// withCause adds the limit or the panic that prevented a verdict.
func (f *EventViolation) withCause(e *errs.Error) error {
	if e.Err = f.Panic; f.Limit != "" {
		return e.With("limit", f.Limit)
	}
	return e
}

// lastName returns the last name in the field's path, or the event type if it has no schema.
func (f *EventViolation) lastName() string {
	if f.Schema == "" {
		return f.Type
	}
	return f.Field[strings.LastIndexByte(f.Field, '.')+1:]
}

func (f *EventViolation) schemaSuffix() string {
	if f.Schema == "" {
		return ""
	}
	return fmt.Sprintf(" (schema %s, version %d)", f.Schema, f.Version)
}

// Validate returns an error if an event produced on this node, for example by a derived topic, would be rejected by its
// schema.
func (b *Registry) Validate(topic, typ string, version uint32, contentType string, data []byte) error {
	t := b.current().topics[topic]
	if t == nil {
		return nil
	}
	made := eventwire.Event{ID: "-", Type: typ, SchemaVersion: version, ContentType: contentType, Data: data}
	f := t.validateEvent(topic, &event.Prepared{Type: []byte(typ), Bytes: eventwire.AppendEvent(nil, &made)})
	if f == nil || !f.Enforced {
		return nil
	}
	return f.withCause(errs.New(f.Code(), "%s %s%s", f.Field, f.Rule, f.schemaSuffix()).With("schema", f.Schema))
}
