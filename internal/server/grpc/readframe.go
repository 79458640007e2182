package grpc

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/buffers"
	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// frameBytes is the size at which a batch is split into frames. It is twice the reader's target batch size, so most
	// batches fit in one frame. Frames stay below gRPC's default client limit of 4 MiB unless a single event is larger.
	frameBytes = 512 * limits.KiB
	// frameTrailer is the space reserved for a frame's fields other than events. bytesPerShard is added for each
	// additional shard in its position and head.
	frameTrailer  = 208
	bytesPerShard = 64
)

// pool holds frame buffers, sized for tailing readers, full batches and the largest frames.
var pool = buffers.New(4*limits.KiB, 16*limits.KiB, 32*limits.KiB, 320*limits.KiB, frameBytes+frameTrailer, 2*limits.MiB)

// framer encodes a reader's batches as frames.
type framer struct {
	send func(any) error
	// complete, if not nil, attaches data that the log stores separately, such as the snapshot, to an event.
	complete  func(recorded []byte) ([]byte, error)
	backwards bool
	started   bool
	shard     uint32 // shard of the previous frame
}

// batch sends one batch, in several frames if it is large. Each event's bytes are copied once, unchanged.
func (f *framer) batch(b event.Batch) error {
	for {
		events, size, err := f.next(b.Events)
		if err != nil {
			return err
		}
		n := len(events)
		frame := event.Batch{Events: events, Position: b.Position, Others: b.Others, Start: b.Start,
			ResolvedOffset: b.ResolvedOffset, Unmigrated: b.Unmigrated}
		b.Events, b.ResolvedOffset, b.Unmigrated = b.Events[n:], 0, event.Unmigrated{}
		last := len(b.Events) == 0
		if last {
			frame.Live = b.Live && n == 0
		} else if err := setFramePosition(&frame, b.Position); err != nil {
			return err
		}
		if err := f.frame(&frame, size); err != nil {
			return err
		}
		if last && b.Live && n > 0 { // the live marker gets its own frame
			return f.frame(&event.Batch{Position: b.Position, Others: b.Others, Live: true}, 0)
		}
		if last {
			return nil
		}
	}
}

// next returns the events of the next frame, at least one, and their encoded size.
func (f *framer) next(events [][]byte) (frame [][]byte, size int, err error) {
	if f.complete == nil {
		n, size := fit(events)
		return events[:n], size, nil
	}
	for _, e := range events {
		if e, err = f.complete(e); err != nil {
			return nil, 0, err
		}
		s := 1 + protowire.SizeBytes(len(e))
		if len(frame) > 0 && size+s > frameBytes {
			break
		}
		frame, size = append(frame, e), size+s
	}
	return frame, size, nil
}

// fit returns how many events fit in the next frame, at least one, and their encoded size.
func fit(events [][]byte) (n, size int) {
	for _, e := range events {
		s := 1 + protowire.SizeBytes(len(e))
		if n > 0 && size+s > frameBytes {
			break
		}
		n, size = n+1, size+s
	}
	return n, size
}

// setFramePosition sets the position of a frame that is not the last of its batch: at its last event or, for a backward
// read, just before it.
func setFramePosition(frame *event.Batch, batchEnd position.Position) error {
	var v eventwire.View
	if err := eventwire.ViewRecorded(frame.Events[len(frame.Events)-1], &v); err != nil {
		return fmt.Errorf("cannot decode stored event: %w", err)
	}
	frame.Position = batchEnd
	frame.Position.Offset = v.Offset
	if batchEnd.Offset < v.Offset {
		frame.Position.Offset--
	}
	return nil
}

func (f *framer) frame(b *event.Batch, size int) error {
	buffer := pool.Get(size + frameTrailer + bytesPerShard*len(b.Others))
	*buffer = f.appendFrame((*buffer)[:0], b)
	f.started, f.shard = true, b.Position.Shard
	return f.send(rpc.Encode(buffer, pool))
}

// finishBackwards sends the head of a backward read that has sent no frame. start may be nil. The frame has no other
// field, because a program that pages backward may stop at the first read without a position.
func (f *framer) finishBackwards(start *position.Position) error {
	if f.started || start == nil {
		return nil
	}
	frame, err := proto.Marshal(&gestav1.ReadResponse{Head: start.String()})
	if err != nil {
		return err
	}
	return f.send(rpc.Encode(&frame, pool))
}

// appendFrame appends a ReadResponse. It includes the shard and history if they differ from those of the last frame.
func (f *framer) appendFrame(dst []byte, b *event.Batch) []byte {
	r := wire.ReadResponse{
		Events: b.Events, Place: wire.Place{At: b.Position, Others: b.Others},
		Live: b.Live, ResolvedOffset: b.ResolvedOffset,
		Named: !f.started || f.shard != b.Position.Shard, Shard: b.Position.Shard, History: b.Position.History,
		Unmigrated: b.Unmigrated.Events, FirstUnmigrated: b.Unmigrated.First,
	}
	if r.Head, r.HasHead = r.Place, !f.backwards; b.Start != nil {
		r.Head, r.HasHead = wire.Place{At: *b.Start}, true
	}
	return r.Append(dst)
}
