package admin

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// shape is a struct type, built by reflection, that represents some fields of a message in JSON.
type shape struct {
	fields    []protoreflect.FieldDescriptor
	bodyField protoreflect.FieldDescriptor // field whose value is the entire JSON body; nil if the fields are its members
	goType    reflect.Type
}

// unwrapped returns the field whose value is the entire JSON body, or nil if there is none, and the fields to encode.
func unwrapped(fields []protoreflect.FieldDescriptor) (whole protoreflect.FieldDescriptor, encoded []protoreflect.FieldDescriptor) {
	switch {
	case len(fields) != 1 || fields[0].Cardinality() == protoreflect.Repeated:
		return nil, fields
	case isJSON(fields[0]):
		return fields[0], nil
	case fields[0].Message() != nil && !wellKnown(fields[0]):
		return fields[0], fieldsOf(fields[0].Message())
	}
	return nil, fields
}

func shapeOf(whole protoreflect.FieldDescriptor, fields []protoreflect.FieldDescriptor) *shape {
	if whole != nil && isJSON(whole) {
		return &shape{bodyField: whole, goType: reflect.TypeFor[json.RawMessage]()}
	}
	return &shape{fields: fields, bodyField: whole, goType: structOf(fields)}
}

// structOf returns a struct type with a member for each field. Recursive messages are not supported.
func structOf(fields []protoreflect.FieldDescriptor) reflect.Type {
	members := make([]reflect.StructField, len(fields))
	for i, f := range fields {
		tag := Name(f)
		if omitted(f) {
			tag += ",omitempty"
		}
		members[i] = reflect.StructField{Name: fmt.Sprint("F", i), Type: typeOf(f), Tag: reflect.StructTag(`json:"` + tag + `"`)}
	}
	return reflect.StructOf(members)
}

// Name returns the name of a field in JSON and in query parameters.
func Name(f protoreflect.FieldDescriptor) string {
	switch {
	case isDuration(f):
		return string(f.Name()) + "_seconds"
	case isMore(f):
		return "next"
	}
	return strings.TrimSuffix(string(f.Name()), jsonSuffix)
}

// jsonSuffix ends the name of a bytes field that already contains JSON.
const jsonSuffix = "_json"

func isJSON(f protoreflect.FieldDescriptor) bool {
	return f.Kind() == protoreflect.BytesKind && strings.HasSuffix(string(f.Name()), jsonSuffix)
}

// isMore reports whether a field is the flag that a list has more pages.
func isMore(f protoreflect.FieldDescriptor) bool {
	return f.Name() == "more" && f.Kind() == protoreflect.BoolKind
}

// omitted reports whether a field is omitted when unset. That applies to optional and oneof fields, the next page, and
// a few fields that responses of earlier releases did not have.
func omitted(f protoreflect.FieldDescriptor) bool {
	switch f.FullName() {
	case "gesta.v1.ExpectedNode.added", "gesta.v1.ClusterReplica.stopped", "gesta.v1.Topic.keep":
		return true
	}
	return f.HasOptionalKeyword() || f.ContainingOneof() != nil || isMore(f)
}

func typeOf(f protoreflect.FieldDescriptor) reflect.Type {
	switch {
	case f.IsMap():
		return reflect.MapOf(elementOf(f.MapKey()), elementOf(f.MapValue()))
	case f.IsList():
		return reflect.SliceOf(elementOf(f))
	case f.HasPresence() && !zeroIsUnset(f):
		return reflect.PointerTo(elementOf(f))
	}
	return elementOf(f)
}

const (
	timestamp = "google.protobuf.Timestamp"
	duration  = "google.protobuf.Duration"
	recorded  = "gesta.v1.RecordedEvent" // encoded as a CloudEvent
	state     = "gesta.v1.EntityState"   // JSON data is embedded unchanged
)

func isDuration(f protoreflect.FieldDescriptor) bool {
	return f.Message() != nil && f.Message().FullName() == duration
}

// zeroIsUnset reports whether JSON treats a field's zero as unset. That applies to every duration except an overlap, for
// which zero revokes a secret, and the filter that cancels only overdue timers.
func zeroIsUnset(f protoreflect.FieldDescriptor) bool {
	return isDuration(f) && f.FullName() != "gesta.v1.RotateTokenRequest.overlap" && f.FullName() != "gesta.v1.CancelTimersRequest.due_within"
}

// wellKnown reports whether a field's message type has a special JSON form.
func wellKnown(f protoreflect.FieldDescriptor) bool {
	switch f.Message().FullName() {
	case timestamp, duration:
		return true
	}
	return false
}

// scalars maps field kinds to Go types.
var scalars = map[protoreflect.Kind]reflect.Type{
	protoreflect.BoolKind: reflect.TypeFor[bool](), protoreflect.StringKind: reflect.TypeFor[string](), protoreflect.BytesKind: reflect.TypeFor[[]byte](),
	protoreflect.Int32Kind: reflect.TypeFor[int32](), protoreflect.Sint32Kind: reflect.TypeFor[int32](), protoreflect.Uint32Kind: reflect.TypeFor[uint32](),
	protoreflect.Int64Kind: reflect.TypeFor[int64](), protoreflect.Sint64Kind: reflect.TypeFor[int64](), protoreflect.Uint64Kind: reflect.TypeFor[uint64](),
	protoreflect.FloatKind: reflect.TypeFor[float32](), protoreflect.DoubleKind: reflect.TypeFor[float64](),
	protoreflect.EnumKind: reflect.TypeFor[string](), protoreflect.Fixed64Kind: reflect.TypeFor[string](),
}

func elementOf(f protoreflect.FieldDescriptor) reflect.Type {
	switch {
	case isMore(f):
		return reflect.TypeFor[string]()
	case isJSON(f):
		return reflect.TypeFor[json.RawMessage]()
	case f.Message() == nil:
		return scalars[f.Kind()]
	case f.Message().FullName() == recorded, f.Message().FullName() == state:
		return reflect.TypeFor[json.RawMessage]()
	case f.Message().FullName() == timestamp:
		return reflect.TypeFor[time.Time]()
	case isDuration(f):
		return reflect.TypeFor[float64]()
	}
	return structOf(fieldsOf(f.Message()))
}
