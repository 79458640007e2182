package registry

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// stateWrapper is the type of Chief of State's states. Its field 1 has the application's state, as an Any.
const stateWrapper = "chief_of_state.v1.StateWrapper"

// PayloadAsJSON converts a Protobuf state or reply of a topic's entity to JSON, and returns p if it cannot. A topic
// without a descriptor set is converted only for expressions, because a schema of an event must not change how clients
// receive states.
func (b *Registry) PayloadAsJSON(topic string, p event.Payload, forExpressions bool) event.Payload {
	e := b.current()
	if !e.messages || !isProtobuf(p.ContentType) || (e.described[topic] == nil && !forExpressions) {
		return p
	}
	name, data := unwrap(p)
	m := e.messageNamed(topic, name)
	if m == nil {
		return p
	}
	var text []byte
	err := errs.Guard(func() error {
		if forExpressions {
			text, _ = m.DecodeForExpressions(data)
		} else {
			text, _ = m.JSON(data, false)
		}
		return nil
	})
	if err != nil || len(text) == 0 {
		return p
	}
	return event.Payload{ContentType: typeJSON, Type: p.Type, Data: text}
}

// unwrap returns the name and the encoding of the application's message in a payload. The name is empty if the payload
// is malformed.
func unwrap(p event.Payload) (name string, data []byte) {
	if p.Type != stateWrapper {
		return p.Type, p.Data
	}
	var firstField wrapperspb.BytesValue
	var state anypb.Any
	if proto.Unmarshal(p.Data, &firstField) != nil || proto.Unmarshal(firstField.Value, &state) != nil {
		return "", nil
	}
	return state.TypeUrl[strings.LastIndexByte(state.TypeUrl, '/')+1:], state.Value
}

// messageNamed returns a message from a topic's schemas, or else from its descriptor set or the well-known types.
func (e *snapshot) messageNamed(topic, name string) *schema.Message {
	if t := e.topics[topic]; t != nil && t.messages[name] != nil {
		return t.messages[name]
	}
	d := e.described[topic]
	m := d.message(name)
	if m == nil && d != nil {
		m, _ = d.set.Message(name)
	}
	return m
}

// addMessages records a schema's messages by name. A higher version replaces a lower one.
func (t *topic) addMessages(c *Schema) {
	for _, version := range c.Versions() {
		if f, is := c.versions[version].(messageForm); is {
			t.messages[string(f.Descriptor().FullName())] = f.Message
		}
	}
}

// DescriptorSet returns the descriptor set that is registered for a topic, or nil.
func (b *Registry) DescriptorSet(topic string) *schema.Set {
	if d := b.current().described[topic]; d != nil {
		return d.set
	}
	return nil
}

// HasMessages reports whether a topic's descriptor set or schemas describe any Protobuf message.
func (b *Registry) HasMessages(topic string) bool {
	e := b.current()
	t := e.topics[topic]
	return e.described[topic] != nil || (t != nil && len(t.messages) > 0)
}
