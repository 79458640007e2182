package grpc

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Unary commands and transactions report unknown fields and malformed messages as the generated methods do.
func TestRawMethodsRejectBadEncodings(t *testing.T) {
	l := limits.Default()
	f := openEntities(t, &l, &remoteNode{})
	const execute, transact = gestav1.Entities_Execute_FullMethodName, gestav1.Entities_Transact_FullMethodName
	for _, c := range []struct{ method, encoded, field string }{
		{execute, "\x78\x01", ""},
		{execute, "\x22\x02\x78\x01", "payload."},
		{transact, "\x78\x01", ""},
		{transact, "\x12\x00\x12\x02\x38\x01", "commands[1]."}, // return_state
		{transact, "\x12\x02\x48\x01", "commands[0]."},         // as_json
	} {
		wantCode(t, f.sendEncoded(t, c.method, c.encoded), errs.Unsupported, "field", c.field)
	}
	for _, method := range []string{execute, transact, gestav1.Entities_State_FullMethodName} {
		for name, encoded := range map[string]string{"truncated": "\x0a\x05k", "not UTF-8": "\x0a\x01\xff"} {
			if err := f.sendEncoded(t, method, encoded); status.Code(err) != codes.Internal {
				t.Errorf("%s, %s: %v", method, name, err)
			}
		}
	}
}

// Unary calls accept every encoding that the generated code accepts, even one that a stream rejects.
func TestRawMethodsAcceptUnusualEncodings(t *testing.T) {
	l := limits.Default()
	e := &remoteNode{received: make(chan string, 1), release: make(chan struct{})}
	close(e.release)
	f := openEntities(t, &l, e)
	const names = "\x0a\x01k\x12\x01a\x1a\x02Do"
	for name, command := range map[string]string{
		"reordered and repeated fields": "\x1a\x02No\x12\x01b" + names,
		"padded varints":                names + "\x92\x00\x81\x00a",
		"unknown number in a map entry": names + "\x42\x05\x0a\x01n\x18\x01",
		"unknown group in a map entry":  names + "\x42\x05\x0a\x01n\x1b\x1c",
		"many duplicate map entries":    names + strings.Repeat("\x42\x03\x0a\x01n", 5000),
		"payload in many parts":         names + strings.Repeat("\x22\x00", 5000),
	} {
		t.Run(name, func(t *testing.T) {
			if err := f.sendEncoded(t, gestav1.Entities_Execute_FullMethodName, command); err != nil {
				t.Errorf("Execute: %v", err)
			} else if got := <-e.received; got != "Do" {
				t.Errorf("the owner received the command %q", got)
			}
			// The fixture runs no transactions. The gateway accepts the first command, and rejects the empty second one.
			transaction := string(protowire.AppendString([]byte("\x12"), command)) + "\x12\x00"
			err := f.sendEncoded(t, gestav1.Entities_Transact_FullMethodName, transaction)
			wantCode(t, err, errs.Invalid, "field", "kind")
		})
	}
}

// sendEncoded calls a unary method with an encoded request.
func (f *fixture) sendEncoded(t *testing.T, method, encoded string) error {
	request := &emptypb.Empty{}
	request.ProtoReflect().SetUnknown([]byte(encoded))
	return f.conn.Invoke(testContext(t), method, request, &emptypb.Empty{})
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
