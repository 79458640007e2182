package rpc

import (
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// Codec passes pre-encoded and raw messages through unchanged, and delegates all others to the Protobuf codec.
type Codec struct {
	proto encoding.CodecV2
	pool  mem.BufferPool
}

// NewCodec returns a codec that allocates buffers for incoming messages from pool.
func NewCodec(pool mem.BufferPool) Codec {
	return Codec{proto: encoding.GetCodecV2(protocodec.Name), pool: pool}
}

// Received holds the raw bytes of an incoming message. Call Free when they are no longer needed.
type Received struct {
	buffer mem.Buffer
}

// Bytes returns the message, which is valid until Free is called.
func (r *Received) Bytes() []byte { return r.buffer.ReadOnlyData() }

// Free releases the buffer. It is idempotent.
func (r *Received) Free() {
	if r.buffer != nil {
		r.buffer.Free()
		r.buffer = nil
	}
}

// Encoded is a pre-encoded message. Sending it frees it.
type Encoded struct {
	buffer mem.Buffer
}

// Encode wraps the encoded message in b. The buffer returns to pool when the message is freed.
func Encode(b *[]byte, pool mem.BufferPool) Encoded { return Encoded{mem.NewBuffer(b, pool)} }

// Bytes returns the message, which is valid until it is sent or freed.
func (e Encoded) Bytes() []byte { return e.buffer.ReadOnlyData() }

// Free releases a message that will not be sent.
func (e Encoded) Free() { e.buffer.Free() }

// Marshal implements encoding.CodecV2.
func (c Codec) Marshal(v any) (mem.BufferSlice, error) {
	if e, ok := v.(Encoded); ok {
		return mem.BufferSlice{e.buffer}, nil
	}
	return c.proto.Marshal(v)
}

// Unmarshal implements encoding.CodecV2.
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

// Name returns the name of the Protobuf codec, because the wire format is the same.
func (Codec) Name() string { return protocodec.Name }
