package rpc

import (
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/cost"
)

// Codec passes the bytes of hot messages through, and leaves all others to the protobuf codec.
type Codec struct {
	proto encoding.CodecV2
	pool  mem.BufferPool
}

// NewCodec returns a codec that takes memory for what comes in from pool.
func NewCodec(pool mem.BufferPool) Codec {
	return Codec{proto: encoding.GetCodecV2(protocodec.Name), pool: pool}
}

// Received takes a message as it comes. Free it when its bytes are no longer needed.
type Received struct {
	buffer mem.Buffer
}

// Bytes is the message, valid until Free.
func (r *Received) Bytes() []byte { return r.buffer.ReadOnlyData() }

// Free gives the memory back. It may be called again.
func (r *Received) Free() {
	if r.buffer != nil {
		r.buffer.Free()
		r.buffer = nil
	}
}

// Encoded is a message that is encoded already. Sending frees it.
type Encoded struct {
	buffer mem.Buffer
}

// Encode returns the message in b, whose memory goes back to pool.
func Encode(b *[]byte, pool mem.BufferPool) Encoded { return Encoded{mem.NewBuffer(b, pool)} }

// Bytes is the message, valid until it is sent or freed.
func (e Encoded) Bytes() []byte { return e.buffer.ReadOnlyData() }

// Free gives up a message that is not sent.
func (e Encoded) Free() { e.buffer.Free() }

// Marshal is that of encoding.CodecV2.
func (c Codec) Marshal(v any) (mem.BufferSlice, error) {
	if e, ok := v.(Encoded); ok {
		return mem.BufferSlice{e.buffer}, nil
	}
	return c.proto.Marshal(v)
}

// Unmarshal is that of encoding.CodecV2.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	if r, ok := v.(*Received); ok {
		r.buffer = data.MaterializeToBuffer(c.pool)
		return nil
	}
	buffer := data.MaterializeToBuffer(c.pool)
	defer buffer.Free()
	return c.decode(buffer, v)
}

// decode unmarshals a message, unless it has so many elements that decoding it would exhaust memory.
func (c Codec) decode(buffer mem.Buffer, v any) error {
	if m, ok := v.(proto.Message); ok {
		if err := cost.CheckProto(buffer.ReadOnlyData(), m.ProtoReflect().Descriptor(), cost.MaxMessage, nil); err != nil {
			return err
		}
	}
	return c.proto.Unmarshal(mem.BufferSlice{buffer}, v)
}

// Name is that of the protobuf codec, whose bytes these are.
func (Codec) Name() string { return protocodec.Name }
