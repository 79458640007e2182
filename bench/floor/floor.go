// Package floor implements the gRPC floor: a server that does only what a durable append or a read cannot avoid. It has
// no index, validation or consensus, so its latency is a lower bound for a database that uses gRPC.
//
// Both methods are bidirectional streams of google.protobuf.BytesValue, with one response for each request.
package floor

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	// Append writes the request and a newline to the file, and syncs it.
	Append = "/gesta.bench.Floor/Append"
	// Read returns ReadBytes from the file, with one system call.
	Read = "/gesta.bench.Floor/Read"
	// ReadBytes is the size of the payloads of ten events.
	ReadBytes = 10 * 256

	fileBytes = 128 << 20
	pageBytes = 4 << 10
	// window is fixed, as in Gesta. Otherwise gRPC would send pings to estimate the bandwidth.
	window = 1 << 20
)

// Server stores appends in one file.
type Server struct {
	file vfs.File
	end  atomic.Int64
}

// Create creates the server's file. Like a segment, it is filled with zeros, so that syncs need not update metadata.
func Create(path string) (*Server, error) {
	file, err := vfs.OS().Create(path)
	if err != nil {
		return nil, err
	}
	zeros := make([]byte, pageBytes)
	for offset := int64(0); offset < fileBytes; offset += pageBytes {
		if _, err := file.WriteAt(zeros, offset); err != nil {
			return nil, err
		}
	}
	return &Server{file: file}, file.SyncData()
}

// Serve accepts connections until l fails.
func (s *Server) Serve(l net.Listener) error {
	return grpc.NewServer(
		grpc.UnknownServiceHandler(s.handle), grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(window),
	).Serve(l)
}

func (s *Server) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	buffer := make([]byte, ReadBytes)
	for {
		var request, response wrapperspb.BytesValue
		err := stream.RecvMsg(&request)
		if err != nil {
			return err
		}
		switch method {
		case Append:
			err = s.write(append(request.Value, '\n'))
		case Read:
			response.Value = buffer
			_, err = s.file.ReadAt(buffer, 0)
		default:
			err = fmt.Errorf("unknown method %s", method)
		}
		if err != nil {
			return err
		}
		if err := stream.SendMsg(&response); err != nil {
			return err
		}
	}
}

func (s *Server) write(line []byte) error {
	size := int64(len(line))
	end := s.end.Add(size)
	if end >= fileBytes {
		return fmt.Errorf("the file of %d bytes is full; use fewer or shorter rounds", fileBytes)
	}
	if _, err := s.file.WriteAt(line, end-size); err != nil {
		return err
	}
	return s.file.SyncData()
}

// Stream is the connection of one caller.
type Stream struct{ stream grpc.ClientStream }

// Dial opens a stream for a method. Its connection lasts until the process exits.
func Dial(ctx context.Context, addr, method string) (Stream, error) {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window))
	if err != nil {
		return Stream{}, err
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	return Stream{stream}, err
}

// Call sends a request and waits for its response.
func (s Stream) Call(request []byte) ([]byte, error) {
	if err := s.stream.SendMsg(wrapperspb.Bytes(request)); err != nil {
		return nil, err
	}
	var response wrapperspb.BytesValue
	err := s.stream.RecvMsg(&response)
	return response.Value, err
}
