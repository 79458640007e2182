package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/test/testkit"
)

// scriptedLog answers each read and append with the next entry of a script. Appends succeed once the script has ended.
type scriptedLog struct {
	gestav1.UnimplementedLogServer
	mu       sync.Mutex
	reads    []scriptedRead // the last one repeats
	replies  []*gestav1.Error
	received []*gestav1.AppendRequest
}

type scriptedRead struct {
	frames []*gestav1.ReadResponse
	err    error
}

func (l *scriptedLog) client(t *testing.T) *Client {
	listener, server := testkit.Listen(t, ""), grpc.NewServer()
	gestav1.RegisterLogServer(server, l)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return newClient(t, Options{Addrs: []string{listener.Addr().String()}})
}

func (l *scriptedLog) Read(_ *gestav1.ReadRequest, s grpc.ServerStreamingServer[gestav1.ReadResponse]) error {
	l.mu.Lock()
	read := l.reads[0]
	if len(l.reads) > 1 {
		l.reads = l.reads[1:]
	}
	l.mu.Unlock()
	for _, frame := range read.frames {
		if err := s.Send(frame); err != nil {
			return err
		}
	}
	return read.err
}

func (l *scriptedLog) AppendStream(s grpc.BidiStreamingServer[gestav1.AppendStreamRequest, gestav1.AppendStreamResponse]) error {
	for {
		in, err := s.Recv()
		if err != nil {
			return nil
		}
		out := &gestav1.AppendStreamResponse{}
		for _, call := range in.GetCalls() {
			reply := &gestav1.AppendReply{CallId: call.GetCallId(), Outcome: &gestav1.AppendReply_Response{Response: &gestav1.AppendResponse{}}}
			l.mu.Lock()
			if n := len(l.received); n < len(l.replies) {
				reply.Outcome = &gestav1.AppendReply_Error{Error: l.replies[n]}
			}
			l.received = append(l.received, call.GetRequest())
			l.mu.Unlock()
			out.Replies = append(out.Replies, reply)
		}
		if err := s.Send(out); err != nil {
			return err
		}
	}
}

// attempts describes each append that the server has received.
func (l *scriptedLog) attempts(describe func(*gestav1.AppendRequest) string) (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.received {
		all = append(all, describe(r))
	}
	return all
}

func tokenAt(offset uint64) string {
	return position.Position{Shard: 1, History: 7, Offset: offset}.String()
}

func frameWithHead(head, end uint64, offsets ...uint64) *gestav1.ReadResponse {
	f := &gestav1.ReadResponse{Shard: 1, History: 7, Position: tokenAt(end), Head: tokenAt(head)}
	for _, offset := range offsets {
		f.Events = append(f.Events, &gestav1.RecordedEvent{Offset: offset, Event: &gestav1.Event{Type: "T"}})
	}
	return f
}

func readOf(frames ...*gestav1.ReadResponse) scriptedRead { return scriptedRead{frames: frames} }

func refusal(code Code, details ...string) *gestav1.Error {
	e := &gestav1.Error{Code: string(code), Details: map[string]string{}}
	for pair := range slices.Chunk(details, 2) {
		e.Details[pair[0]] = pair[1]
	}
	return e
}

// The head never covers an event that Next has not returned, and survives a reconnect.
func TestReaderHead(t *testing.T) {
	broken := status.Error(codes.Unavailable, "broken")
	for name, c := range map[string]struct {
		backwards bool
		reads     []scriptedRead
		heads     []uint64 // after each call of Next
	}{
		"forward":  {false, []scriptedRead{{[]*gestav1.ReadResponse{frameWithHead(5, 5, 2, 3)}, broken}, readOf(frameWithHead(8, 8, 6, 7), frameWithHead(9, 9))}, []uint64{2, 5, 6, 8, 9}},
		"backward": {true, []scriptedRead{{[]*gestav1.ReadResponse{frameWithHead(9, 5, 7, 6)}, broken}, readOf(frameWithHead(5, 0, 3))}, []uint64{9, 9, 9, 9}},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&scriptedLog{reads: c.reads}).client(t).Read(t.Context(), TopicScope("t"), ReadOptions{Backwards: c.backwards})
			defer r.Close()
			if _, err := r.Head(); CodeOf(err) != CodeInvalid {
				t.Errorf("before Next: %v", err)
			}
			for i, want := range c.heads {
				if _, err := r.Next(); err != nil && (err != io.EOF || i < len(c.heads)-1) {
					t.Fatal(err)
				}
				if head, err := r.Head(); head != tokenAt(want) {
					t.Errorf("after %d calls: got %q and %v, want offset %d", i+1, head, err, want)
				}
			}
		})
	}
}

func TestConditionSearchResumes(t *testing.T) {
	for _, started := range []bool{false, true} {
		testkit.VirtualTime(t, func(t *testing.T) {
			l := &scriptedLog{replies: []*gestav1.Error{
				refusal(CodeBusy, "condition", "0", "checked_to", "a"), refusal(CodeBusy, "condition", "1", "checked_to", "long"),
				refusal(CodeBusy, "condition", "1", "checked_to", "longer"),
				refusal(CodeConflict, "condition", "1", "item", "2", "topic", "t", "key", "k", "type", "T", "offset", "9"),
			}}
			c, began, condition := l.client(t), time.Now(), Condition(AppendCondition{Topic: "t"})
			streams := []Append{{Topic: "t", Events: []Event{{Type: "T"}}}}
			var err error
			if started {
				_, err = c.Start(t.Context(), streams, condition, condition).Wait(t.Context())
			} else {
				_, err = c.Commit(t.Context(), streams, condition, condition)
			}
			if got := ConflictOf(err); got == nil || *got != (ConditionConflict{1, 2, "t", "k", "T", 9}) {
				t.Errorf("got %+v from %v", got, err)
			}
			got := l.attempts(func(r *gestav1.AppendRequest) string {
				return r.GetConditions()[0].GetCheckedTo() + "/" + r.GetConditions()[1].GetCheckedTo()
			})
			if fmt.Sprint(got) != "[/ a/ a/long a/longer]" || time.Since(began) >= minBackoff {
				t.Errorf("sent %v in %v", got, time.Since(began))
			}
			lane := c.appends.defaultLane
			lane.mu.Lock()
			defer lane.mu.Unlock()
			if lane.inFlightBytes != 0 {
				t.Errorf("%d bytes are still counted as in flight", lane.inFlightBytes)
			}
		})
	}
}

func TestDecide(t *testing.T) {
	growing := []scriptedRead{readOf(frameWithHead(1, 1, 1)), readOf(frameWithHead(2, 2, 1, 2))}
	missing := []scriptedRead{{err: failure(codes.NotFound, "not_found", "no topic", map[string]string{"topic": "t"})}}
	erased, partitioned := frameWithHead(2, 2, 1, 2), frameWithHead(1, 1)
	erased.Events[1].Event.Type = tombstone
	partitioned.Head = position.List{{Shard: 1, History: 7}, {Shard: 2, History: 7}}.String()
	conflict, lost := refusal(CodeConflict, "condition", "0"), refusal(CodeUnknownOutcome)
	for name, c := range map[string]struct {
		reads   []scriptedRead
		replies []*gestav1.Error
		want    Code
		sent    string // for each attempt: the decision's number, the events that it saw, and its condition's offset
	}{
		"conflict":                {growing, []*gestav1.Error{conflict}, "", "[1/1@1 2/2@2]"},
		"trimmed":                 {growing, []*gestav1.Error{refusal(CodeTrimmed, "condition", "0")}, "", "[1/1@1 2/2@2]"},
		"trimmed read":            {[]scriptedRead{{growing[0].frames, failure(codes.OutOfRange, "trimmed", "deleted", nil)}, growing[1]}, nil, "", "[1/2@2]"},
		"tombstone":               {[]scriptedRead{readOf(erased)}, nil, "", "[1/1@2]"},
		"partitioned":             {[]scriptedRead{readOf(partitioned)}, nil, CodeInvalid, "[]"},
		"missing topic":           {missing, nil, "", "[1/0@none]"},
		"not found, other cause":  {[]scriptedRead{{err: failure(codes.NotFound, "not_found", "no shard", nil)}}, nil, CodeNotFound, "[]"},
		"lost, then trimmed":      {growing, []*gestav1.Error{lost, refusal(CodeTrimmed, "condition", "0")}, CodeUnknownOutcome, "[1/1@1 1/1@1]"},
		"lost, then older server": {growing, []*gestav1.Error{lost, refusal(CodeUnsupported)}, CodeUnknownOutcome, "[1/1@1 1/1@1]"},
		"lost response":           {growing, []*gestav1.Error{lost}, "", "[1/1@1 1/1@1]"},
		"lost, then unwritten":    {growing, []*gestav1.Error{lost, refusal(CodeConflict, "condition", "0", "lasting", "true")}, "", "[1/1@1 1/1@1 2/2@2]"},
		"lost, possibly written":  {growing, []*gestav1.Error{lost, conflict}, CodeUnknownOutcome, "[1/1@1 1/1@1]"},
		"another condition":       {growing, []*gestav1.Error{refusal(CodeConflict, "condition", "1")}, CodeConflict, "[1/1@1]"},
		"expected revision":       {growing, []*gestav1.Error{refusal(CodeConflict)}, CodeConflict, "[1/1@1]"},
		"older server":            {[]scriptedRead{readOf(&gestav1.ReadResponse{Position: tokenAt(1)})}, nil, CodeUnsupported, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			l, decisions := &scriptedLog{reads: c.reads, replies: c.replies}, 0
			_, err := l.client(t).Decide(t.Context(), "t", EventQuery{}, func(past []Recorded) ([]Append, error) {
				decisions++
				return []Append{{Topic: "t", Events: []Event{{Type: fmt.Sprint(decisions, "/", len(past))}}}}, nil
			})
			ids := map[string]bool{}
			sent := l.attempts(func(r *gestav1.AppendRequest) string {
				e := r.GetStreams()[0].GetEvents()[0]
				ids[e.GetId()] = true
				if after, err := position.Parse(r.GetConditions()[0].GetAfter()); err == nil {
					return fmt.Sprint(e.GetType(), "@", after.Offset)
				}
				return e.GetType() + "@none"
			})
			if CodeOf(err) != c.want || fmt.Sprint(sent) != c.sent || len(ids) != decisions {
				t.Errorf("got %v after sending %v, with %d IDs for %d decisions", err, sent, len(ids), decisions)
			}
		})
	}
}

// Decide sends no commit just before its deadline, and reports the last conflict.
func TestDecideGivesUpAtTheDeadline(t *testing.T) {
	for conflicts, want := range []Code{CodeUnavailable, CodeConflict} {
		testkit.VirtualTime(t, func(t *testing.T) {
			l := &scriptedLog{reads: []scriptedRead{readOf(frameWithHead(1, 1))}, replies: []*gestav1.Error{refusal(CodeConflict, "condition", "0")}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			almostOver, decisions := time.After(time.Minute-time.Millisecond), 0
			_, err := l.client(t).Decide(ctx, "t", EventQuery{}, func([]Recorded) ([]Append, error) {
				if decisions++; decisions == conflicts+1 {
					<-almostOver
				}
				return []Append{{Topic: "t", Events: []Event{{Type: "T"}}}}, nil
			})
			sent := l.attempts((*gestav1.AppendRequest).GetCommandId)
			if CodeOf(err) != want || !errors.Is(err, context.DeadlineExceeded) || len(sent) != conflicts {
				t.Errorf("got %v after %d commits, want %s after %d", err, len(sent), want, conflicts)
			}
		})
	}
}

func TestOlderNodeIsNamed(t *testing.T) {
	c := (&scriptedLog{
		reads:   []scriptedRead{{err: failure(codes.Unimplemented, "unsupported", "filter has a field that this server version does not support", nil)}},
		replies: []*gestav1.Error{{Code: "unsupported", Message: "request has unknown field 6 (wire type 2)"}},
	}).client(t)
	_, _, readErr := c.readMatching(t.Context(), "t", EventQuery{Items: []QueryItem{{}}})
	_, appendErr := c.Append(t.Context(), Append{Topic: "t", Events: []Event{{Type: "T"}}}, Condition(AppendCondition{Topic: "t"}))
	for feature, err := range map[string]error{"reads with a query": readErr, "append conditions": appendErr} {
		if !strings.Contains(fmt.Sprint(err), c.opts.Addrs[0]+" does not support "+feature) {
			t.Errorf("%s: %v", feature, err)
		}
	}
}
