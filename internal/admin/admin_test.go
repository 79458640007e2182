package admin

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// callFor returns a call that uses m's type as both request body and response.
func callFor(m proto.Message) *Call {
	fields := fieldsOf(m.ProtoReflect().Descriptor())
	return &Call{InBody: fields, body: shapeOf(unwrapped(fields)), response: shapeOf(unwrapped(fields))}
}

// A delivered event is encoded as a CloudEvent, so that its data is readable.
func TestDeliveredEvent(t *testing.T) {
	e := &gestav1.RecordedEvent{Topic: "orders", Key: "7", Revision: 2, Event: &gestav1.Event{Id: "x", Type: "Paid", ContentType: "application/json", Data: []byte(`{"a":1}`)}}
	m := &gestav1.PullResponse{Deliveries: []*gestav1.Delivery{{Attempt: "1-a-2", Event: e}}}
	text, err := json.Marshal(callFor(m).ResponseJSON(m, ""))
	if err != nil || !strings.Contains(string(text), `"specversion":"1.0"`) || !strings.Contains(string(text), `"data":{"a":1}`) {
		t.Errorf("%s %v", text, err)
	}
}

// JSON state data that accompanies an event is embedded unchanged.
func TestDeliveredState(t *testing.T) {
	for _, c := range []struct {
		state *gestav1.EntityState
		want  string
	}{
		{&gestav1.EntityState{Type: "Account", Version: 2, Data: []byte(`{"a":1.50}`), Revision: 7},
			`{"type":"Account","version":2,"content_type":"application/json","data":{"a":1.50},"revision":7}`},
		{&gestav1.EntityState{ContentType: "application/protobuf", Data: []byte{8, 5}},
			`{"content_type":"application/protobuf","data_base64":"CAU=","revision":0}`},
		{&gestav1.EntityState{ContentType: "application/json", Data: []byte(`{"a":`)},
			`{"content_type":"application/json","data_base64":"eyJhIjo=","revision":0}`},
	} {
		m := &gestav1.PullResponse{Deliveries: []*gestav1.Delivery{{State: c.state}}}
		text, err := json.Marshal(callFor(m).ResponseJSON(m, ""))
		if err != nil || !strings.Contains(string(text), `"state":`+c.want) {
			t.Errorf("%s %v, want %s", text, err, c.want)
		}
	}
}

// Messages with every kind of field encode to natural JSON and round-trip.
func TestJSON(t *testing.T) {
	for _, c := range []struct {
		m    proto.Message
		want string
	}{
		{&gestav1.AppendCall{
			Request: &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{
				Topic: "a", Expectation: &gestav1.Expectation{Rule: &gestav1.Expectation_State{State: gestav1.StreamState_STREAM_STATE_EXISTS}},
				Events: []*gestav1.Event{{Type: "T", Data: []byte("x"), Time: timestamppb.New(time.Unix(1, 5)), Metadata: map[string]string{"b": "<", "a": "é"}}},
			}}},
			Timeout: durationpb.New(1500 * time.Millisecond),
		}, `"expectation":{"state":"exists"}`},
		{&gestav1.StateRequest{Kind: "a", Moment: &gestav1.StateRequest_Revision{Revision: 1 << 63}}, `"revision":9223372036854775808`},
		{&gestav1.SetCursorRequest{Name: "r", ExpectedPosition: proto.String("")}, `"expected_position":""`},
		{&gestav1.SetCursorRequest{Name: "r"}, `{"name":"r","position":""}`},
		{&gestav1.AddShardResponse{Shard: &gestav1.Shard{Shard: 2, Created: timestamppb.New(time.Unix(1, 0))}},
			`{"shard":2,"factor":0,"leader":"","preferred_leader":"","node_ids":[],"created":"1970-01-01T00:00:01Z"}`},
		{&gestav1.ShardStatus{Shard: 1, History: 0xfedcba9876543210}, `"history":"fedcba9876543210"`},
	} {
		call := callFor(c.m)
		text, err := json.Marshal(call.ResponseJSON(c.m, ""))
		if err != nil || !strings.Contains(string(text), c.want) {
			t.Errorf("%s %v, want %s", text, err, c.want)
		}
		back := c.m.ProtoReflect().New().Interface()
		into, take := call.Body(back)
		if err := json.Unmarshal(text, into); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		if err := take(); err != nil || !proto.Equal(back, c.m) {
			t.Errorf("%s round-trips as %v: %v", text, back, err)
		}
	}
}

func TestInvalidBodies(t *testing.T) {
	for body, field := range map[string]string{
		`{"moment":1}`:              "",
		`{"revision":1,"at":"end"}`: "at",
		`{"timeout_seconds":1e300}`: "timeout_seconds",
		`{"request":{"streams":[{"expectation":{"state":"open"}}]}}`: "state",
	} {
		var m proto.Message = &gestav1.AppendCall{}
		if !strings.Contains(body, "streams") && !strings.Contains(body, "timeout") {
			m = &gestav1.StateRequest{}
		}
		into, take := callFor(m).Body(m)
		strict := json.NewDecoder(strings.NewReader(body))
		strict.DisallowUnknownFields()
		if err := strict.Decode(into); err != nil {
			if field != "" {
				t.Errorf("%s: %v", body, err)
			}
			continue
		}
		if err := take(); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != field {
			t.Errorf("%s: %v, want %s to be rejected", body, err, field)
		}
	}
}

func TestComments(t *testing.T) {
	for name, want := range map[string]string{
		"gesta.v1.Node": "Node reports the status of the responding node.", "gesta.v1.Cluster.Transfer": "Transfer moves the leadership of a shard to a node. Shard 0 is the meta group.",
		"gesta.v1.ClusterNode.clock_offset": "How far this node's clock is ahead of the responding node's.",
	} {
		if got := comments()[protoreflect.FullName(name)]; got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// Existing descriptions are preserved, and missing parts of described calls are added.
func TestDescribe(t *testing.T) {
	document := func() (d map[string]any) {
		text := `{"paths":{"/v1/status":{"get":{"responses":{"200":{"$ref":"#/components/r"}}}}},
			"components":{"r":{"content":{"application/json":{"schema":{"required":[],"properties":{"node_id":{"type":"mine"}}}}}}}}`
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			t.Fatal(err)
		}
		return d
	}
	d := document()
	Describe(d)
	schema := d["components"].(object)["r"].(object)["content"].(object)["application/json"].(object)["schema"].(object)
	properties := schema["properties"].(object)
	if !reflect.DeepEqual(properties["node_id"], object{"type": "mine"}) || properties["uptime_seconds"] == nil || len(schema["required"].([]any)) != len(properties)-3 { // node_id and two optional fields
		t.Error(schema)
	}
	twice := document()
	Describe(twice)
	Describe(twice)
	if !reflect.DeepEqual(twice, d) {
		t.Error("a complete document was modified")
	}
}

// An overlap of zero must not select the default, which would leave a leaked secret valid.
func TestZeroOverlapIsNotUnset(t *testing.T) {
	for body, set := range map[string]bool{`{"overlap_seconds":0}`: true, `{}`: false} {
		q := &gestav1.RotateTokenRequest{}
		into, apply := CallOf(gestav1.Access_RotateToken_FullMethodName).Body(q)
		if err := json.Unmarshal([]byte(body), into); err != nil {
			t.Fatal(err)
		}
		if err := apply(); err != nil || (q.GetOverlap() != nil) != set {
			t.Errorf("%s: %v, %v", body, q, err)
		}
	}
}
