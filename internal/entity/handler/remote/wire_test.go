package remote

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

func results() *gestav1.HandlerFrame {
	accepted := &gestav1.Acceptance{
		Events: []*gestav1.Event{{Type: "T"}, {Type: "U"}}, Delete: true, Actions: []*gestav1.Action{
			{Name: "x", What: &gestav1.Action_Cancel{Cancel: true}},
			{What: &gestav1.Action_Send{Send: &gestav1.SendCommand{
				Kind: "k", Key: "a", Command: "C", Payload: &gestav1.Payload{Data: []byte("2")}, AtUnixNanos: 5, Metadata: map[string]string{"m": "v"}, OnFailure: "F",
			}}},
		},
		Reply: &gestav1.Payload{ContentType: "application/json", Data: []byte("1")},
		State: &gestav1.EntityState{Type: "S", Version: 3, Data: []byte("s")},
	}
	rejected := &gestav1.Rejection{Code: "c", Message: "m", Details: map[string]string{"k": "v"}}
	later := &gestav1.Retry{After: durationpb.New(1500 * time.Millisecond), Message: "later"}
	return &gestav1.HandlerFrame{
		Results: []*gestav1.Result{
			{TaskId: 1, Kept: true, Revision: 4, Decisions: []*gestav1.Decision{
				{Outcome: &gestav1.Decision_Acceptance{Acceptance: accepted}},
				{Outcome: &gestav1.Decision_Rejection{Rejection: rejected}},
				{Outcome: &gestav1.Decision_Retry{Retry: later}},
				{Outcome: &gestav1.Decision_Failure{Failure: &gestav1.Failure{Message: "panic"}}},
			}},
			{TaskId: 2, Missing: true},
			{TaskId: 3, Failure: &gestav1.Failure{Message: "all"}, State: &gestav1.EntityState{Type: "S"}},
		},
		Credit: 5, Drain: &gestav1.Drain{Reason: "go"}, Goodbye: &gestav1.Goodbye{},
	}
}

// The hand-written decoder agrees with the generated code.
func TestResultsAreRead(t *testing.T) {
	b, err := proto.Marshal(results())
	if err != nil {
		t.Fatal(err)
	}
	f, err := decodeFrame(b)
	if err != nil {
		t.Fatal(err)
	}
	first, _ := proto.Marshal(&gestav1.Event{Type: "T"})
	second, _ := proto.Marshal(&gestav1.Event{Type: "U"})
	want := []*entity.Result{
		{TaskID: 1, Kept: true, Revision: 4, Decisions: []entity.Decision{
			{
				Verdict: entity.Accepted, Events: [][]byte{first, second}, Delete: true,
				ActionList: []handling.Action{{Name: "x", Cancel: true}, {Send: &handling.SendCommand{
					Kind: "k", Key: "a", Command: "C", Payload: event.Payload{Data: []byte("2")}, At: 5, Metadata: map[string]string{"m": "v"}, OnFailure: "F",
				}}},
				Reply: &event.Payload{ContentType: "application/json", Data: []byte("1")},
				State: &event.State{Version: 3, Payload: event.Payload{Type: "S", Data: []byte("s")}},
			},
			{Verdict: entity.Rejected, Code: "c", Message: "m", Details: map[string]string{"k": "v"}},
			{Verdict: entity.Later, After: 1500 * time.Millisecond, Message: "later"},
			{Verdict: entity.Failed, Message: "panic"},
		}},
		{TaskID: 2, Missing: true, Decisions: []entity.Decision{}},
		{
			TaskID: 3, Failed: true, Failure: "all", Decisions: []entity.Decision{},
			State: &event.State{Payload: event.Payload{Type: "S"}},
		},
	}
	if d := cmp.Diff(want, f.Results); d != "" {
		t.Fatal(d)
	}
	if f.Credit != 5 || *f.Drain != "go" || *f.Goodbye != "" || f.Hello != nil {
		t.Fatalf("%+v", f)
	}
}

// Invalid frames return the expected errors, which end the attachment.
func TestInvalidFrames(t *testing.T) {
	many := make([]byte, 0, 2*65_537)
	for range 65_537 {
		many = append(many, 2<<3|2, 0)
	}
	in := func(number byte, b ...byte) []byte { return append([]byte{number<<3 | 2, byte(len(b))}, b...) }
	for name, c := range map[string]struct {
		b     []byte
		code  errs.Code
		field string
	}{
		"cut off":                {[]byte{2<<3 | 2, 5}, errs.Invalid, "frame"},
		"unknown in the frame":   {[]byte{15 << 3, 1}, errs.Unsupported, "frame"},
		"unknown in a result":    {in(2, 15<<3, 1), errs.Unsupported, "result"},
		"credit as a text":       {in(3), errs.Unsupported, "frame"},
		"unknown in acceptance":  {in(2, in(2, in(1, 15<<3, 1)...)...), errs.Unsupported, "acceptance"},
		"unknown in a reply":     {in(2, in(2, in(1, in(2, 15<<3, 1)...)...)...), errs.Unsupported, "payload"},
		"unknown in a state":     {in(2, in(5, 15<<3, 1)...), errs.Unsupported, "state"},
		"an outcome as a number": {in(2, in(2, 1<<3, 1)...), errs.Invalid, "decision"},
		"two outcomes":           {in(2, in(2, append(in(1), in(2)...)...)...), errs.Invalid, "decision"},
		"too many results":       {many, errs.TooLarge, ""},
		"unknown in a failure":   {in(2, in(7, 15<<3, 1)...), "", ""},
		"unknown in goodbye":     {in(5, 15<<3, 1), "", ""},
	} {
		_, err := decodeFrame(c.b)
		if errs.CodeOf(err) != c.code || err != nil && errs.As(err).Details["field"] != c.field {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzFrames checks that any input is either accepted or rejected with a specific code.
func FuzzFrames(f *testing.F) {
	b, _ := proto.Marshal(results())
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := decodeFrame(b); err != nil && errs.CodeOf(err) == errs.Internal {
			t.Fatal(err)
		}
	})
}
