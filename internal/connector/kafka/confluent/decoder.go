package confluent

import (
	"context"
	"fmt"
	"strconv"
	"uuid"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/framing"
)

// The record headers in which serializers can identify the schema, instead of prefixing the key or value.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// SchemaID identifies a schema by its number or its GUID.
type SchemaID struct {
	number int32 // 0 if the schema is identified by its GUID
	guid   [16]byte
}

func (id SchemaID) String() string {
	if id.number != 0 {
		return strconv.Itoa(int(id.number))
	}
	return uuid.UUID(id.guid).String()
}

func (id SchemaID) path() string {
	if id.number != 0 {
		return "/schemas/ids/" + id.String()
	}
	return "/schemas/guids/" + id.String()
}

// guidVersion is the first byte of a header that holds a GUID.
const guidVersion = 1

// Identify returns the schema and the payload of a record's key or value. header is the content of the corresponding
// header, or nil. ok is false if the data is not in Confluent's wire format.
func Identify(header, data []byte) (id SchemaID, payload []byte, ok bool) {
	var indexes []byte // a Protobuf header ends with the message indexes
	if len(header) > len(id.guid) && header[0] == guidVersion {
		indexes = header[1+copy(id.guid[:], header[1:]):]
	} else if id.number, indexes, ok = framing.Split(header); !ok {
		id.number, payload, ok = framing.Split(data)
		return id, payload, ok
	}
	if len(indexes) == 0 {
		return id, data, true
	}
	return id, append(indexes[:len(indexes):len(indexes)], data...), true
}

// Decoder converts records to JSON. It caches schemas, which never change once they have an ID. Except for Check, its
// methods must not be called concurrently.
type Decoder struct {
	*client
	limit   int
	schemas cache[SchemaID, decodeFunc]
}

// NewDecoder returns a Decoder that produces at most limit bytes per value. It does not contact the registry. An error
// starts with the name of the field.
func NewDecoder(config *resource.SchemaRegistry, text func(resource.Text) (string, error), limit int) (*Decoder, error) {
	c, err := newClient(config, text)
	if err != nil {
		return nil, err
	}
	return &Decoder{client: c, limit: limit}, nil
}

// Decode converts a payload to JSON. name is the full name of its Avro or Protobuf type, if it has one.
func (d *Decoder) Decode(ctx context.Context, id SchemaID, payload []byte) (text []byte, name string, err error) {
	decode, err := d.load(ctx, id)
	if err != nil {
		return nil, "", err
	}
	err = errs.Guard(func() (err error) {
		text, name, err = decode(payload, d.limit)
		return err
	})
	switch {
	case errs.AsPanic(err) != nil:
		return nil, "", err
	case err != nil:
		return nil, "", dataError("cannot be decoded with schema %s: %s", id, err)
	case len(text) > d.limit:
		return nil, "", dataError("cannot be decoded with schema %s: the JSON is larger than %d bytes", id, d.limit)
	}
	return text, name, nil
}

// Load fetches and compiles a schema, unless it is cached.
func (d *Decoder) Load(ctx context.Context, id SchemaID) error {
	_, err := d.load(ctx, id)
	return err
}

func (d *Decoder) load(ctx context.Context, id SchemaID) (decodeFunc, error) {
	if decode, cached := d.schemas.get(id); cached {
		return decode, nil
	}
	doc, err := d.get(ctx, id.path())
	var references []file
	if err == nil && doc.Format != formatJSON { // JSON is decoded without its schema
		references, err = d.references(ctx, doc)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot fetch schema %s: %w", id, err)
	}
	decode, err := newDecodeFunc(ctx, doc, references)
	if err != nil {
		return nil, compileError(ctx, "schema "+id.String(), err)
	}
	d.schemas.put(id, decode, sizeOf(doc, references))
	return decode, nil
}

// compileError classifies the failure to compile a schema. An interrupted compilation says nothing about the schema.
func compileError(ctx context.Context, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return schemaError("cannot use %s: %.500s", what, err)
}
