package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testcluster"
)

// requestEntry sends an AppendRequest, ExecuteRequest or TransactRequest in one protocol, and describes the outcome.
type requestEntry func(t *testing.T, request proto.Message) string

// describeFailure returns an error's code and the details that do not depend on the stream's key.
func describeFailure(code string, details map[string]string) string {
	for _, name := range []string{"field", "limit", "command_index", "rejection_code", "actual_revision"} {
		if value, ok := details[name]; ok {
			code += " " + name + "=" + value
		}
	}
	return code
}

// describeResponse describes a response, except for its position.
func describeResponse(response proto.Message) (text string) {
	switch r := response.(type) {
	case *gestav1.AppendResponse:
		for _, s := range r.GetStreams() {
			text += fmt.Sprintf("%d-%d ", s.GetFirstRevision(), s.GetLastRevision())
		}
		text += fmt.Sprint("repeated=", r.GetRepeated())
	case *gestav1.ExecuteResponse:
		text = fmt.Sprintf("%d+%d %s state=%s repeated=%t",
			r.GetRevision(), r.GetEvents(), r.GetReply().GetData(), r.GetState().GetData(), r.GetRepeated())
	case *gestav1.TransactResponse:
		for _, one := range r.GetResults() {
			text += fmt.Sprintf("%d+%d %s ", one.GetRevision(), one.GetEvents(), one.GetReply().GetData())
		}
		text += fmt.Sprint("repeated=", r.GetRepeated())
	}
	return text
}

func unaryEntry(conn grpc.ClientConnInterface) requestEntry {
	return func(t *testing.T, request proto.Message) string {
		var response proto.Message
		var err error
		switch q := request.(type) {
		case *gestav1.AppendRequest:
			response, err = gestav1.NewLogClient(conn).Append(testcluster.Context(t), q)
		case *gestav1.ExecuteRequest:
			response, err = gestav1.NewEntitiesClient(conn).Execute(testcluster.Context(t), q)
		case *gestav1.TransactRequest:
			response, err = gestav1.NewEntitiesClient(conn).Transact(testcluster.Context(t), q)
		}
		if err == nil {
			return describeResponse(response)
		}
		for _, detail := range status.Convert(err).Details() {
			if info, ok := detail.(*errdetails.ErrorInfo); ok {
				return describeFailure(info.GetReason(), info.GetMetadata())
			}
		}
		return err.Error()
	}
}

func streamEntry(t *testing.T, conn grpc.ClientConnInterface) requestEntry {
	appends, err := gestav1.NewLogClient(conn).AppendStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	commands, err := gestav1.NewEntitiesClient(conn).ExecuteStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	describe := func(response proto.Message, e *gestav1.Error) string {
		if e != nil {
			return describeFailure(e.GetCode(), e.GetDetails())
		}
		return describeResponse(response)
	}
	return func(t *testing.T, request proto.Message) string {
		if q, ok := request.(*gestav1.AppendRequest); ok {
			frame := &gestav1.AppendStreamRequest{Calls: []*gestav1.AppendCall{{Request: q}}}
			reply := exchangeFrames(t, appends, frame).GetReplies()[0]
			return describe(reply.GetResponse(), reply.GetError())
		}
		call := &gestav1.ExecuteCall{}
		call.Request, _ = request.(*gestav1.ExecuteRequest)
		call.Transaction, _ = request.(*gestav1.TransactRequest)
		frame := &gestav1.ExecuteStreamRequest{Calls: []*gestav1.ExecuteCall{call}}
		reply := exchangeFrames(t, commands, frame).GetReplies()[0]
		if call.Transaction != nil {
			return describe(reply.GetTransaction(), reply.GetError())
		}
		return describe(reply.GetResponse(), reply.GetError())
	}
}

func exchangeFrames[Q, R any](t *testing.T, stream grpc.BidiStreamingClient[Q, R], frame *Q) *R {
	if err := stream.Send(frame); err != nil {
		t.Fatal(err)
	}
	response, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	return response
}

// httpOutcome has the fields of all the HTTP responses to writes.
type httpOutcome struct {
	Code         string
	Details      map[string]string
	Revision     uint64
	Events       int
	Repeated     bool
	Reply, State struct{ Data json.RawMessage }
	Results      []httpOutcome
	Streams      []struct {
		First uint64 `json:"first_revision"`
		Last  uint64 `json:"last_revision"`
	}
}

// describe matches describeFailure and describeResponse.
func (o *httpOutcome) describe() (text string) {
	if o.Code != "" {
		return describeFailure(o.Code, o.Details)
	}
	for _, s := range o.Streams {
		text += fmt.Sprintf("%d-%d ", s.First, s.Last)
	}
	for _, one := range o.Results {
		text += fmt.Sprintf("%d+%d %s ", one.Revision, one.Events, one.Reply.Data)
	}
	if text == "" {
		text = fmt.Sprintf("%d+%d %s state=%s ", o.Revision, o.Events, o.Reply.Data, []byte(o.State.Data))
	}
	return text + fmt.Sprint("repeated=", o.Repeated)
}

func httpEntry(addr string) requestEntry {
	return func(t *testing.T, request proto.Message) string {
		header := http.Header{"Content-Type": {"application/json"}}
		path, value := asHTTP(request, header)
		body, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		q, err := http.NewRequestWithContext(testcluster.Context(t), "POST", "http://"+addr+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.Header = header
		response, err := testcluster.HTTPClient(t).Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if body, err = io.ReadAll(response.Body); err != nil {
			t.Fatal(err)
		}
		var o httpOutcome
		if err := json.Unmarshal(body, &o); err != nil {
			t.Fatalf("%v in %s", err, body)
		}
		return o.describe()
	}
}

// asHTTP returns the path and the body of the equivalent HTTP request, and adds its headers.
func asHTTP(request proto.Message, header http.Header) (path string, body any) {
	type object = map[string]any
	list := []object{}
	switch q := request.(type) {
	case *gestav1.AppendRequest:
		for _, s := range q.GetStreams() {
			events := []object{}
			for _, e := range s.GetEvents() {
				events = append(events, object{"type": e.GetType(), "metadata": e.GetMetadata()})
			}
			stream := object{"topic": s.GetTopic(), "key": s.GetKey(), "events": events}
			if s.GetExpectation() != nil {
				stream["expectation"] = s.GetExpectation().GetRevision()
			}
			list = append(list, stream)
		}
		return "/v1/commits", object{"streams": list, "command_id": q.GetCommandId(), "no_create": q.GetNoCreate()}
	case *gestav1.TransactRequest:
		for _, c := range q.GetCommands() {
			list = append(list, object{
				"kind": c.GetKind(), "key": c.GetKey(), "command": c.GetCommand(), "metadata": c.GetMetadata(),
				"data": json.RawMessage(c.GetPayload().GetData()), "type": c.GetPayload().GetType(),
				"expected_revision": c.ExpectedRevision, "strict": c.GetStrict(),
			})
		}
		return "/v1/transactions", object{"id": q.GetId(), "commands": list}
	}
	q := request.(*gestav1.ExecuteRequest)
	query := url.Values{"return_state": {fmt.Sprint(q.GetReturnState())}, "strict": {fmt.Sprint(q.GetStrict())}}
	if q.StateVersion != nil {
		query.Set("state_version", fmt.Sprint(q.GetStateVersion()))
	}
	if q.ExpectedRevision != nil {
		query.Set("expect", fmt.Sprint(q.GetExpectedRevision()))
	}
	if q.GetId() != "" {
		header.Set("Idempotency-Key", q.GetId())
	}
	header.Set("Gesta-Type", q.GetPayload().GetType())
	for name, value := range q.GetMetadata() {
		header.Set("Ce-"+name, value)
	}
	path = fmt.Sprintf("/v1/entities/%s/%s/commands/%s?%s", q.GetKind(), q.GetKey(), q.GetCommand(), query.Encode())
	return path, json.RawMessage(q.GetPayload().GetData())
}
