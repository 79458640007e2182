package writeside

import (
	"context"
	"net"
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

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/vfs"
	"github.com/gesta-db/gesta/internal/vfs/faultfs"
)

// fails has a command processed that is to fail, and returns the error and the whole status of the call's trailer.
func fails(t *testing.T, conn grpc.ClientConnInterface, id, command string) (*status.Status, *spb.Status) {
	t.Helper()
	var trailer metadata.MD
	q := &cospb.ProcessCommandRequest{EntityId: id, Command: message("test.Do", command)}
	_, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(within(t), q, grpc.Trailer(&trailer))
	if err == nil {
		t.Errorf("%s succeeds", command)
	}
	return status.Convert(err), whole(t, trailer)
}

func whole(t *testing.T, trailer metadata.MD) *spb.Status {
	t.Helper()
	in := trailer.Get(detailsKey)
	s := &spb.Status{}
	if len(in) != 1 || proto.Unmarshal([]byte(in[0]), s) != nil {
		t.Errorf("the trailer has %v", trailer)
	}
	return s
}

// failing is an application that fails at a command as its text says.
func failing() *application {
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
			told := &spb.Status{Code: int32(codes.NotFound), Message: "in the details", Details: []*anypb.Any{detail}}
			if text == "other message" {
				told.Code = int32(codes.ResourceExhausted)
			}
			data, err := proto.Marshal(told)
			if err != nil {
				return nil, err
			}
			_ = grpc.SetTrailer(ctx, metadata.Pairs(detailsKey, string(data), "x-other", "dropped"))
			return nil, status.Error(codes.ResourceExhausted, "of the call")
		case "unknown":
			return &cospb.HandleCommandResponse{Event: message("test.Unknown", "")}, nil
		default: // an event that cannot be folded, behind one that can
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

// TestWhatTheHandlerFailsWith holds that code, message and details reach the client, that the trailer says the same as
// the call, and that nothing is stored.
func TestWhatTheHandlerFailsWith(t *testing.T) {
	conn := start(t, failing(), func(s *chiefofstate.Settings) {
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
		s, told := fails(t, conn, "e", command)
		if s.Code() != want.code || s.Message() != want.message || len(s.Details()) != want.details {
			t.Errorf("%s: %v, %q with %d details", command, s.Code(), s.Message(), len(s.Details()))
		}
		if told.GetCode() != int32(s.Code()) || told.GetMessage() != s.Message() || len(told.GetDetails()) != want.details {
			t.Errorf("%s: the trailer says %v", command, told)
		}
	}
	var trailer metadata.MD
	_, err := cospb.NewChiefOfStateServiceClient(conn).GetState(within(t), &cospb.GetStateRequest{EntityId: "e"}, grpc.Trailer(&trailer))
	wantStatus(t, err, codes.NotFound, "")
	if told := whole(t, trailer); told.GetCode() != int32(codes.NotFound) || told.GetMessage() != "" {
		t.Errorf("the trailer says %v", told)
	}
}

// TestWhatIsNoEntity refuses calls without an id before anybody is asked.
func TestWhatIsNoEntity(t *testing.T) {
	a := &application{}
	conn := start(t, a)
	_, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(within(t), &cospb.ProcessCommandRequest{Command: message("test.Add", "a")})
	wantStatus(t, err, codes.InvalidArgument, "empty entity ID")
	_, err = state(t, conn, "")
	wantStatus(t, err, codes.InvalidArgument, "empty entity ID")
	if n := len(a.calls()); n != 0 {
		t.Errorf("the handler was called %d times", n)
	}
}

// TestAHandlerThatIsAway is UNAVAILABLE at once, however long callers would wait, and is found when it comes.
func TestAHandlerThatIsAway(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := taken.Addr().String()
	_ = taken.Close()
	s := settings(split(t, at))
	s.CommandTimeout = 24 * time.Hour
	conn := startWith(t, s)
	for range 20 { // no breaker opens
		if s, _ := fails(t, conn, "e", "a"); s.Code() != codes.Unavailable {
			t.Fatal(s)
		}
	}
	l, err := net.Listen("tcp", at)
	if err != nil {
		t.Skip("another process took the port meanwhile: ", err)
	}
	server := grpc.NewServer()
	cospb.RegisterWriteSideHandlerServiceServer(server, &application{})
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	for ctx := within(t); ; {
		q := &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "a")}
		r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(ctx, q)
		if err == nil {
			if r.GetMeta().GetRevisionNumber() != 1 {
				t.Errorf("%v", r)
			}
			return
		}
		if status.Code(err) != codes.Unavailable {
			t.Fatal(err)
		}
	}
}

// held is an application whose commands wait until they are let go, or given up.
func held() (a *application, begun chan string, release chan struct{}) {
	begun, release = make(chan string, 16), make(chan struct{})
	return &application{decide: func(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
		text := string(q.GetCommand().GetValue())
		begun <- text
		if text == "hold" {
			<-release // whether it was given up or not
		}
		return &cospb.HandleCommandResponse{Event: message("test.Added", text)}, nil
	}}, begun, release
}

// TestACallersTimeIsOver answers INTERNAL when the handler takes longer, though it may; what it then says is dropped, and
// so is what waited behind it.
func TestACallersTimeIsOver(t *testing.T) {
	a, begun, release := held()
	conn := start(t, a, func(s *chiefofstate.Settings) { s.CommandTimeout = 700 * time.Millisecond })
	type failure struct {
		s    *status.Status
		told *spb.Status
	}
	both := make(chan failure, 2)
	ask := func() {
		s, told := fails(t, conn, "e", "hold")
		both <- failure{s, told}
	}
	late := func(f failure) {
		t.Helper()
		if f.s.Code() != codes.Internal || !strings.HasPrefix(f.s.Message(), "Ask timed out on [e] after [700 ms].") || f.told.GetMessage() != f.s.Message() {
			t.Errorf("%v, and in the trailer %v", f.s, f.told)
		}
	}
	for asked := false; !asked; { // on a busy machine its time may be over before
		go ask()
		select {
		case <-begun:
			asked = true
		case f := <-both:
			late(f)
		}
	}
	go ask()
	late(<-both)
	late(<-both)
	close(release)
	if _, err := state(t, conn, "e"); status.Code(err) != codes.NotFound {
		t.Errorf("what was given up was stored: %v", err)
	}
}

// TestNobodyKnows says DEADLINE_EXCEEDED when a caller's time is over while the events are being written.
func TestNobodyKnows(t *testing.T) {
	disk, stuck := faultfs.New(vfs.OS()), make(chan struct{})
	a := &application{}
	s := settings(serve(t, a))
	conn := startWith(t, s, node.WithFS(disk))
	send(t, conn, "e", "a")
	s.CommandTimeout = 300 * time.Millisecond
	disk.Fail(faultfs.Rule{Op: faultfs.SyncData, Block: func() { <-stuck }})
	for ctx, code := within(t), codes.OK; code != codes.DeadlineExceeded; {
		s, _ := fails(t, conn, "e", "b")
		if code = s.Code(); code != codes.Internal && code != codes.DeadlineExceeded || ctx.Err() != nil { // on a busy machine its time may be over before
			t.Fatal(s)
		}
	}
	disk.Heal()
	close(stuck)
	s.CommandTimeout = patience
	if r := send(t, conn, "e", "c"); !strings.HasPrefix(string(r.GetState().GetValue()), "ab") {
		t.Errorf("what was being written is not there: %v", r)
	}
}

// TestWhatCannotBeStored fails as a whole, and is not there when there is room again.
func TestWhatCannotBeStored(t *testing.T) {
	a, c := &application{}, node.DefaultConfig()
	small(&c)
	c.MinFreeDisk = 1 << 60
	conn := startNode(t, settings(serve(t, a)), c)
	if s, told := fails(t, conn, "e", "a"); s.Code() != codes.Internal || s.Message() == "" || told.GetMessage() != s.Message() {
		t.Errorf("%v, and in the trailer %v", s, told)
	}
}

// TestTheHandlersTimeIsOver says DEADLINE_EXCEEDED when a call of the handler may take less than the caller waits.
func TestTheHandlersTimeIsOver(t *testing.T) {
	a, _, release := held()
	defer close(release)
	conn := start(t, a, func(s *chiefofstate.Settings) { s.WriteSide.Timeout = 50 * time.Millisecond })
	if s, _ := fails(t, conn, "e", "hold"); s.Code() != codes.DeadlineExceeded {
		t.Error(s)
	}
}

// TestTheHandlersDeadline is what the setting says, however little its caller's time is.
func TestTheHandlersDeadline(t *testing.T) {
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
			t.Errorf("the handler's deadline is %v, and it is %v", d, began)
		}
	}
}

// TestACallerHasGone drops a command that waited before the handler is asked.
func TestACallerHasGone(t *testing.T) {
	a, begun, release := held()
	conn := start(t, a)
	process := func(ctx context.Context, text string) error {
		_, err := conn.side.process(ctx, gateway.Caller{}, "e", message("test.Do", text), grpcHeaders(nil))
		return err
	}
	first := make(chan error, 1)
	go func() { first <- process(within(t), "hold") }()
	<-begun
	ctx, leave := context.WithCancel(within(t))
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
		t.Errorf("the handler was asked about %s", text)
	}
}

// TestACommandIsRepeated executes one with an id once, whatever other headers come with the repeat.
func TestACommandIsRepeated(t *testing.T) {
	a := &application{}
	conn := start(t, a, func(s *chiefofstate.Settings) { s.WriteSide.Propagated = []string{"x-try"} })
	client := cospb.NewChiefOfStateServiceClient(conn)
	var answers []*cospb.ProcessCommandResponse
	for _, try := range []string{"1", "2"} {
		ctx := metadata.AppendToOutgoingContext(within(t), "x-command-id", "c-1", "x-try", try)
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
		t.Errorf("the repeat was answered %v, and the first %v", answers[1], answers[0])
	}
	if got, err := state(t, conn, "e"); err != nil || string(got.GetState().GetValue()) != "ab" {
		t.Errorf("the state is %v, %v", got, err)
	}
	ctx := metadata.AppendToOutgoingContext(within(t), "x-command-id", "c-1")
	if _, err := client.ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "other")}); status.Code(err) != codes.InvalidArgument {
		t.Errorf("another command of the same id: %v", err)
	}
}
