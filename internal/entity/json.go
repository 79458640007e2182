package entity

import (
	"cmp"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

const (
	// Content types of payloads.
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
)

// Descriptors provides the Protobuf messages that are registered for topics.
type Descriptors interface {
	// PayloadAsJSON converts a state or reply to JSON, or returns it unchanged.
	PayloadAsJSON(topic string, p event.Payload, forExpressions bool) event.Payload
	// DescriptorSet returns a topic's descriptor set, or nil.
	DescriptorSet(topic string) *schema.Set
	// HasMessages reports whether any message is registered for a topic.
	HasMessages(topic string) bool
}

// The values of process.States. Neither is empty, or release 0.7 would assume that the node lacks package int64mark.
const (
	describedStates = "described" // the handler has sent the descriptors of its state
	otherStates     = "other"
)

// stateEncoding returns the value of process.States.
func (k *KindConfig) stateEncoding() string {
	if k.Schema.Has(k.State) {
		return describedStates
	}
	return otherStates
}

// isJSON reports whether a content type is JSON, which is the default.
func isJSON(contentType string) bool { return contentType == "" || jsondata.IsType(contentType) }

// encodePayload returns a command's payload in the encoding that the handler expects. It converts JSON to the Protobuf
// message typ if the handler has described that message. The conversion is repeated for each handler, since builds may
// describe the message differently; deduplication uses the caller's original payload. An error is errs.Invalid and
// names the field. For a handler that declares no commands, a qualified command name selects a registered message.
func (b *binding) encodePayload(call *Call, typ string, registered Descriptors) (*event.Payload, error) {
	if b.conf.Commands == nil && b.conf.Schema == nil && strings.Contains(call.Command, ".") {
		typ = call.Command
	}
	if typ == "" || !isJSON(call.Payload.ContentType) {
		return &call.Payload, nil
	}
	data, ok, err := b.conf.Schema.Encode(typ, call.Payload.Data)
	if !ok && registered != nil {
		data, ok, err = registered.DescriptorSet(call.Kind).Encode(typ, call.Payload.Data)
	}
	if !ok {
		return &call.Payload, nil
	}
	return &event.Payload{ContentType: typeProtobuf, Type: typ, Data: data}, err
}

// stateVersion identifies one version of a kind's state. Its descriptors may name the same field differently than those
// of another version.
type stateVersion struct {
	kind    string
	version uint32
}

// ConvertToJSON converts the reply and the state in a call's outcome to JSON, if they are Protobuf messages for which
// there are descriptors. It prefers those of the handler that served the call, because another build may lack
// some fields. It leaves other payloads unchanged.
func (d *Dispatcher) ConvertToJSON(call *Call) {
	conf, ok := d.configs.Load(call.Kind)
	if !ok {
		return
	}
	kind := cmp.Or(call.servedBy, conf.(*KindConfig))
	o := &call.Outcome
	if o.Reply != nil {
		reply := *o.Reply
		if reply.Type == "" {
			reply.Type = kind.Commands[call.Command].ReplyType
		}
		reply = payloadAsJSON(kind.Schema, reply, false)
		reply = d.RegisteredAsJSON(call.Kind, reply, false)
		o.Reply = &reply
	}
	if o.State != nil {
		if writer, ok := d.writers.Load(stateVersion{call.Kind, o.State.Version}); ok && kind.Version != o.State.Version {
			kind = writer.(*KindConfig)
		}
		state := payloadAsJSON(kind.Schema, o.State.Payload, call.ForExpressions)
		if !call.ForExpressions {
			state = d.RegisteredAsJSON(call.Kind, state, false)
		}
		o.State = &event.State{Version: o.State.Version, Payload: state}
	}
}

// RegisteredAsJSON converts a Protobuf payload with the descriptors that are registered for a kind, if possible.
func (d *Dispatcher) RegisteredAsJSON(kind string, p event.Payload, forExpressions bool) event.Payload {
	if d.cfg.Descriptors == nil || isJSON(p.ContentType) {
		return p
	}
	return d.cfg.Descriptors.PayloadAsJSON(kind, p, forExpressions)
}

// AllowsRecreate reports whether the newest handler of a kind allows deleted entities to be recreated (the new_life
// option).
func (d *Dispatcher) AllowsRecreate(kind string) bool {
	conf, ok := d.configs.Load(kind)
	return ok && conf.(*KindConfig).AllowRecreate
}

// DescribedEvents returns the Protobuf descriptors of a kind's event types, as sent by its newest handler.
func (d *Dispatcher) DescribedEvents(kind string) (all []*gestav1.DescribedEvent) {
	k, ok := d.configs.Load(kind)
	if !ok {
		return nil
	}
	conf := k.(*KindConfig)
	for name, e := range conf.Events {
		if !conf.Schema.Has(e.Type) {
			continue
		}
		if only, err := conf.Schema.Subset(e.Type); err == nil {
			all = append(all, &gestav1.DescribedEvent{Type: name, Versions: e.Versions, Message: e.Type, Descriptors: only})
		}
	}
	return all
}

// StateAsJSON returns a state as JSON, or false if this node cannot convert it. It uses the descriptors of a handler that
// writes its version or, if no node has such a handler, of the newest. The registered descriptors come last.
func (d *Dispatcher) StateAsJSON(kind string, s *event.State, forExpressions bool) (*event.State, bool) {
	if isJSON(s.ContentType) {
		return s, true
	}
	k, ok := d.writers.Load(stateVersion{kind, s.Version})
	if !ok && slices.Contains(d.Deployment(kind).StateVersions, s.Version) {
		return nil, false
	}
	if !ok {
		k, ok = d.configs.Load(kind)
	}
	p := s.Payload
	if ok {
		p = payloadAsJSON(k.(*KindConfig).Schema, p, forExpressions)
	}
	p = d.RegisteredAsJSON(kind, p, forExpressions)
	return &event.State{Version: s.Version, Payload: p}, isJSON(p.ContentType)
}

// payloadAsJSON converts a Protobuf payload to JSON with the descriptors in s. It returns p unchanged if p is already
// JSON or cannot be decoded.
func payloadAsJSON(s *schema.Set, p event.Payload, forExpressions bool) event.Payload {
	if isJSON(p.ContentType) {
		return p
	}
	decode := s.Decode
	if forExpressions {
		decode = s.DecodeForExpressions
	}
	text, ok := decode(p.Type, p.Data)
	if !ok {
		return p
	}
	return event.Payload{ContentType: typeJSON, Type: p.Type, Data: text}
}
