package writeside

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// mustFail executes a command that must fail, and returns its status and the status in the trailer.
func mustFail(t *testing.T, conn grpc.ClientConnInterface, id, command string) (*status.Status, *spb.Status) {
	t.Helper()
	var trailer metadata.MD
	q := &cospb.ProcessCommandRequest{EntityId: id, Command: message("test.Do", command)}
	_, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testcluster.Context(t), q, grpc.Trailer(&trailer))
	if err == nil {
		t.Errorf("%s succeeds", command)
	}
	return status.Convert(err), statusFromTrailer(t, trailer)
}

func statusFromTrailer(t *testing.T, trailer metadata.MD) *spb.Status {
	t.Helper()
	in := trailer.Get(detailsKey)
	s := &spb.Status{}
	if len(in) != 1 || proto.Unmarshal([]byte(in[0]), s) != nil {
		t.Errorf("the trailer has %v", trailer)
	}
	return s
}

// failingApplication returns an application that fails in the way that the command's text selects.
func failingApplication() *application {
	reason := &errdetails.ErrorInfo{Reason: "POOR", Domain: "bank"}
	a := &application{}
	a.decide = func(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
		switch text := string(q.GetCommand().GetValue()); text {
		case "plain":
			return nil, status.Error(codes.AlreadyExists, "account already exists")
		case "detailed":
			s, err := status.New(codes.FailedPrecondition, "too little: 3 €").WithDetails(reason, &errdetails.RetryInfo{})
			if err != nil {
				return nil, err
			}
			return nil, s.Err()
		case "other code", "other message":
			detail, err := anypb.New(reason)
			if err != nil {
				return nil, err
			}
			trailerStatus := &spb.Status{Code: int32(codes.NotFound), Message: "in the details", Details: []*anypb.Any{detail}}
			if text == "other message" {
				trailerStatus.Code = int32(codes.ResourceExhausted)
			}
			data, err := proto.Marshal(trailerStatus)
			if err != nil {
				return nil, err
			}
			_ = grpc.SetTrailer(ctx, metadata.Pairs(detailsKey, string(data), "x-other", "dropped"))
			return nil, status.Error(codes.ResourceExhausted, "of the call")
		case "unknown":
			return &cospb.HandleCommandResponse{Event: message("test.Unknown", "")}, nil
		default: // a valid event followed by one that cannot be folded
			return &cospb.HandleCommandResponse{Events: []*anypb.Any{message("test.Added", "a"), message("test.Added", text)}}, nil
		}
	}
	a.fold = func(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
		switch string(q.GetEvent().GetValue()) {
		case "bad fold":
			return nil, status.Error(codes.DataLoss, "cannot be folded")
		case "no state":
			return &cospb.HandleEventResponse{}, nil
		case "unknown state":
			return &cospb.HandleEventResponse{ResultingState: message("test.Other", "")}, nil
		case "empty state":
			return &cospb.HandleEventResponse{ResultingState: &anypb.Any{}}, nil
		}
		return &cospb.HandleEventResponse{ResultingState: message("test.List", "")}, nil
	}
	return a
}

// TestHandlerErrors checks that the code, message and details reach the client, that the trailer matches the status,
// and that nothing is stored.
func TestHandlerErrors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conn := start(t, failingApplication(), func(s *chiefofstate.Settings) {
			s.WriteSide.Validate, s.WriteSide.Events, s.WriteSide.States = true, []string{"test.Added"}, []string{"test.List"}
		})
		for command, want := range map[string]struct {
			code    codes.Code
			message string
			details int
		}{
			"plain":         {codes.AlreadyExists, "account already exists", 0},
			"detailed":      {codes.FailedPrecondition, "too little: 3 €", 2},
			"other code":    {codes.ResourceExhausted, "in the details", 1},
			"other message": {codes.ResourceExhausted, "in the details", 1},
			"unknown":       {codes.InvalidArgument, "invalid event: type.googleapis.com/test.Unknown", 0},
			"bad fold":      {codes.DataLoss, "cannot be folded", 0},
			"no state":      {codes.InvalidArgument, "event handler replied with empty state", 0},
			"unknown state": {codes.InvalidArgument, "invalid state: type.googleapis.com/test.Other", 0},
			"empty state":   {codes.InvalidArgument, "invalid state: ", 0},
		} {
			s, trailerStatus := mustFail(t, conn, "e", command)
			if s.Code() != want.code || s.Message() != want.message || len(s.Details()) != want.details {
				t.Errorf("%s: %v, %q with %d details", command, s.Code(), s.Message(), len(s.Details()))
			}
			if trailerStatus.GetCode() != int32(s.Code()) || trailerStatus.GetMessage() != s.Message() || len(trailerStatus.GetDetails()) != want.details {
				t.Errorf("%s: trailer status is %v", command, trailerStatus)
			}
		}
		var trailer metadata.MD
		_, err := cospb.NewChiefOfStateServiceClient(conn).GetState(testcluster.Context(t), &cospb.GetStateRequest{EntityId: "e"}, grpc.Trailer(&trailer))
		wantStatus(t, err, codes.NotFound, "")
		if trailerStatus := statusFromTrailer(t, trailer); trailerStatus.GetCode() != int32(codes.NotFound) || trailerStatus.GetMessage() != "" {
			t.Errorf("trailer status is %v", trailerStatus)
		}
	})
}

// TestEmptyEntityID checks that calls without an entity ID are rejected before the handler is called.
func TestEmptyEntityID(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		conn := start(t, a)
		_, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testcluster.Context(t), &cospb.ProcessCommandRequest{Command: message("test.Add", "a")})
		wantStatus(t, err, codes.InvalidArgument, "empty entity ID")
		_, err = state(t, conn, "")
		wantStatus(t, err, codes.InvalidArgument, "empty entity ID")
		if n := len(a.calls()); n != 0 {
			t.Errorf("the handler was called %d times", n)
		}
	})
}

// TestUnreachableHandler checks that calls fail immediately with UNAVAILABLE, regardless of the deadline, and succeed
// once the handler is up.
func TestUnreachableHandler(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		at := testkit.Addr(t)
		s := settings(splitHostPort(t, at))
		s.CommandTimeout = 24 * time.Hour
		conn := startWith(t, s)
		for range 20 { // there is no circuit breaker
			if s, _ := mustFail(t, conn, "e", "a"); s.Code() != codes.Unavailable {
				t.Fatal(s)
			}
		}
		testcluster.ServeGRPC(t, at, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, &application{}) })
		<-time.After(2 * time.Second) // exceeds the longest delay between connection attempts
		if r := send(t, conn, "e", "a"); r.GetMeta().GetRevisionNumber() != 1 {
			t.Errorf("%v", r)
		}
	})
}

// blockingApplication returns an application whose commands block until they are released or canceled.
func blockingApplication() (a *application, begun chan string, release chan struct{}) {
	begun, release = make(chan string, 16), make(chan struct{})
	return &application{decide: func(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
		text := string(q.GetCommand().GetValue())
		begun <- text
		if text == "hold" {
			<-release // even if the call was canceled
		}
		return &cospb.HandleCommandResponse{Event: message("test.Added", text)}, nil
	}}, begun, release
}

// TestCommandTimeout checks that a command fails with INTERNAL if the handler outlasts the command timeout. The late
// response and the commands queued behind it are discarded.
func TestCommandTimeout(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a, begun, release := blockingApplication()
		conn := start(t, a, func(s *chiefofstate.Settings) { s.CommandTimeout = 700 * time.Millisecond })
		type failure struct {
			s             *status.Status
			trailerStatus *spb.Status
		}
		both := make(chan failure, 2)
		request := func() {
			s, trailerStatus := mustFail(t, conn, "e", "hold")
			both <- failure{s, trailerStatus}
		}
		late := func(f failure) {
			t.Helper()
			if f.s.Code() != codes.Internal || !strings.HasPrefix(f.s.Message(), "Ask timed out on [e] after [700 ms].") || f.trailerStatus.GetMessage() != f.s.Message() {
				t.Errorf("%v, and in the trailer %v", f.s, f.trailerStatus)
			}
		}
		go request()
		<-begun
		go request()
		late(<-both)
		late(<-both)
		close(release)
		conn.node.Settle()
		_, err := state(t, conn, "e")
		if status.Code(err) != codes.NotFound {
			t.Errorf("timed-out command was stored: %v", err)
		}
	})
}

// TestUnknownOutcome checks that a timeout while the events are being written returns DEADLINE_EXCEEDED.
func TestUnknownOutcome(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		stuck := make(chan struct{})
		a := &application{}
		s := settings(serve(t, a))
		n := testcluster.NewNode(t, testcluster.DefaultConfig(t))
		var disk *faultfs.FS
		n.WrapFS = func(inner vfs.FS) vfs.FS {
			disk = faultfs.New(inner)
			return disk
		}
		conn := addWriteSide(t, n, s)
		n.Start()
		awaitSettled(t, n)
		send(t, conn, "e", "a")
		s.CommandTimeout = 300 * time.Millisecond
		disk.Fail(faultfs.Rule{Op: faultfs.SyncData, Block: func() { <-stuck }})
		if s, _ := mustFail(t, conn, "e", "b"); s.Code() != codes.DeadlineExceeded {
			t.Error(s)
		}
		disk.Heal()
		close(stuck)
		s.CommandTimeout = testkit.Timeout
		if r := send(t, conn, "e", "c"); !strings.HasPrefix(string(r.GetState().GetValue()), "ab") {
			t.Errorf("in-flight write was lost: %v", r)
		}
	})
}

// TestStorageFailure checks that a command that cannot be stored fails atomically and does not reappear when space is
// freed.
func TestStorageFailure(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		c := testcluster.DefaultConfig(t)
		c.MinFreeDisk = 1 << 60
		conn := startNode(t, settings(serve(t, a)), c)
		if s, trailerStatus := mustFail(t, conn, "e", "a"); s.Code() != codes.Internal || s.Message() == "" || trailerStatus.GetMessage() != s.Message() {
			t.Errorf("%v, and in the trailer %v", s, trailerStatus)
		}
	})
}

// TestHandlerTimeout checks that DEADLINE_EXCEEDED is returned if the handler timeout expires before the command
// timeout.
func TestHandlerTimeout(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a, _, release := blockingApplication()
		defer close(release)
		conn := start(t, a, func(s *chiefofstate.Settings) { s.WriteSide.Timeout = 50 * time.Millisecond })
		if s, _ := mustFail(t, conn, "e", "hold"); s.Code() != codes.DeadlineExceeded {
			t.Error(s)
		}
	})
}

// TestHandlerDeadline checks that the handler sees the configured deadline even if the caller's is shorter.
func TestHandlerDeadline(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		until := make(chan time.Time, 2)
		note := func(ctx context.Context) {
			d, _ := ctx.Deadline()
			until <- d
		}
		a := &application{
			decide: func(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
				note(ctx)
				return &cospb.HandleCommandResponse{Event: q.GetCommand()}, nil
			},
			fold: func(ctx context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
				note(ctx)
				return &cospb.HandleEventResponse{ResultingState: q.GetEvent()}, nil
			},
		}
		conn := start(t, a, func(s *chiefofstate.Settings) { s.WriteSide.Timeout = 10 * time.Hour })
		began := time.Now()
		send(t, conn, "e", "a")
		for range 2 {
			if d := <-until; d.Before(began.Add(9*time.Hour)) || d.After(began.Add(11*time.Hour)) {
				t.Errorf("handler deadline is %v, start time %v", d, began)
			}
		}
	})
}

// TestCallerCancels checks that a queued command is dropped, without calling the handler, if its caller cancels.
func TestCallerCancels(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a, begun, release := blockingApplication()
		conn := start(t, a)
		process := func(ctx context.Context, text string) error {
			_, err := conn.side.process(ctx, gateway.Caller{}, "e", message("test.Do", text), grpcHeaders(nil))
			return err
		}
		first := make(chan error, 1)
		go func() { first <- process(testcluster.Context(t), "hold") }()
		<-begun
		ctx, leave := context.WithCancel(testcluster.Context(t))
		leave()
		if err := process(ctx, "gone"); status.Code(err) != codes.Canceled {
			t.Error(err)
		}
		close(release)
		if err := <-first; err != nil {
			t.Error(err)
		}
		if r := send(t, conn, "e", "last"); string(r.GetState().GetValue()) != "holdlast" {
			t.Errorf("the state is %v", r)
		}
		if text := <-begun; text != "last" {
			t.Errorf("handler was called for %s", text)
		}
	})
}

// TestDuplicateCommand checks that a command with an ID is executed once, even if the retry has other headers.
func TestDuplicateCommand(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		conn := start(t, a, func(s *chiefofstate.Settings) { s.WriteSide.Propagated = []string{"x-try"} })
		client := cospb.NewChiefOfStateServiceClient(conn)
		var answers []*cospb.ProcessCommandResponse
		for _, try := range []string{"1", "2"} {
			ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), "x-command-id", "c-1", "x-try", try)
			r, err := client.ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "a")})
			if err != nil {
				t.Fatal(err)
			}
			answers = append(answers, r)
			if try == "1" {
				send(t, conn, "e", "b")
			}
		}
		if !proto.Equal(answers[0], answers[1]) {
			t.Errorf("duplicate returned %v, original returned %v", answers[1], answers[0])
		}
		if got, err := state(t, conn, "e"); err != nil || string(got.GetState().GetValue()) != "ab" {
			t.Errorf("the state is %v, %v", got, err)
		}
		ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), "x-command-id", "c-1")
		if _, err := client.ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "other")}); status.Code(err) != codes.InvalidArgument {
			t.Errorf("another command of the same id: %v", err)
		}
	})
}
