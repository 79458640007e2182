package admin

import (
	"encoding/json"
	"reflect"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
)

// ResponseJSON returns the value that encoding/json should write for a response, or nil if the response has no fields.
// For a list, next is the URL of the next page.
func (c *Call) ResponseJSON(resp proto.Message, next string) any {
	m, whole := resp.ProtoReflect(), c.response.bodyField
	switch {
	case whole != nil && isJSON(whole):
		return json.RawMessage(m.Get(whole).Bytes())
	case whole != nil:
		m = m.Get(whole).Message()
	case len(c.response.fields) == 0:
		return nil
	}
	v := reflect.New(c.response.goType).Elem()
	encodeFields(v, m, c.response.fields)
	for i, f := range c.response.fields {
		if isMore(f) {
			v.Field(i).SetString(next)
		}
	}
	return v.Interface()
}

// JSON returns the value that encoding/json should write for a message.
func JSON(m proto.Message) any {
	fields := fieldsOf(m.ProtoReflect().Descriptor())
	v := reflect.New(structOf(fields)).Elem()
	encodeFields(v, m.ProtoReflect(), fields)
	return v.Interface()
}

// LastListItem returns the first field of a list's last element, if the list has more pages.
func LastListItem(resp proto.Message) (name string, more bool) {
	m := resp.ProtoReflect()
	f := m.Descriptor().Fields().ByName("more")
	if f == nil || !isMore(f) || !m.Get(f).Bool() {
		return "", false
	}
	list := m.Get(m.Descriptor().Fields().Get(0)).List()
	last := list.Get(list.Len() - 1).Message()
	return last.Get(last.Descriptor().Fields().Get(0)).String(), true
}

// encodeFields copies the fields of a message to the members of a struct.
func encodeFields(members reflect.Value, m protoreflect.Message, fields []protoreflect.FieldDescriptor) {
	for i, f := range fields {
		if !isMore(f) {
			encodeField(members.Field(i), m, f)
		}
	}
}

func encodeField(to reflect.Value, m protoreflect.Message, f protoreflect.FieldDescriptor) {
	v := m.Get(f)
	switch {
	case f.IsMap():
		to.Set(reflect.MakeMap(to.Type()))
		v.Map().Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
			one := reflect.New(to.Type().Elem()).Elem()
			encodeValue(one, v, f.MapValue())
			to.SetMapIndex(reflect.ValueOf(key.Interface()), one)
			return true
		})
	case f.IsList():
		list := v.List()
		to.Set(reflect.MakeSlice(to.Type(), list.Len(), list.Len()))
		for i := range list.Len() {
			encodeValue(to.Index(i), list.Get(i), f)
		}
	case f.HasPresence() && !m.Has(f):
	case to.Kind() == reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		encodeValue(to.Elem(), v, f)
	default:
		encodeValue(to, v, f)
	}
}

func encodeValue(to reflect.Value, v protoreflect.Value, f protoreflect.FieldDescriptor) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		encodeMessage(to, v.Message())
	case protoreflect.EnumKind:
		to.SetString(enumName(f.Enum(), v.Enum()))
	case protoreflect.Fixed64Kind:
		to.SetString(strconv.FormatUint(v.Uint(), 16))
	case protoreflect.BytesKind:
		to.SetBytes(append([]byte{}, v.Bytes()...))
	default:
		to.Set(reflect.ValueOf(v.Interface()))
	}
}

func encodeMessage(to reflect.Value, m protoreflect.Message) {
	switch m := m.Interface().(type) {
	case *timestamppb.Timestamp:
		to.Set(reflect.ValueOf(m.AsTime()))
	case *durationpb.Duration:
		to.SetFloat(m.AsDuration().Seconds())
	case *gestav1.RecordedEvent:
		to.SetBytes(cloudEvent(m))
	case *gestav1.EntityState:
		to.SetBytes(entityStateJSON(m))
	default:
		encodeFields(to, m.ProtoReflect(), fieldsOf(m.ProtoReflect().Descriptor()))
	}
}

// cloudEvent encodes an event as a CloudEvent, as webhooks receive it, but with its caller.
func cloudEvent(m *gestav1.RecordedEvent) []byte {
	var r eventwire.Recorded
	b, err := proto.Marshal(m)
	if err == nil {
		err = eventwire.AliasRecorded(b, &r)
	}
	if err == nil {
		b, err = cloudevents.AppendJSONWithCaller(nil, &r)
	}
	if err != nil {
		return []byte("null") // does not happen for events from the log
	}
	return b
}

// entityStateJSON encodes a state as GET /v1/entities does: JSON data unchanged, and other data in base64.
func entityStateJSON(m *gestav1.EntityState) []byte {
	state := struct {
		Type        string          `json:"type,omitempty"`
		Version     uint32          `json:"version,omitempty"`
		ContentType string          `json:"content_type"`
		Data        json.RawMessage `json:"data,omitempty"`
		DataBase64  []byte          `json:"data_base64,omitempty"`
		Revision    uint64          `json:"revision"`
	}{Type: m.GetType(), Version: m.GetVersion(), ContentType: m.GetContentType(), Revision: m.GetRevision()}
	if state.ContentType == "" {
		state.ContentType = jsondata.TypeJSON
	}
	if jsondata.IsType(state.ContentType) {
		state.Data = jsondata.Value(m.GetData())
	}
	if state.Data == nil {
		state.DataBase64 = m.GetData()
	}
	b, err := json.Marshal(&state)
	if err != nil {
		return []byte("null") // unreachable: Data is valid JSON
	}
	return b
}

// enumName returns an enum value's name in lowercase and without its prefix, such as "paused" for
// SUBSCRIPTION_STATE_PAUSED.
func enumName(e protoreflect.EnumDescriptor, n protoreflect.EnumNumber) string {
	v := e.Values().ByNumber(n)
	if v == nil {
		return strconv.Itoa(int(n)) // a value from a newer server
	}
	zero := string(e.Values().ByNumber(0).Name()) // buf lint requires this name to end in _UNSPECIFIED
	return strings.ToLower(strings.TrimPrefix(string(v.Name()), strings.TrimSuffix(zero, "UNSPECIFIED")))
}
