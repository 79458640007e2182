package rpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// failingServer fails every call with an error.
type failingServer struct{ err error }

// smallHeaders returns a connection to r from a client that accepts only 8 KiB of headers.
func smallHeaders(t *testing.T, r *failingServer) *grpc.ClientConn {
	t.Helper()
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error { return ToStatus(r.err) }))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithMaxHeaderListSize(8192))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); server.Stop(); <-served })
	return conn
}

// The code and reason always arrive, along with as much of the message and details as fits.
func TestLongErrorsReachClientsWithSmallHeaders(t *testing.T) {
	r := &failingServer{}
	conn := smallHeaders(t, r)
	call := func() error {
		return conn.Invoke(testContext(t, t.Context()), "/x/Y", new(emptypb.Empty), new(emptypb.Empty))
	}
	for name, letter := range map[string]string{"latin": "a", "percent": "%", "cyrillic": "ж", "cjk": "漢", "emoji": "🦊", "broken": "a\xff", "line break": "\n"} {
		for _, details := range []int{0, 1, 4, 300} {
			for _, length := range []int{1, 300, 1500, 10_000} {
				e := errs.New(errs.Rejected, "%s", strings.Repeat(letter, length)).With("rejection_code", "invalid_order")
				for i := range details {
					e = e.With(fmt.Sprint("line ", i), strings.Repeat(letter, min(length, 1500)))
				}
				r.err = e
				err := call()
				code, got := codeOf(t, err)
				if code != errs.Rejected || got["rejection_code"] != "invalid_order" {
					t.Fatalf("%s, %d details of %d: %v", name, details, length, err)
				}
				if sendClosed := status.Convert(err).Message(); len(sendClosed) < min(length, 300) {
					t.Errorf("%s, %d details of %d: the message has %d bytes", name, details, length, len(sendClosed))
				}
				if len(got) < details+1 && got[omittedDetails] == "" {
					t.Errorf("%s: %d of %d details were dropped silently", name, details+1-len(got), details)
				}
			}
		}
	}
}

func TestShortErrorsAreNotTruncated(t *testing.T) {
	err := ToStatus(errs.New(errs.Conflict, "it is at 5").With("actual_revision", "5").With("field", "a\xffb"))
	code, got := codeOf(t, err)
	if code != errs.Conflict || len(got) != 2 || got["actual_revision"] != "5" || got["field"] != "a\uFFFDb" || status.Convert(err).Message() != "it is at 5" {
		t.Error(err, got)
	}
	if ToStatus(nil) != nil {
		t.Error("nil was converted to an error")
	}
	if code, _ := codeOf(t, ToStatus(errors.New("surprise"))); code != errs.Internal {
		t.Error(code)
	}
	if status.Code(ToStatus(context.Canceled)) != codes.Canceled {
		t.Error("a cancellation was not converted to Canceled")
	}
}

func TestStatusRoundTrip(t *testing.T) {
	want := errs.New(errs.Conflict, "it is at 5").With("actual_revision", "5")
	if e, ok := FromStatus(ToStatus(want)); !ok || e.Code != want.Code || e.Message != want.Message || e.Details["actual_revision"] != "5" {
		t.Errorf("%+v", e)
	}
	for _, err := range []error{errors.New("other"), status.Error(codes.Internal, "the transport's own")} {
		if e, ok := FromStatus(err); ok {
			t.Errorf("%v became %+v", err, e)
		}
	}
}

func TestOmittedDetailsAddUp(t *testing.T) {
	sent := errs.New(errs.Rejected, "no").With("details_left_out", "2").With("body", strings.Repeat("x", 10_000))
	received, _ := FromStatus(ToStatus(sent))
	if got := received.Details["details_left_out"]; got != "3" {
		t.Errorf("got %q, want 3", got)
	}
}
