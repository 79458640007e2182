package codec

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// TestJSONRoundTrip checks the encoding of messages and that they decode to the same values.
func TestJSONRoundTrip(t *testing.T) {
	at := func(nanos int64) *timestamppb.Timestamp { return timestamppb.New(time.Unix(1_700_000_000, nanos)) }
	state := &anypb.Any{TypeUrl: "a", Value: []byte{1}}
	for text, m := range map[string]proto.Message{
		`{}`:                         &cospb.ProcessCommandRequest{},
		`{"entity_id":"\"ä"}`:        &cospb.ProcessCommandRequest{EntityId: `"ä`},
		`{"state":"CgFhEgEB"}`:       &cospb.GetStateResponse{State: state},
		`{"successful":true}`:        &cospb.HandleReadSideResponse{Successful: true},
		`{"events":["CgFhEgEB",""]}`: &cospb.HandleCommandResponse{Events: []*anypb.Any{state, {}}},
		`{"meta":{"entity_id":"e","revision_number":3,"revision_date":"2023-11-14T22:13:20Z"}}`: &cospb.GetStateResponse{Meta: &cospb.MetaData{
			EntityId: "e", RevisionNumber: 3, RevisionDate: at(0)}},
		`{"revision_date":"2023-11-14T22:13:20.120Z"}`:       &cospb.MetaData{RevisionDate: at(120_000_000)},
		`{"revision_date":"2023-11-14T22:13:20.000120Z"}`:    &cospb.MetaData{RevisionDate: at(120_000)},
		`{"revision_date":"2023-11-14T22:13:20.000000120Z"}`: &cospb.MetaData{RevisionDate: at(120)},
		`{"data":{"k":"CgFhEgEB"},"headers":[{"key":"a","string_value":"b"},{"key":"c","bytes_value":"/w=="}]}`: &cospb.MetaData{
			Data: map[string]*anypb.Any{"k": state}, Headers: []*cospb.Header{
				{Key: "a", Value: &cospb.Header_StringValue{StringValue: "b"}}, {Key: "c", Value: &cospb.Header_BytesValue{BytesValue: []byte{0xff}}}}},
	} {
		got, err := MarshalJSON(m)
		if err != nil || string(got) != text {
			t.Errorf("%v is written as %s, %v; want %s", m, got, err, text)
		}
		again := m.ProtoReflect().New().Interface()
		if err := UnmarshalJSON([]byte(text), again); err != nil || !proto.Equal(again, m) {
			t.Errorf("%s is read as %v, %v; want %v", text, again, err, m)
		}
	}
}

// TestEmptyAnyIsOmitted checks that an Any that is set but empty is omitted, as in Chief of State.
func TestEmptyAnyIsOmitted(t *testing.T) {
	got, err := MarshalJSON(&cospb.HandleCommandRequest{Command: &anypb.Any{}, PriorEventMeta: &cospb.MetaData{EntityId: "e"}})
	if want := `{"prior_event_meta":{"entity_id":"e"}}`; err != nil || string(got) != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}

func TestLenientDecoding(t *testing.T) {
	var r cospb.HandleReadSideResponse
	for text, want := range map[string]bool{`{"successful":"true"}`: true, `{"successful":1}`: true, `{"successful":0}`: false, `{"successful":null}`: false, `{"more":[]}`: false} {
		if err := UnmarshalJSON([]byte(text), &r); err != nil || r.GetSuccessful() != want {
			t.Errorf("%s: %v, %v", text, r.GetSuccessful(), err)
		}
	}
	var h cospb.Header
	if err := UnmarshalJSON([]byte(`{"bytes_value":"/w"}`), &h); err != nil || string(h.GetBytesValue()) != "\xff" {
		t.Errorf("without padding: %v, %v", &h, err)
	}
	for _, text := range []string{``, `[]`, `{"command":"?"}`, `{"command":"//8="}`, `{"command":1}`, `{"entity_id":1}`, `{"entity_id":`} {
		if err := UnmarshalJSON([]byte(text), &cospb.ProcessCommandRequest{}); err == nil {
			t.Errorf("%s decoded without an error", text)
		}
	}
}
