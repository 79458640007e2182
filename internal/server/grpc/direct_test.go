package grpc

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// TestDirect runs the service tests over an in-process connection.
func TestDirect(t *testing.T) {
	direct = true
	defer func() { direct = false }()
	for name, test := range map[string]func(*testing.T){
		"AppendAndHead": TestAppendAndHead, "AppendErrors": TestAppendErrors, "AppendTooLarge": TestAppendExceedsFrameLimit,
		"AppendsBeyondTheBudget": TestUnaryAppendsOverBudgetReturnBusy, "AppendDeadline": TestTimedOutAppendHasUnknownOutcome,
		"Stream": TestAppendStreamValidatesInOrder, "StreamEnds": TestAppendStreamEndsAfterReplies, "StreamBudget": TestAppendStreamBackpressure,
		"StreamCut": TestCanceledAppendStreamReleasesBudget, "StreamsBounded": TestAppendStreamsPerConnectionLimit, "Malformed": TestMalformedFramesEndTheStream,
		"Read": TestRead, "ReadRefusals": TestReadErrors, "Follow": TestFollowSendsLiveMarker, "ReaderLeaves": TestCancelEndsRead,
		"Topics": TestTopicsService, "Node": TestNodeService, "Cursors": TestCursorsService, "Health": TestHealthFollowsReadiness,
		"UnknownFields": TestUnknownFieldsAreRejected, "Traces": TestUnaryCallsAreTraced, "Traceparent": TestTraceparentStoredWithoutTracing,
		"DrainAnswers": TestDrainCompletesAcceptedCalls, "DrainCuts": TestDrainAbortsOnTimeout, "DrainReaders": TestDrainEndsFollowReads,
	} {
		t.Run(name, test)
	}
}

func TestDirectCallsEnd(t *testing.T) {
	f := open(t)
	c := f.server.Connect("here")
	if _, err := c.NewStream(t.Context(), nil, "/gesta.v1.Log/Guess"); err == nil {
		t.Error("there is no such method")
	} else {
		wantCode(t, err, errs.Unsupported)
	}
	ctx, cancel := context.WithCancel(t.Context())
	follow := func(ctx context.Context) grpc.ClientStream {
		s, err := gestav1.NewLogClient(c).Read(ctx, &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Shard{Shard: 1}, Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Recv(); err != nil { // the live marker
			t.Fatal(err)
		}
		return s
	}
	left, closed := follow(ctx), follow(t.Context())
	cancel()
	if err := left.RecvMsg(new(gestav1.ReadResponse)); status.Code(err) != codes.Canceled {
		t.Errorf("after the caller canceled: %v", err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if err := closed.RecvMsg(new(gestav1.ReadResponse)); err == nil {
		t.Error("a call outlives its connection")
	}
}
