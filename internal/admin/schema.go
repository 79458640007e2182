package admin

import "google.golang.org/protobuf/reflect/protoreflect"

// object is a decoded JSON object.
type object = map[string]any

// schema returns the JSON Schema of a response or a request body, or nil if it is empty.
func (s *shape) schema(resp bool) object {
	switch {
	case s.bodyField != nil && isJSON(s.bodyField):
		return object{"description": commentOf(s.bodyField)}
	case len(s.fields) == 0 && s.bodyField == nil:
		return nil
	}
	return objectOf(s.fields, resp)
}

// objectOf returns the schema of an object. In a response, members that are always present are required, and later
// versions may add members. In a request body, all members are optional and no others are allowed.
func objectOf(fields []protoreflect.FieldDescriptor, resp bool) object {
	properties, required := object{}, []any{}
	for _, f := range fields {
		properties[Name(f)] = schemaOf(f, resp)
		if resp && !omitted(f) {
			required = append(required, Name(f))
		}
	}
	o := object{"type": "object", "properties": properties}
	if !resp {
		o["additionalProperties"] = false
	}
	if len(required) > 0 {
		o["required"] = required
	}
	return o
}

func schemaOf(f protoreflect.FieldDescriptor, resp bool) object {
	var s object
	switch {
	case f.IsMap():
		s = object{"type": "object", "additionalProperties": valueOf(f.MapValue(), resp)}
	case f.IsList():
		s = object{"type": "array", "items": valueOf(f, resp)}
	default:
		s = valueOf(f, resp)
		if kind, ok := s["type"]; ok && f.HasPresence() && !isDuration(f) && !omitted(f) {
			s["type"] = []any{kind, "null"}
		}
	}
	if text := commentOf(f); text != "" && !isMore(f) {
		s["description"] = text
	}
	return s
}

// jsonTypes maps field kinds to JSON Schema types.
var jsonTypes = map[protoreflect.Kind]string{
	protoreflect.BoolKind: "boolean", protoreflect.StringKind: "string", protoreflect.BytesKind: "string",
	protoreflect.FloatKind: "number", protoreflect.DoubleKind: "number",
	protoreflect.Int32Kind: "integer", protoreflect.Sint32Kind: "integer", protoreflect.Int64Kind: "integer", protoreflect.Sint64Kind: "integer",
}

func valueOf(f protoreflect.FieldDescriptor, resp bool) object {
	switch {
	case isMore(f):
		return object{"type": "string", "description": "URL of the next page."}
	case isJSON(f):
		return object{}
	case isDuration(f):
		return object{"type": "number"}
	case f.Message() != nil && f.Message().FullName() == timestamp:
		return object{"type": "string", "format": "date-time"}
	case f.Message() != nil && f.Message().FullName() == recorded:
		return object{"type": "object", "description": "The event, as a CloudEvent."}
	case f.Message() != nil && f.Message().FullName() == state:
		return object{"type": "object", "description": "An entity state: type, version, content_type, revision, and data (or data_base64 if it is not JSON)."}
	case f.Message() != nil:
		return objectOf(fieldsOf(f.Message()), resp)
	case f.Kind() == protoreflect.EnumKind:
		return object{"enum": enumNames(f.Enum())}
	case f.Kind() == protoreflect.Uint32Kind, f.Kind() == protoreflect.Uint64Kind:
		return object{"type": "integer", "minimum": 0}
	case f.Kind() == protoreflect.Fixed64Kind:
		return object{"type": "string", "pattern": "^[0-9a-f]+$"}
	}
	return object{"type": jsonTypes[f.Kind()]}
}

func enumNames(e protoreflect.EnumDescriptor) []any {
	names := make([]any, e.Values().Len())
	for i := range names {
		names[i] = enumName(e, e.Values().Get(i).Number())
	}
	return names
}
