package wire

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

func encode(t testing.TB, m proto.Message) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func handlerFrame() *gestav1.HandlerFrame {
	accepted := &gestav1.Acceptance{
		Events: []*gestav1.Event{{Type: "T", Data: make([]byte, 200)}, {Type: "U"}}, Delete: true,
		Reply:         &gestav1.Payload{ContentType: "application/json", Data: []byte("1")},
		State:         &gestav1.EntityState{Type: "S", Version: 3, ContentType: "c", Data: []byte("s"), Revision: 300},
		EarlierStates: []*gestav1.EntityState{{Type: "S", Data: []byte("r")}, {}},
	}
	rejected := &gestav1.Rejection{Code: "c", Message: "m", Details: map[string]string{"k": "v", "": "", "a": "b"}}
	later := &gestav1.Retry{After: durationpb.New(1500 * time.Millisecond), Message: "later"}
	return &gestav1.HandlerFrame{
		Hello: &gestav1.Hello{Service: "s"},
		Results: []*gestav1.Result{
			{TaskId: 1, Kept: true, Revision: 1 << 40, Decisions: []*gestav1.Decision{
				{Outcome: &gestav1.Decision_Acceptance{Acceptance: accepted}},
				{Outcome: &gestav1.Decision_Rejection{Rejection: rejected}},
				{Outcome: &gestav1.Decision_Retry{Retry: later}},
				{Outcome: &gestav1.Decision_Failure{Failure: &gestav1.Failure{Message: "panic"}}},
			}},
			{TaskId: 2, Missing: true},
			{TaskId: 3, Failure: &gestav1.Failure{}, State: &gestav1.EntityState{}},
		},
		Credit: 5, Drain: &gestav1.Drain{Reason: "go"}, Goodbye: &gestav1.Goodbye{}, Ticket: []byte("t"),
	}
}

func serverFrame() *gestav1.ServerFrame {
	return &gestav1.ServerFrame{
		Welcome:     &gestav1.Welcome{Protocol: 1},
		Warnings:    []*gestav1.Warning{{Message: "a"}, {Message: "b"}},
		Invitations: []*gestav1.Invitation{{NodeId: "n2", Address: "b:1", Ticket: []byte("t")}, {NodeId: "n3"}},
		Evicts:      []*gestav1.Evict{{Kind: "k", Key: "a", Session: 7}, {Key: "b"}},
		Tasks: []*gestav1.Task{
			{
				Id: 1, Kind: "k", Key: "a", Session: 7, Revision: 3, Base: gestav1.TaskBase_TASK_BASE_COLD, StateAt: 9, WantState: true,
				EveryState: true,
				Carried:    &gestav1.EntityState{Type: "S", Version: 2, Data: []byte("s"), Revision: 2},
				Events:     []*gestav1.RecordedEvent{{Revision: 3, Event: &gestav1.Event{Id: "e"}}, {Revision: 4}},
				Commands: []*gestav1.Command{
					{
						Id: "i", Name: "Do", Metadata: map[string]string{"actor": "me", "b": ""},
						Payload:     &gestav1.Payload{Type: "D", Data: make([]byte, 20_000)},
						ReturnState: true, ReceivedUnixNanos: 5, Direct: true,
					},
					{Id: "j", Payload: &gestav1.Payload{}},
				},
			},
			{Id: 2, More: true},
		},
		Faults: []*gestav1.Fault{{TaskId: 4, Kind: "k", Key: "a", Code: "invalid", Message: "wrong"}},
		Drain:  &gestav1.Drain{Reason: "over"},
	}
}

// Frames written by the generated code are decoded and encoded again to identical bytes.
func TestFramesMatchGeneratedCode(t *testing.T) {
	var h HandlerFrame
	want := encode(t, handlerFrame())
	if err := h.Read(want, Options{}); err != nil || !bytes.Equal(h.Append(nil), want) {
		t.Errorf("a handler's frame (%v): %s", err, differs(&gestav1.HandlerFrame{}, h.Append(nil), want))
	}
	var s ServerFrame
	want = encode(t, serverFrame())
	for range 2 { // the second pass reuses the memory
		if err := s.Read(want); err != nil || !bytes.Equal(s.Append(nil), want) {
			t.Fatalf("a server's frame (%v): %s", err, differs(&gestav1.ServerFrame{}, s.Append(nil), want))
		}
	}
	none := encode(t, &gestav1.ServerFrame{Tasks: []*gestav1.Task{{Id: 1}, {}}, Evicts: []*gestav1.Evict{{}}})
	if err := s.Read(none); err != nil || !bytes.Equal(s.Append(nil), none) {
		t.Errorf("the frame retains data from the previous one: %s", differs(&gestav1.ServerFrame{}, s.Append(nil), none))
	}
}

func differs(m proto.Message, got, want []byte) string {
	other := proto.Clone(m)
	if err := errors.Join(proto.Unmarshal(got, m), proto.Unmarshal(want, other)); err != nil {
		return err.Error()
	}
	return cmp.Diff(other, m, protocmp.Transform())
}

// Later parts of a multipart task omit the entity and its base.
func TestMultipartTasks(t *testing.T) {
	part := &handling.Task{ID: 2, Kind: "k", Key: "b", Session: 5, Revision: 9, Base: handling.Cold, Follows: true, More: true}
	s := ServerFrame{Frame: handling.Frame{Tasks: []*handling.Task{part}}}
	if want := encode(t, &gestav1.ServerFrame{Tasks: []*gestav1.Task{{Id: 2, More: true}}}); !bytes.Equal(s.Append(nil), want) {
		t.Error(differs(&gestav1.ServerFrame{}, s.Append(nil), want))
	}
}

// Decoding accepts fields that are out of order, duplicated or unknown.
func TestFieldsInAnyOrder(t *testing.T) {
	json := encode(t, &gestav1.Payload{ContentType: "application/json"})
	named := encode(t, &gestav1.Payload{Type: "T"})
	data := encode(t, &gestav1.Payload{Data: []byte("1")})
	other := encode(t, &gestav1.Payload{Type: "U"})
	const unknown = "\x0d1234\x7a\x01x\x08\x05" // a wrong wire type, and unknown field numbers
	b := bytes.Join([][]byte{data, named, []byte(unknown), json, other}, nil)
	var p handling.Payload
	c := Read(b, Options{})
	Payload(&c, &p)
	want := handling.Payload{ContentType: "application/json", Type: "U", Data: []byte("1")}
	if c.Err() != nil || !cmp.Equal(p, want) {
		t.Errorf("%+v %v", p, c.Err())
	}
	refusal := errors.New("no")
	c = Read(b, Options{Unknown: func(message string, number, wireType int) error {
		if message != "payload" || number != 1 || wireType != 5 {
			t.Errorf("field %d of wire type %d of a %s is unknown", number, wireType, message)
		}
		return refusal
	}})
	if Payload(&c, &p); !errors.Is(c.Err(), refusal) {
		t.Error(c.Err())
	}
}

// A frame is malformed if it is truncated anywhere except between fields.
func TestMalformed(t *testing.T) {
	whole := encode(t, serverFrame())
	ends := map[int]bool{0: true} // field boundaries
	for f, b := (Field{}), whole; len(b) > 0; {
		b, _ = f.Next(b)
		ends[len(whole)-len(b)] = true
	}
	for n := 0; n <= len(whole); n += 1 + n/300 {
		var s ServerFrame
		if err := s.Read(whole[:n]); ends[n] != (err == nil) || err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatalf("%d of %d bytes: %v", n, len(whole), err)
		}
	}
}

// A nested message is encoded correctly if its length prefix is larger or smaller than the reserved space.
func TestLengths(t *testing.T) {
	for _, size := range []int{0, 1, 127, 128, 16_383, 16_384, 1 << 21} {
		for _, about := range []int{0, 127, 128, 20_000, 1 << 22} {
			c := Write([]byte("before"))
			c.OpenAbout(2, about)
			c.b = append(c.b, make([]byte, size)...)
			c.Close()
			var f Field
			rest, ok := f.Next(c.Bytes()[len("before"):])
			if !ok || len(rest) > 0 || len(f.Bytes) != size || f.Number != 2 || string(c.Bytes()[:6]) != "before" {
				t.Errorf("%d bytes, expected to be %d: %v, %d left", size, about, ok, len(rest))
			}
		}
	}
}

// FuzzHandlerFrame checks that input which the generated code accepts is not reported as malformed, and decodes to the
// same values.
func FuzzHandlerFrame(f *testing.F) {
	f.Add(encode(f, handlerFrame()))
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame HandlerFrame
		err := frame.Read(b, Options{})
		var want gestav1.HandlerFrame
		if bad := proto.Unmarshal(b, &want); bad != nil {
			return // possibly invalid UTF-8, which this package does not check
		}
		if errors.Is(err, ErrMalformed) {
			t.Fatalf("rejected input that the generated code accepts: %x", b)
		}
		if err != nil {
			return
		}
		if len(frame.Results) != len(want.GetResults()) || uint32(frame.Credit) != want.GetCredit() {
			t.Fatalf("%+v, want %v", frame, &want)
		}
		for i, r := range frame.Results {
			w := want.GetResults()[i]
			if r.TaskID != w.GetTaskId() || r.Revision != w.GetRevision() || len(r.Decisions) != len(w.GetDecisions()) {
				t.Fatalf("%+v, want %v", r, w)
			}
		}
	})
}

// Encoding and decoding allocate only for retained results.
func TestAllocations(t *testing.T) {
	var s ServerFrame
	command := &gestav1.Command{Id: "i", Name: "Do", Payload: &gestav1.Payload{Data: []byte("1")}}
	frame := encode(t, &gestav1.ServerFrame{Tasks: []*gestav1.Task{
		{Id: 1, Kind: "k", Key: "a", Commands: []*gestav1.Command{command}},
	}})
	accepted := &gestav1.Decision_Acceptance{Acceptance: &gestav1.Acceptance{Events: []*gestav1.Event{{Type: "T"}}}}
	result := encode(t, &gestav1.HandlerFrame{Results: []*gestav1.Result{
		{TaskId: 1, Decisions: []*gestav1.Decision{{Outcome: accepted}}},
	}})
	decision := handling.Decision{Verdict: handling.Accepted, Events: [][]byte{frame}}
	one := &handling.Result{TaskID: 1, Decisions: []handling.Decision{decision}}
	var h HandlerFrame
	var out []byte
	var replies []Reply
	reply := Reply{ID: 7, Appended: &AppendResponse{Streams: make([]StreamOutcome, 1)}}
	resp := reply.Append(nil)
	for name, c := range map[string]struct {
		most float64
		do   func()
	}{
		"reading tasks": {0, func() { _ = s.Read(frame) }},
		"writing tasks": {0, func() { out = s.Append(out[:0]) }},
		"reading results": {2, func() { // the result and its event
			h.Results = h.Results[:0]
			_ = h.Read(result, Options{})
		}},
		"writing results": {0, func() { out = AppendResult(out[:0], one) }},
		"writing calls":   {0, func() { out = AppendCall(out[:0], 1, frame, time.Second) }},
		"writing replies": {0, func() { out = reply.Append(out[:0]) }},
		"reading replies": {0, func() { replies, _ = ReadReplies(resp, replies) }},
	} {
		c.do()
		if n := testing.AllocsPerRun(100, c.do); n > c.most {
			t.Errorf("%s: %v allocations, want %v", name, n, c.most)
		}
	}
}
