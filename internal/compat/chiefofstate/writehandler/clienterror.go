package writehandler

import (
	"strings"

	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// detailsKey is the trailer in which a handler sends its detailed error status.
const detailsKey = "grpc-status-details-bin"

// mismatchPrefix starts the error that gRPC substitutes when the code in that trailer differs from the call's code.
const mismatchPrefix = "grpc-status-details-bin mismatch: grpc-status="

// clientError converts a handler's error to the status returned to clients. The call's code takes precedence over the
// code in the details trailer.
func clientError(err error, trailer metadata.MD) error {
	if err == nil {
		return nil
	}
	s, _ := status.FromError(err)
	rest, isMismatch := strings.CutPrefix(s.Message(), mismatchPrefix)
	detailed := trailer.Get(detailsKey)
	if !isMismatch || len(detailed) != 1 {
		return s.Err()
	}
	st := &spb.Status{}
	if proto.Unmarshal([]byte(detailed[0]), st) != nil {
		return s.Err()
	}
	name, _, _ := strings.Cut(rest, ",")
	st.Code = int32(codeOf(name))
	return status.ErrorProto(st)
}

// codeOf returns the gRPC code with the given name, or codes.Unknown.
func codeOf(name string) codes.Code {
	for c := codes.Canceled; c <= codes.Unauthenticated; c++ {
		if c.String() == name {
			return c
		}
	}
	return codes.Unknown
}
