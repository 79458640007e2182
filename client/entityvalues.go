package client

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// Payload is the encoded data of a command, a reply or a state.
type Payload struct {
	// ContentType is application/json (the default), application/protobuf, or any other media type.
	ContentType string `json:"content_type,omitempty"`
	// Type is the name of the data's type. For Protobuf, it is the full name of the message.
	Type string `json:"type,omitempty"`
	Data []byte `json:"data,omitempty"`
}

// PayloadOf encodes a value: a Protobuf message as Protobuf, a byte slice as is, and anything else as JSON. It returns
// an empty Payload for nil, and warns once of a field that the JSON does not fully contain. Errors have [CodeInvalid].
func PayloadOf(v any) (Payload, error) { return payloadOf(v, "data", valuePolicy{}) }

// PayloadOf is like the function [PayloadOf], but applies the client's options Strict and Logger.
func (c *Client) PayloadOf(v any) (Payload, error) { return payloadOf(v, "data", c.valuePolicy()) }

// payloadOf encodes a value whose receiver's type is unknown. name is the start of its fields' paths.
func payloadOf(v any, name string, policy valuePolicy) (Payload, error) {
	if v == nil {
		return Payload{}, nil
	}
	f, err := cachedCodec(reflect.TypeOf(v))
	if err != nil {
		return Payload{}, encodingError(err)
	}
	p, _, err := f.payload(v, name, false, policy)
	return p, err
}

func encodingError(err error) *Error {
	e := &Error{Code: CodeInvalid, Message: "cannot encode value: " + err.Error(), cause: err}
	if problem, ok := errors.AsType[*valueError](err); ok {
		e.Details = map[string]string{"field": problem.field()}
	}
	return e
}

// Into decodes the payload into v, which must be a Protobuf message or a pointer to a value that JSON can decode.
// Errors have [CodeInvalid].
func (p Payload) Into(v any) error { return readInto(p.ContentType, p.Data, v) }

// readInto decodes data into v, which must be a pointer.
func readInto(contentType string, data []byte, v any) error {
	f, err := cachedCodec(reflect.TypeOf(v))
	if err == nil && f.typ.Kind() != reflect.Pointer {
		err = fmt.Errorf("%v is not a pointer", f.typ)
	}
	if err == nil {
		err = f.fill(contentType, data, v)
	}
	if err != nil {
		return &Error{Code: CodeInvalid, Message: "cannot decode data: " + err.Error(), cause: err}
	}
	return nil
}

// EntityState is an entity's state, as encoded by its handler.
type EntityState struct {
	Type        string `json:"type,omitempty"`
	Version     uint32 `json:"version,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Data        []byte `json:"data,omitempty"`
	// Revision is the revision of the last event that the state includes.
	Revision uint64 `json:"revision"`
}

// Into decodes the state, like [Payload.Into].
func (s EntityState) Into(v any) error { return readInto(s.ContentType, s.Data, v) }

func stateOf(m *gestav1.EntityState) EntityState {
	return EntityState{Type: m.GetType(), Version: m.GetVersion(), ContentType: m.GetContentType(), Data: m.GetData(), Revision: m.GetRevision()}
}

// Command encodes a value of a registered command type, for use with [Client.Execute]. The caller can set further
// fields on the result. Errors have [CodeInvalid].
func (d *Entity[S, C, E]) Command(key string, command C) (Command, error) {
	return d.command(key, command, valuePolicy{})
}

func (d *Entity[S, C, E]) command(key string, command C, policy valuePolicy) (Command, error) {
	m, err := d.modelOf()
	if err != nil {
		return Command{}, err
	}
	t := reflect.TypeOf(command)
	name := m.names[t]
	if name == "" {
		return Command{}, &Error{Code: CodeInvalid, Message: fmt.Sprintf("%v is not registered as exactly one command of %s", t, m.Kind)}
	}
	p, change, err := m.commands[name].payload(command, "data", true, m.policy(policy))
	c := Command{Kind: m.Kind, Key: key, Name: name, Payload: p, definedVersion: &m.StateVersion}
	if change != nil {
		c.changed = &changedPayload{data: p.Data, change: change}
	}
	return c, err
}

// ReadCommand decodes a command as the handler does. If the name is not registered or the data is malformed, the error
// is the [Rejection] with which the handler would respond.
func (d *Entity[S, C, E]) ReadCommand(name string, p Payload) (command C, err error) {
	m, err := d.modelOf()
	if err != nil {
		return command, err
	}
	_, command, err = m.readCommand(&handling.Command{Name: name, Payload: &handling.Payload{ContentType: p.ContentType, Type: p.Type, Data: p.Data}})
	return command, err
}

// Send encodes and executes a command. id is its idempotency key; if it is empty, only the client's own retries are
// deduplicated. It returns the same errors as [Client.Execute].
func (d *Entity[S, C, E]) Send(ctx context.Context, c *Client, key string, command C, id string) (Outcome, error) {
	call, err := d.command(key, command, c.valuePolicy())
	if err != nil {
		return Outcome{}, err
	}
	call.ID = id
	return c.Execute(ctx, call)
}

// State returns an entity's decoded state and its revision. It prefers a build that writes d.StateVersion.
// It returns the same errors as [Client.State].
func (d *Entity[S, C, E]) State(ctx context.Context, c *Client, key string, opts ...StateOption) (s S, revision uint64, err error) {
	r, err := c.statePreferring(ctx, d.Kind, key, d.StateVersion, opts)
	if err != nil {
		return s, 0, err
	}
	s, err = d.ReadState(r.EntityState)
	return s, r.Revision, err
}

// ReadState decodes a state of the current or an older version. Errors have [CodeInvalid].
func (d *Entity[S, C, E]) ReadState(from EntityState) (s S, err error) {
	m, err := d.modelOf()
	if err != nil {
		return s, err
	}
	if s, err = m.readState(from.Type, from.Version, from.ContentType, from.Data); err != nil {
		return s, decodingError(err)
	}
	return s, nil
}

// WriteState encodes a state as it is stored in a snapshot.
func (d *Entity[S, C, E]) WriteState(s S) (EntityState, error) {
	m, err := d.modelOf()
	if err != nil {
		return EntityState{}, err
	}
	e, err := m.appendState(nil, s)
	if err == nil {
		err = m.policy(valuePolicy{}).admit(&m.state, e.change)
	}
	if err != nil {
		return EntityState{}, encodingError(err)
	}
	return EntityState{Type: m.stateType(), Version: m.StateVersion, ContentType: m.state.content, Data: e.data}, nil
}

// ReadEvent decodes an event of the entity's stream, for example in a read model that follows the topic. It fails for a
// tombstone (type gesta.deleted). Errors have [CodeInvalid].
func (d *Entity[S, C, E]) ReadEvent(r *Recorded) (e E, err error) {
	m, err := d.modelOf()
	if err != nil {
		return e, err
	}
	if e, err = m.readEvent(r); err != nil {
		return e, decodingError(err)
	}
	return e, nil
}

// WriteEvent encodes an event as the handler does, without calling Envelope.
func (d *Entity[S, C, E]) WriteEvent(e E) (into Event, err error) {
	m, err := d.modelOf()
	if err != nil {
		return into, err
	}
	if _, _, err = m.writeEvent(e, &into, nil, m.policy(valuePolicy{})); err != nil {
		return into, encodingError(err)
	}
	return into, nil
}

// WriteReply encodes a reply as the handler does. It is intended for test kits. Errors have [CodeInvalid].
func (d *Entity[S, C, E]) WriteReply(reply any) (Payload, error) {
	return payloadOf(reply, "reply", valuePolicy{strict: d.Strict})
}

// NewState returns the state of an entity without events.
func (d *Entity[S, C, E]) NewState() (s S, err error) {
	m, err := d.modelOf()
	if err != nil {
		return s, err
	}
	return m.initialState(), nil
}

func decodingError(err error) *Error {
	return &Error{Code: CodeInvalid, Message: err.Error(), cause: err}
}
