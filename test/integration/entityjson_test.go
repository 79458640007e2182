package integration

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
)

// protobufHello declares a note kind whose commands, events and state are Protobuf messages. It borrows an arbitrary
// existing message type.
func protobufHello(t *testing.T) *gestav1.Hello {
	t.Helper()
	note := (&gestav1.Action{}).ProtoReflect().Descriptor()
	set := &descriptorpb.FileDescriptorSet{}
	var add func(f protoreflect.FileDescriptor)
	done := map[string]bool{}
	add = func(f protoreflect.FileDescriptor) {
		if done[f.Path()] {
			return
		}
		done[f.Path()] = true
		for i := range f.Imports().Len() {
			add(f.Imports().Get(i).FileDescriptor)
		}
		set.File = append(set.File, protodesc.ToFileDescriptorProto(f))
	}
	add(note.ParentFile())
	description, err := proto.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	name := string(note.FullName())
	return &gestav1.Hello{Service: "notes", Build: "1", Protocol: 1, Descriptors: description, Kinds: []*gestav1.EntityKind{{
		Name: "note", Commands: []*gestav1.CommandType{{Name: "write", Type: name, ReplyType: "google.protobuf.StringValue"}},
		Events: []*gestav1.EventType{{Name: "written", Type: name}}, State: &gestav1.StateType{Name: name},
	}}}
}

// serveNotes runs a handler that supports only Protobuf. The state is the latest note, and the reply is its name.
func serveNotes(t *testing.T, ctx context.Context, runtime gestav1.RuntimeClient, hello *gestav1.Hello) {
	t.Helper()
	stream, err := runtime.Attach(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(&gestav1.HandlerFrame{Hello: hello}); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			in, err := stream.Recv()
			if err != nil {
				return
			}
			out := &gestav1.HandlerFrame{}
			for _, task := range in.Tasks {
				out.Results = append(out.Results, decideNotes(task))
				out.Credit += max(1, uint32(len(task.Commands)))
			}
			if stream.Send(out) != nil {
				return
			}
		}
	}()
}

func decideNotes(task *gestav1.Task) *gestav1.Result {
	newest := task.Carried.GetData()
	for _, e := range task.Events {
		newest = e.Event.Data
	}
	r := &gestav1.Result{TaskId: task.Id, Revision: task.Revision}
	state := func() *gestav1.EntityState {
		return &gestav1.EntityState{Type: "gesta.v1.Action", ContentType: "application/protobuf", Data: newest}
	}
	if task.WantState {
		r.State = state()
	}
	for _, cmd := range task.Commands {
		note := &gestav1.Action{}
		if proto.Unmarshal(cmd.Payload.GetData(), note) != nil || cmd.Payload.GetContentType() != "application/protobuf" || cmd.Payload.GetType() != "gesta.v1.Action" {
			r.Decisions = append(r.Decisions, &gestav1.Decision{Outcome: &gestav1.Decision_Rejection{Rejection: &gestav1.Rejection{Code: "no_note", Message: "not a note"}}})
			continue
		}
		newest = cmd.Payload.Data
		reply, _ := proto.Marshal(wrapperspb.String(note.GetName()))
		r.Revision++
		r.Decisions = append(r.Decisions, &gestav1.Decision{Outcome: &gestav1.Decision_Acceptance{Acceptance: &gestav1.Acceptance{
			Events: []*gestav1.Event{{Type: "written", ContentType: "application/protobuf", Data: newest}},
			Reply:  &gestav1.Payload{ContentType: "application/protobuf", Data: reply}, State: state(),
		}}})
	}
	return r
}

// httpJSON sends an HTTP request and returns the status and the decoded JSON response.
func httpJSON(t *testing.T, n *testcluster.Node, method, path, id, body string) (int, map[string]any) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.HTTPAddr()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	if id != "" {
		q.Header.Set("Idempotency-Key", id)
	}
	a, err := testcluster.HTTPClient(t).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Body.Close() }()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	message := map[string]any{}
	if err := json.Unmarshal(text, &message); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return a.StatusCode, message
}

// data returns the JSON payload of a response's reply or state.
func data(t *testing.T, message map[string]any, what string) any {
	t.Helper()
	v, _ := message[what].(map[string]any)
	return v["data"]
}

// TestProtobufEntitiesAcceptJSON checks that clients can use JSON with a handler that supports only Protobuf.
func TestProtobufEntitiesAcceptJSON(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		conn := connect(t, n)
		serveNotes(t, t.Context(), gestav1.NewRuntimeClient(conn), protobufHello(t))

		write := "/v1/entities/note/n-1/commands/write?return_state=true"
		for _, repeated := range []bool{false, true} {
			code, message := httpJSON(t, n, "POST", write, "w-1", `{"name": "milk", "cancel": true}`)
			if code != 200 || data(t, message, "reply") != "milk" || message["repeated"] != repeated {
				t.Fatalf("%d: %v", code, message)
			}
			if state, _ := data(t, message, "state").(map[string]any); state["name"] != "milk" || state["cancel"] != true {
				t.Errorf("the state is %v", message["state"])
			}
		}
		if code, message := httpJSON(t, n, "GET", "/v1/entities/note/n-1/state?revision=1", "", ""); code != 200 || data(t, message, "state").(map[string]any)["name"] != "milk" {
			t.Errorf("%d: %v", code, message)
		}
		if code, message := httpJSON(t, n, "POST", write, "", `{"nmae": "milk"}`); code != 400 || message["field"] != "data.nmae" || !strings.Contains(message["detail"].(string), "gesta.v1.Action") {
			t.Errorf("%d: %v", code, message)
		}

		entities := gestav1.NewEntitiesClient(conn)
		ask := &gestav1.ExecuteRequest{Kind: "note", Key: "n-1", Command: "write", Payload: &gestav1.Payload{Data: []byte(`{"name":"eggs"}`)}, ReturnState: true}
		r, err := entities.Execute(t.Context(), ask)
		if err != nil || r.Reply.GetContentType() != "application/protobuf" || r.State.GetContentType() != "application/protobuf" {
			t.Errorf("got JSON without requesting it: %v, %v", r, err)
		}
		ask.AsJson = true
		if r, err = entities.Execute(t.Context(), ask); err != nil || string(r.Reply.GetData()) != `"eggs"` || !json.Valid(r.State.GetData()) {
			t.Errorf("%v, %v", r, err)
		}
		s, err := entities.State(t.Context(), &gestav1.StateRequest{Kind: "note", Key: "n-1", AsJson: true})
		if err != nil || s.State.GetContentType() != "application/json" || !strings.Contains(string(s.State.GetData()), `"name":"eggs"`) {
			t.Errorf("%v, %v", s, err)
		}
	})
}

func TestInvalidDescriptorsAreRejected(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		hello := counterHello()
		hello.Descriptors = []byte("no descriptor")
		_, err := tryAttach(t.Context(), connect(t, n), hello)
		if code, details := codeOf(t, err); code != "invalid" || details["field"] != "hello.descriptors" {
			t.Errorf("%v", err)
		}
	})
}

// The event descriptors that a handler provides are available for drafting schemas.
func TestHandlerEventDescriptors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		serveNotes(t, testcluster.Context(t), gestav1.NewRuntimeClient(connect(t, n)), protobufHello(t))
		described, err := n.Client().DescribedEvents(testcluster.Context(t), "note")
		if err != nil || len(described) != 1 || described[0].Type != "written" || described[0].Message != "gesta.v1.Action" || len(described[0].Versions) != 1 {
			t.Fatalf("%+v, %v", described, err)
		}
		applyAt(t, n, "kind: schema\nname: written\ntopic: note\ntype: written\nversions:\n  0: {message: gesta.v1.Action, descriptors: "+
			base64.StdEncoding.EncodeToString(described[0].Descriptors)+"}\n")
		if status, body := get(t, n, "/v1/messages/note"); status != http.StatusOK || !strings.Contains(body, "gesta.v1.Action") {
			t.Errorf("by HTTP: %d %.200s", status, body)
		}
	})
}
