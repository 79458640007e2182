package confluent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/framing"
)

// refreshInterval is how long the latest version of a subject is used before the registry is asked again.
const refreshInterval = time.Minute

// Encoder converts JSON to record values. It is safe for concurrent use.
type Encoder struct {
	*client
	want resource.ValueSchema

	mu       sync.Mutex
	subjects cache[string, *version]
}

// version is the compiled schema that is in use for a subject.
type version struct {
	id      int32
	encode  encodeFunc
	checked time.Time // of the last attempt to refresh it; guarded by Encoder.mu
}

// NewEncoder returns an Encoder for the selected schema, or for the default if want is nil. It does not contact the
// registry. An error starts with the name of the field.
func NewEncoder(config *resource.SchemaRegistry, want *resource.ValueSchema, text func(resource.Text) (string, error)) (*Encoder, error) {
	c, err := newClient(config, text)
	if err != nil {
		return nil, err
	}
	return &Encoder{client: c, want: *cmp.Or(want, &resource.ValueSchema{})}, nil
}

func (e *Encoder) subject(topic string) string { return cmp.Or(e.want.Subject, topic+"-value") }

// followsLatest reports whether the schema can change.
func (e *Encoder) followsLatest() bool { return e.want.Version == 0 && e.want.Definition == "" }

// definition returns the schema to register.
func (e *Encoder) definition() *document {
	return &document{Schema: e.want.Definition, Format: strings.ToUpper(e.want.Format)}
}

// Encode returns the framed value for a JSON document that is written to a topic. Before it reports ErrData, it
// confirms that the subject has no newer version.
func (e *Encoder) Encode(ctx context.Context, topic string, text []byte) ([]byte, error) {
	subject := e.subject(topic)
	v, stale := e.cached(subject)
	if stale {
		if newer, err := e.refresh(ctx, subject, v); err == nil { // during an outage, the known version remains valid
			v = newer
		}
	}
	if v != nil {
		if value, err := v.frame(subject, text); err == nil || !e.followsLatest() {
			return value, err
		}
	}
	v, err := e.refresh(ctx, subject, v)
	if err != nil {
		return nil, err
	}
	return v.frame(subject, text)
}

func (v *version) frame(subject string, text []byte) ([]byte, error) {
	value, err := v.encode(framing.AppendPrefix(make([]byte, 0, len(text)+8), v.id), text)
	if err != nil {
		return nil, dataError("the event does not match schema %d of subject %s: %s", v.id, subject, err)
	}
	return value, nil
}

// cached returns the subject's version, or nil. stale is true for one caller per refreshInterval.
func (e *Encoder) cached(subject string) (v *version, stale bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v, _ = e.subjects.get(subject)
	if stale = v != nil && e.followsLatest() && time.Since(v.checked) >= refreshInterval; stale {
		v.checked = time.Now()
	}
	return v, stale
}

// refresh fetches or registers the subject's schema. It returns known if that is still current.
func (e *Encoder) refresh(ctx context.Context, subject string, known *version) (*version, error) {
	doc, err := e.resolve(ctx, subject)
	if err != nil {
		return nil, err
	}
	if known != nil && known.id == doc.ID {
		return known, nil
	}
	references, err := e.references(ctx, doc)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the references of subject %s: %w", subject, err)
	}
	encode, err := newEncodeFunc(ctx, doc, references, e.want.Message)
	if err != nil {
		return nil, compileError(ctx, "the schema of subject "+subject, err)
	}
	v := &version{id: doc.ID, encode: encode, checked: time.Now()}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.subjects.put(subject, v, sizeOf(doc, references))
	return v, nil
}

// resolve returns the subject's schema with its ID.
func (e *Encoder) resolve(ctx context.Context, subject string) (doc *document, err error) {
	if e.want.Definition != "" {
		doc, err = e.register(ctx, subject)
	} else if doc, err = e.get(ctx, versionPath(subject, e.want.Version)); errors.Is(err, ErrSchema) {
		err = fmt.Errorf("%w; register a schema under this subject, or set value_schema.definition", err)
	}
	if err == nil && doc.ID <= 0 {
		err = errors.New("the response contains no schema ID; check schema_registry.url")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot get the schema of subject %s: %w", subject, err)
	}
	return doc, nil
}

// register registers the definition, which has no effect if the subject already has it.
func (e *Encoder) register(ctx context.Context, subject string) (*document, error) {
	doc := e.definition()
	var registered document
	if err := e.call(ctx, subjectPath(subject)+"/versions", doc, &registered); err != nil {
		return nil, err
	}
	doc.ID, doc.Rules = registered.ID, registered.Rules
	return doc, nil
}

// CheckTopic verifies that values could be encoded for a topic, without registering anything. topic is empty if its
// name depends on the event. The notes are warnings for the operator.
func (e *Encoder) CheckTopic(ctx context.Context, topic string) (notes []string, err error) {
	switch {
	case e.want.Definition != "":
		if _, err := newEncodeFunc(ctx, e.definition(), nil, e.want.Message); err != nil {
			return nil, compileError(ctx, "value_schema.definition", err)
		}
	case topic != "" || e.want.Subject != "":
		_, err := e.refresh(ctx, e.subject(topic), nil)
		return nil, err
	}
	return e.Check(ctx)
}
