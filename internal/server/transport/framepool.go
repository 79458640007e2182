package transport

import (
	"github.com/gesta-db/gesta/api/buffers"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// pool holds frame buffers, sized for a few messages, a typical batch, a file chunk and the largest common frames.
var pool = buffers.New(4<<10, 16<<10, 64<<10, 320<<10, 1<<20+64<<10, 4<<20)

// newFrame returns an empty buffer for a frame of about n bytes. The frame may grow beyond that.
func newFrame(n int) *[]byte {
	b := pool.Get(n)
	*b = (*b)[:0]
	return b
}

// encoded wraps a frame from newFrame as a gRPC message. The buffer returns to the pool once it has been sent.
func encoded(b *[]byte) rpc.Encoded { return rpc.Encode(b, pool) }
