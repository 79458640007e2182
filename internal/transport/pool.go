package transport

import (
	"github.com/gesta-db/gesta/api/buffers"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// pool holds frames: a few messages, a usual batch, a chunk of a file, and the largest that are common.
var pool = buffers.New(4<<10, 16<<10, 64<<10, 320<<10, 1<<20+64<<10, 4<<20)

// newFrame gives room for a frame of about n bytes; the frame may grow beyond.
func newFrame(n int) *[]byte {
	b := pool.Get(n)
	*b = (*b)[:0]
	return b
}

func sealed(b *[]byte) rpc.Encoded { return rpc.Encode(b, pool) }
