package peer

import (
	"encoding/json"

	"google.golang.org/protobuf/proto"
)

// Body is implemented by the pointer to a request or response that has its own encoding.
type Body interface {
	MarshalPeer() ([]byte, error)
	UnmarshalPeer(body []byte) error
}

// Raw is a request or response that is sent unchanged.
type Raw []byte

// MarshalPeer returns r.
func (r *Raw) MarshalPeer() ([]byte, error) { return *r, nil }

// UnmarshalPeer sets r to body.
func (r *Raw) UnmarshalPeer(body []byte) error {
	*r = body
	return nil
}

// Empty is a request or response without a body.
type Empty struct{}

// MarshalPeer returns no bytes.
func (*Empty) MarshalPeer() ([]byte, error) { return nil, nil }

// UnmarshalPeer ignores the body, so that a later version can add one.
func (*Empty) UnmarshalPeer([]byte) error { return nil }

func encode[T any](v T) ([]byte, error) {
	if b, ok := any(&v).(Body); ok {
		return b.MarshalPeer()
	}
	if m, ok := any(v).(proto.Message); ok {
		return proto.Marshal(m)
	}
	return json.Marshal(v)
}

func decode[T any](body []byte) (v T, err error) {
	if b, ok := any(&v).(Body); ok {
		err = b.UnmarshalPeer(body)
	} else if m, ok := any(v).(proto.Message); ok {
		m = m.ProtoReflect().Type().New().Interface()
		v, err = m.(T), proto.Unmarshal(body, m)
	} else {
		err = json.Unmarshal(body, &v)
	}
	return v, err
}
