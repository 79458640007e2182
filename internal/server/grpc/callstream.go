package grpc

import (
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// decodeChunk is how many calls of a frame are decoded at a time. One chunk is processed while the next is decoded.
const decodeChunk = 128

// streamHeader is the metadata key of a call stream, in both directions.
const streamHeader = "gesta-stream"

// acceptedHeader is sent once a call stream has been admitted and authorized. A client that waits for it never has
// calls in flight on a stream that is refused.
var acceptedHeader = metadata.Pairs(streamHeader, "accepted")

// callStream is a bidirectional stream of pipelined calls: an AppendStream, ExecuteStream or LookupStream. One
// goroutine receives frames and submits their calls, while the gRPC handler's goroutine sends the accumulated replies.
type callStream struct {
	replier
	caller gateway.Caller
	// pauseForReplies stops receiving while the reply budget is exhausted, that is, while the client is not reading.
	pauseForReplies bool
	// independent is set if the submitter admits each call itself, so that no frame waits for the request budget.
	independent *independentCalls
}

// submitter decodes and submits the calls of a callStream.
type submitter interface {
	// submit must answer each call exactly once with replier.put, and must not retain the calls, which alias the frame.
	//
	// Each call holds len(request)+callOverhead bytes of the request budget. The rest of the frame holds another
	// overhead bytes, which submit must add to the size of one reply or release itself. Independent calls hold nothing.
	submit(calls []rawCall, overhead int)
}

// serve passes the calls of stream to sub. It returns when the stream has ended and every accepted call is answered.
func (s *callStream) serve(srv *Server, stream grpc.ServerStream, sub submitter) error {
	release, err := srv.admitCallStream(stream.Context())
	if err != nil {
		return err
	}
	defer release()
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	s.server, s.stream, s.wake = srv, stream, make(chan struct{}, 1)
	s.caller, s.budget = srv.callerOf(stream.Context())
	if s.grant, err = srv.gw.Grant(s.caller, authz.Discover, nil); err != nil {
		return err
	}
	defer s.grant.Release()
	if err := stream.SendHeader(acceptedHeader); err != nil {
		return err
	}
	s.unsent = srv.replyBudget(stream.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.receiveLoop(sub) }()
	return s.sendLoop(ended)
}

// receiveLoop reads frames until an error occurs. It returns nil when the client closes its side.
func (s *callStream) receiveLoop(sub submitter) error {
	var calls []rawCall
	for {
		var in rpc.Received
		err := s.server.receive(s.stream, &in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		calls, err = s.handleFrame(&in, calls[:0], sub)
		if err != nil {
			return err
		}
	}
}

// handleFrame waits until the request budget has room for a frame, submits its calls and frees it. The calls slice is
// scratch space, which is returned for reuse.
func (s *callStream) handleFrame(in *rpc.Received, calls []rawCall, sub submitter) ([]rawCall, error) {
	defer in.Free()
	calls, err := splitFrame(in.Bytes(), calls)
	if err != nil || len(calls) == 0 {
		return calls, err
	}
	if s.pauseForReplies {
		if err := s.unsent.Wait(s.stream.Context(), 0); err != nil {
			return calls, err
		}
	}
	if s.independent != nil {
		return calls, s.submitIndependent(calls, sub)
	}
	size := len(in.Bytes()) + len(calls)*callOverhead
	if err := s.budget.Wait(s.stream.Context(), size); err != nil {
		return calls, err
	}
	if !s.accept(len(calls)) {
		s.budget.Release(size)
		return calls, gateway.ErrDraining()
	}
	overhead := len(in.Bytes())
	for i := range calls {
		overhead -= len(calls[i].request)
	}
	sub.submit(calls, overhead)
	clear(calls) // they alias the frame's buffer
	return calls, nil
}
