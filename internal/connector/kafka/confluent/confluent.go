// Package confluent converts between JSON and Kafka records in Confluent's wire format, using the Avro, Protobuf and
// JSON schemas of an external schema registry. Sources use a [Decoder], and the sink an [Encoder].
//
// Errors are of three classes. [ErrData] concerns one record and is permanent. [ErrSchema] concerns every record with
// that schema, and persists until the registry's contents change. Any other error is an outage or a refused login, and
// the caller must retry, because it says nothing about the record.
//
// Schemas and records are untrusted, and their sizes are limited. Credentials are read for every request.
package confluent

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/kafka/avro"
	"github.com/gesta-db/gesta/internal/schema"
)

// The classes of permanent errors, for use with errors.Is.
var (
	// ErrData means that a value does not match its schema or exceeds a limit.
	ErrData = errors.New("invalid data")
	// ErrSchema means that a schema does not exist, was rejected by the registry or cannot be compiled.
	ErrSchema = errors.New("unusable schema")
)

// classified is an error that belongs to a class without repeating the class's message.
type classified struct {
	class   error
	message string
}

func (e *classified) Error() string { return e.message }
func (e *classified) Unwrap() error { return e.class }

func dataError(format string, args ...any) error {
	return &classified{ErrData, fmt.Sprintf(format, args...)}
}

func schemaError(format string, args ...any) error {
	return &classified{ErrSchema, fmt.Sprintf(format, args...)}
}

// decodeFunc converts a payload to JSON of about limit bytes at most. name is the payload's record or message type, if
// it has one.
type decodeFunc func(payload []byte, limit int) (text []byte, name string, err error)

// encodeFunc appends the payload for a JSON document.
type encodeFunc func(dst, text []byte) ([]byte, error)

// maxEncodedBytes limits an Avro payload, which defaults can make larger than its JSON.
const maxEncodedBytes = 16 << 20

// newDecodeFunc compiles a schema for decoding.
func newDecodeFunc(ctx context.Context, d *document, references []file) (decodeFunc, error) {
	switch d.Format {
	case "", formatAvro:
		s, err := parseAvro(d, references)
		return func(payload []byte, limit int) ([]byte, string, error) {
			if s.IsBytes() { // Confluent's serializers omit the length of a top-level bytes value
				payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
			}
			text, err := s.Decode(payload, limit)
			return text, s.Name(), err
		}, err
	case formatProtobuf:
		f, err := compileProto(ctx, d, references)
		return f.decode, err
	case formatJSON:
		return decodeJSON, nil
	}
	return nil, errFormat(d)
}

// newEncodeFunc compiles a schema for encoding. message selects a Protobuf message, and defaults to the first.
func newEncodeFunc(ctx context.Context, d *document, references []file, message string) (encodeFunc, error) {
	if d.Rules != nil && len(d.Rules.Domain)+len(d.Rules.Encoding) > 0 {
		return nil, errors.New("it has data contract rules, such as field encryption, which Gesta does not apply")
	}
	if message != "" && d.Format != formatProtobuf {
		return nil, errors.New("it is not a Protobuf schema; remove value_schema.message")
	}
	switch d.Format {
	case "", formatAvro:
		s, err := parseAvro(d, references)
		return func(dst, text []byte) ([]byte, error) {
			out, err := s.Encode(dst, text, maxEncodedBytes)
			if err == nil && s.IsBytes() { // see newDecodeFunc
				_, size := binary.Varint(out[len(dst):])
				out = slices.Delete(out, len(dst), len(dst)+size)
			}
			return out, err
		}, err
	case formatProtobuf:
		f, err := compileProto(ctx, d, references)
		if err != nil {
			return nil, err
		}
		return f.encoder(message)
	case formatJSON:
		s, err := schema.ParseExternalJSON(d.Schema, byName(references))
		return func(dst, text []byte) ([]byte, error) {
			if violation := s.Check(text); violation != nil {
				return nil, violation
			}
			return append(dst, text...), nil
		}, err
	}
	return nil, errFormat(d)
}

func errFormat(d *document) error {
	return fmt.Errorf("the schema type %.40q is not supported", d.Format)
}

func parseAvro(d *document, references []file) (*avro.Schema, error) {
	texts := make([]string, len(references))
	for i, f := range references {
		texts[i] = f.text
	}
	return avro.Parse(d.Schema, texts...)
}

func byName(files []file) map[string]string {
	all := make(map[string]string, len(files)+1)
	for _, f := range files {
		all[f.name] = f.text
	}
	return all
}

// decodeJSON returns the payload of a JSON Schema record. Like Confluent's Java deserializer by default, it does not
// validate the payload against the schema.
func decodeJSON(payload []byte, _ int) ([]byte, string, error) {
	if !json.Valid(payload) || !utf8.Valid(payload) {
		return nil, "", errors.New("data is not valid JSON")
	}
	return payload, "", nil
}
