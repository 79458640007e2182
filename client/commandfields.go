package client

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// Limits of the paths that a command declares. A type that exceeds them, such as a recursive one, is declared to the
// greatest depth that fits, and accepts any value below it.
const (
	maxFieldDepth      = 16
	maxFieldPaths      = 4096
	maxFieldPathBytes  = 1024
	maxFieldTotalBytes = 32 << 10
)

// noField is declared for a nested object without fields, because a path that ends at the object would accept any.
const noField = "_gesta_none"

var fieldEscaper = strings.NewReplacer(`\`, `\\`, ".", `\.`, "[", `\[`, "]", `\]`, "*", `\*`)

// commandFields describes the fields that a handler reads from a command's data.
type commandFields struct {
	declared *gestav1.CommandFields
	shape    *jsonShape
	message  protoreflect.MessageDescriptor // replaces shape for Protobuf
}

// jsonShape describes the JSON that a type decodes. It can be cyclic. The nil shape accepts any value.
type jsonShape struct {
	members map[string]*jsonShape // of a struct
	values  *jsonShape            // of a map
	items   *jsonShape            // of a slice or an array
}

// commandFieldsOf returns the fields of a command or event type, or nil if they cannot be listed.
func commandFieldsOf(c *valueCodec) *commandFields {
	switch {
	case c.encoding == asProtobuf: // the server reads the descriptor
		return &commandFields{declared: &gestav1.CommandFields{}, message: c.message}
	case c.encoding == asBytes || jsonTypeOf(c.elem).unmarshals:
		return nil
	}
	shape := shapeOf(c.elem, map[reflect.Type]*jsonShape{})
	for depth := maxFieldDepth; depth > 0; depth-- {
		var list pathList
		list.add(shape, "", depth)
		if !list.overflow {
			return &commandFields{declared: &gestav1.CommandFields{Paths: list.paths, IgnoreCase: true}, shape: shape}
		}
	}
	return nil
}

// shapeOf returns the shape of t. known holds the types that have been visited.
func shapeOf(t reflect.Type, known map[reflect.Type]*jsonShape) *jsonShape {
	if s, ok := known[t]; ok || jsonTypeOf(t).unmarshals {
		return s
	}
	s := &jsonShape{}
	switch t.Kind() {
	case reflect.Pointer:
		return shapeOf(t.Elem(), known)
	case reflect.Struct:
		known[t] = s
		s.members = map[string]*jsonShape{}
		for _, f := range jsonTypeOf(t).fields {
			if f.role == fieldStored {
				s.members[f.key] = shapeOf(f.Type, known)
			}
		}
	case reflect.Map:
		known[t] = s
		s.values = shapeOf(t.Elem(), known)
	case reflect.Slice, reflect.Array:
		known[t] = s
		s.items = shapeOf(t.Elem(), known)
	}
	if s.members == nil && s.values == nil && s.items == nil {
		delete(known, t)
		return nil
	}
	return s
}

// pathList collects the paths of a shape, until they exceed a limit.
type pathList struct {
	paths    []string
	size     int
	overflow bool
}

// add adds the paths of a value, to the given depth. In path, a period precedes each name.
func (l *pathList) add(s *jsonShape, path string, depth int) {
	switch {
	case l.overflow:
	case s == nil && path == "":
		l.add(nil, "*", 0)
	case s == nil || depth == 0:
		l.paths = append(l.paths, strings.TrimPrefix(path, "."))
		l.size += len(path)
		l.overflow = len(path) > maxFieldPathBytes || len(l.paths) > maxFieldPaths || l.size > maxFieldTotalBytes
	case s.items != nil:
		l.add(s.items, path+"[]", depth-1)
	case s.values != nil:
		l.add(s.values, path+".*", depth-1)
	case len(s.members) == 0 && path != "":
		l.add(nil, path+"."+noField, 0)
	default:
		for _, name := range slices.Sorted(maps.Keys(s.members)) {
			l.add(s.members[name], path+"."+fieldEscaper.Replace(name), depth-1)
		}
	}
}

// covers reports whether the handler is known to read every field of a payload. f may be nil.
func (f *commandFields) covers(p *Payload) bool {
	isJSON := p.ContentType == typeJSON || p.ContentType == "" || jsondata.IsType(p.ContentType)
	switch {
	case f == nil:
		return false
	case len(p.Data) == 0:
		return true
	case f.message != nil:
		return !isJSON && messageCovers(f.message, p.Data, protowire.DefaultRecursionLimit)
	}
	return isJSON && jsondata.Valid(p.Data) && f.shape.covers(bytes.TrimSpace(p.Data))
}

// covers reports whether the shape has every field of a valid JSON value.
func (s *jsonShape) covers(value []byte) bool {
	switch {
	case s == nil:
	case value[0] == '[':
		items, _ := jsonwalk.List(value)
		for item, ok := items.Next(); ok; item, ok = items.Next() {
			if !s.items.covers(item) {
				return false
			}
		}
	case value[0] == '{':
		members, _ := jsonwalk.Object(value)
		for name, member, ok := members.Next(); ok; name, member, ok = members.Next() {
			below, declared := s.member(name)
			if !declared || !below.covers(member) {
				return false
			}
		}
	}
	return true
}

// member returns the shape of an object's member, which it finds as encoding/json does.
func (s *jsonShape) member(name []byte) (_ *jsonShape, declared bool) {
	if below, ok := s.members[string(name)]; ok {
		return below, true
	}
	for key, below := range s.members {
		if strings.EqualFold(key, string(jsonwalk.UnquoteName(name))) {
			return below, true
		}
	}
	return s.values, s.members == nil
}

// messageCovers reports whether a message type has every field of encoded data.
func messageCovers(m protoreflect.MessageDescriptor, data []byte, depth int) bool {
	for len(data) > 0 {
		number, wireType, length := protowire.ConsumeField(data)
		field := m.Fields().ByNumber(number)
		if length < 0 || field == nil || depth == 0 {
			return false
		}
		if wireType == protowire.BytesType && field.Message() != nil {
			_, _, tagLength := protowire.ConsumeTag(data)
			nested, _ := protowire.ConsumeBytes(data[tagLength:])
			if !messageCovers(field.Message(), nested, depth-1) {
				return false
			}
		}
		data = data[length:]
	}
	return true
}
