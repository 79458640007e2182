// Package record maps Chief of State events and states to their stored form in Gesta.
//
// An event's type is the full name of its Protobuf message, and its data is the encoded message. A state is stored as a
// StateWrapper, as in Chief of State. The wrapper includes the metadata of the preceding event, because the handler of
// the next command receives both.
package record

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

	prefix = "type.googleapis.com/"
	// typeURL is the metadata key for a type URL that cannot be derived from the event type.
	typeURL = "type_url"
	// unnamed is the event type used when the type URL contains no usable message name.
	unnamed    = "google.protobuf.Any"
	maxTypeLen = 256
)

// Name returns the full message name in a type URL, which is the part after the last slash.
func Name(url string) string { return url[strings.LastIndexByte(url, '/')+1:] }

// URL returns the default type URL for a full message name.
func URL(name string) string { return prefix + name }

// Type returns the event or command type for a message: its full name if that is a valid type, otherwise
// google.protobuf.Any.
func Type(msg *anypb.Any) string {
	name := Name(msg.GetTypeUrl())
	if name == "" || len(name) > maxTypeLen || !utf8.ValidString(name) || strings.HasPrefix(name, "gesta.") {
		return unnamed
	}
	return name
}

// Event converts a Chief of State event to a Gesta event. The time comes from meta. String headers become metadata, so
// that other tools can read them.
func Event(id string, msg *anypb.Any, meta *cospb.MetaData) *gestav1.Event {
	e := &gestav1.Event{
		Id: id, Type: Type(msg), ContentType: Protobuf, Data: msg.GetValue(), Time: meta.GetRevisionDate(), Metadata: headers(meta),
	}
	if msg.GetTypeUrl() != prefix+e.Type {
		e.Metadata[typeURL] = msg.GetTypeUrl()
	}
	return e
}

// headers returns the string headers in meta. Repeated values are joined with commas, as in HTTP.
func headers(meta *cospb.MetaData) map[string]string {
	all := map[string]string{}
	for _, h := range meta.GetHeaders() {
		if _, text := h.GetValue().(*cospb.Header_StringValue); !text || h.GetKey() == "" || h.GetKey() == typeURL {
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

// Any reconstructs the message that the handler returned. It is the inverse of Event.
func Any(e *gestav1.Event) *anypb.Any {
	url, given := e.GetMetadata()[typeURL]
	if !given {
		url = prefix + e.GetType()
	}
	return &anypb.Any{TypeUrl: url, Value: e.GetData()}
}

// State encodes a state and its metadata as a snapshot.
func State(state *anypb.Any, meta *cospb.MetaData) (*handling.State, error) {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(&cospb.StateWrapper{State: state, Meta: meta})
	return &handling.State{Payload: handling.Payload{ContentType: Protobuf, Type: StateType, Data: data}}, err
}

// ReadState decodes a state encoded by State or stored by Chief of State.
func ReadState(data []byte) (*cospb.StateWrapper, error) {
	w := &cospb.StateWrapper{}
	return w, proto.Unmarshal(data, w)
}
