package goethe

import (
	"container/list"
	"context"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/server/rpc"
)

// maxUnackedStreams limits the streams per connection whose first event has not been acknowledged.
const maxUnackedStreams = 2048

var errAbandoned = status.Errorf(codes.Unavailable,
	"the stream was closed because its first event was not acknowledged and %d newer streams on this connection are in the same state; consume again", maxUnackedStreams)

// unackedStreams closes the streams that clients have abandoned. To read a single event, Goethe's client opens a stream
// and never acknowledges or closes it. That cannot be distinguished from a slow consumer, so a stream is closed only
// when its connection has too many, oldest first.
type unackedStreams struct {
	mu     sync.Mutex
	byConn map[*rpc.Conn]*list.List // of context.CancelCauseFunc
}

// add registers a stream that has sent its first event. Call remove when the wait for the acknowledgment is over.
func (u *unackedStreams) add(conn *rpc.Conn, end context.CancelCauseFunc) (remove func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byConn == nil {
		u.byConn = map[*rpc.Conn]*list.List{}
	}
	streams := u.byConn[conn]
	if streams == nil {
		streams = list.New()
		u.byConn[conn] = streams
	}
	added := streams.PushBack(end)
	if streams.Len() > maxUnackedStreams {
		streams.Remove(streams.Front()).(context.CancelCauseFunc)(errAbandoned)
	}
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if streams.Remove(added); streams.Len() == 0 && u.byConn[conn] == streams {
			delete(u.byConn, conn)
		}
	}
}
