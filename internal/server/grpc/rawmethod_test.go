package grpc

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Unary commands and transactions report unknown fields and malformed messages as the generated methods do.
func TestRawMethodsRejectBadEncodings(t *testing.T) {
	l := limits.Default()
	f := openEntities(t, &l, &remoteNode{})
	send := func(method, encoded string) error {
		request := &emptypb.Empty{}
		request.ProtoReflect().SetUnknown([]byte(encoded))
		return f.conn.Invoke(testContext(t), method, request, &emptypb.Empty{})
	}
	const execute, transact = gestav1.Entities_Execute_FullMethodName, gestav1.Entities_Transact_FullMethodName
	for _, c := range []struct{ method, encoded, field string }{
		{execute, "\x78\x01", ""},
		{execute, "\x22\x02\x78\x01", "payload."},
		{transact, "\x78\x01", ""},
		{transact, "\x12\x00\x12\x02\x38\x01", "commands[1]."}, // return_state
		{transact, "\x12\x02\x58\x00", "commands[0]."},         // state_version
	} {
		wantCode(t, send(c.method, c.encoded), errs.Unsupported, "field", c.field)
	}
	for _, method := range []string{execute, transact, gestav1.Entities_State_FullMethodName} {
		for name, encoded := range map[string]string{"truncated": "\x0a\x05k", "not UTF-8": "\x0a\x01\xff"} {
			if err := send(method, encoded); status.Code(err) != codes.Internal {
				t.Errorf("%s, %s: %v", method, name, err)
			}
		}
	}
}

func TestRawMethodsReturnLargeResponses(t *testing.T) {
	l := limits.Default()
	e := &remoteNode{state: bytes.Repeat([]byte("s"), 100_000), received: make(chan string, 1), release: make(chan struct{})}
	close(e.release)
	q := &gestav1.ExecuteRequest{Kind: "k", Key: "a", Command: "Do", ReturnState: true}
	r, err := gestav1.NewEntitiesClient(openEntities(t, &l, e).conn).Execute(testContext(t), q)
	if err != nil || !bytes.Equal(r.GetState().GetData(), e.state) {
		t.Errorf("got a state of %d bytes and the error %v", len(r.GetState().GetData()), err)
	}
}
