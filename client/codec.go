package client

import (
	"bytes"
	"fmt"

	"google.golang.org/grpc/mem"

	"github.com/gesta-db/gesta/api/buffers"
)

// rawCodec is a gRPC codec that passes encoded frames through. It uses the name "proto" because the frames are Protobuf
// on the wire.
type rawCodec struct{}

// receivePool buffers incoming HTTP/2 frames, which are at most 16 KiB, until their bytes are copied.
var receivePool = buffers.New(4<<10, 16<<10)

// outFrame is a frame to send. gRPC returns its buffer to framePool once the transport has written it.
type outFrame struct{ data *[]byte }

// inFrame receives a frame. If keep is set, each frame gets a new buffer; otherwise the buffer is reused.
type inFrame struct {
	data []byte
	keep bool
}

func (rawCodec) Name() string { return "proto" }

func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	f, ok := v.(*outFrame)
	if !ok {
		return nil, fmt.Errorf("expected a raw frame, got %T", v)
	}
	return mem.BufferSlice{mem.NewBuffer(f.data, framePool)}, nil
}

func (rawCodec) Unmarshal(in mem.BufferSlice, v any) error {
	f, ok := v.(*inFrame)
	if !ok {
		return fmt.Errorf("expected a raw frame, got %T", v)
	}
	n := in.Len()
	if f.keep || cap(f.data) < n {
		parts := make([][]byte, 0, 64)
		for _, b := range in {
			parts = append(parts, b.ReadOnlyData())
		}
		f.data = bytes.Join(parts, nil) // unlike make, it does not clear the memory first
		return nil
	}
	f.data = f.data[:n]
	in.CopyTo(f.data)
	return nil
}
