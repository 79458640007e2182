package codec

import (
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	// Protobuf is the content type of all events and states.
	Protobuf = "application/protobuf"
	// StateType is the type of every state.
	StateType = "chief_of_state.v1.StateWrapper"

	typeURLPrefix = "type.googleapis.com/"
	// typeURLKey is the metadata key for a type URL that cannot be derived from the event type.
	typeURLKey = "type_url"
	// unnamedType is the event type used when the type URL contains no usable message name.
	unnamedType = "google.protobuf.Any"
	maxTypeLen  = 256
)

// MessageName returns the full message name in a type URL, which is the part after the last slash.
func MessageName(url string) string { return url[strings.LastIndexByte(url, '/')+1:] }

// TypeURL returns the default type URL for a full message name.
func TypeURL(name string) string { return typeURLPrefix + name }

// EventType returns the event or command type for a message: its full name if that is a valid type, otherwise
// google.protobuf.Any.
func EventType(msg *anypb.Any) string {
	name := MessageName(msg.GetTypeUrl())
	if name == "" || len(name) > maxTypeLen || !utf8.ValidString(name) || strings.HasPrefix(name, "gesta.") {
		return unnamedType
	}
	return name
}

// EncodeEvent converts a Chief of State event to a Gesta event. The time comes from meta. String headers become
// metadata, so that other tools can read them.
func EncodeEvent(id string, msg *anypb.Any, meta *cospb.MetaData) *gestav1.Event {
	e := &gestav1.Event{
		Id: id, Type: EventType(msg), ContentType: Protobuf, Data: msg.GetValue(), Time: meta.GetRevisionDate(), Metadata: stringHeaders(meta),
	}
	if msg.GetTypeUrl() != typeURLPrefix+e.Type {
		e.Metadata[typeURLKey] = msg.GetTypeUrl()
	}
	return e
}

// stringHeaders returns the string headers in meta. Repeated values are joined with commas, as in HTTP.
func stringHeaders(meta *cospb.MetaData) map[string]string {
	all := map[string]string{}
	for _, h := range meta.GetHeaders() {
		if _, text := h.GetValue().(*cospb.Header_StringValue); !text || h.GetKey() == "" || h.GetKey() == typeURLKey {
			continue
		}
		if before, repeated := all[h.GetKey()]; repeated {
			all[h.GetKey()] = before + ", " + h.GetStringValue()
		} else {
			all[h.GetKey()] = h.GetStringValue()
		}
	}
	return all
}

// DecodeEvent reconstructs the message that the handler returned. It is the inverse of EncodeEvent.
func DecodeEvent(e *gestav1.Event) *anypb.Any {
	url, ok := e.GetMetadata()[typeURLKey]
	if !ok {
		url = typeURLPrefix + e.GetType()
	}
	return &anypb.Any{TypeUrl: url, Value: e.GetData()}
}

// EncodeState encodes a state and its metadata as a snapshot.
func EncodeState(state *anypb.Any, meta *cospb.MetaData) (*handling.State, error) {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(&cospb.StateWrapper{State: state, Meta: meta})
	return &handling.State{Payload: handling.Payload{ContentType: Protobuf, Type: StateType, Data: data}}, err
}

// DecodeState decodes a state encoded by EncodeState or stored by Chief of State.
func DecodeState(data []byte) (*cospb.StateWrapper, error) {
	w := &cospb.StateWrapper{}
	return w, proto.Unmarshal(data, w)
}
