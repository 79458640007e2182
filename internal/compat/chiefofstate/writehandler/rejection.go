package writehandler

import (
	"encoding/base64"
	"strconv"

	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// These rejection details carry the gRPC code and the base64-encoded google.rpc.Status.
const (
	codeDetail   = "grpc_code"
	statusDetail = "grpc_status"
)

func errNoState() error {
	return status.Error(codes.InvalidArgument, "event handler replied with empty state")
}

// rejected returns a decision that rejects a command with err.
func rejected(err error) entity.Decision {
	s := status.Convert(err)
	d := entity.Decision{
		Verdict: entity.Rejected, Code: s.Code().String(), Message: s.Message(),
		Details: map[string]string{codeDetail: strconv.Itoa(int(s.Code()))},
	}
	if full, err := proto.Marshal(s.Proto()); err == nil {
		d.Details[statusDetail] = base64.StdEncoding.EncodeToString(full)
	}
	return d
}

// StatusOf returns the status with which the write handler or this adapter rejected a command, or nil if err is not
// such a rejection.
func StatusOf(err error) *status.Status {
	e := errs.As(err)
	code, parseErr := strconv.ParseUint(e.Details[codeDetail], 10, 32)
	if e.Code != errs.Rejected || parseErr != nil {
		return nil
	}
	full, encoded := &spb.Status{}, e.Details[statusDetail]
	if data, err := base64.StdEncoding.DecodeString(encoded); encoded != "" && err == nil && proto.Unmarshal(data, full) == nil {
		return status.FromProto(full)
	}
	return status.New(codes.Code(code), e.Message) // the full status was too large for the details
}
