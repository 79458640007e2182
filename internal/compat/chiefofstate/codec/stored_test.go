package codec

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

func TestEventRoundTrip(t *testing.T) {
	for url, want := range map[string]string{
		"type.googleapis.com/bank.Opened": "bank.Opened",
		"example.com/types/bank.Opened":   "bank.Opened",
		"bank.Opened":                     "bank.Opened",
		"":                                unnamedType,
		"type.googleapis.com/":            unnamedType,
		"type.googleapis.com/gesta.x":     unnamedType,
	} {
		before := &anypb.Any{TypeUrl: url, Value: []byte("v")}
		e := EncodeEvent("1", before, &cospb.MetaData{RevisionDate: timestamppb.Now()})
		if e.GetType() != want || e.GetTime() == nil {
			t.Errorf("%q is kept as %v", url, e)
		}
		if after := DecodeEvent(e); !proto.Equal(before, after) {
			t.Errorf("%v became %v", before, after)
		}
	}
}

func TestHeadersAreMetadata(t *testing.T) {
	text := func(k, v string) *cospb.Header {
		return &cospb.Header{Key: k, Value: &cospb.Header_StringValue{StringValue: v}}
	}
	meta := &cospb.MetaData{Headers: []*cospb.Header{text("X-User", "ann"), text("X-User", "bob"), text("type_url", "no"),
		{Key: "x-bin", Value: &cospb.Header_BytesValue{BytesValue: []byte{1}}}}}
	e := EncodeEvent("1", &anypb.Any{TypeUrl: "type.googleapis.com/a.B"}, meta)
	if len(e.GetMetadata()) != 1 || e.GetMetadata()["X-User"] != "ann, bob" {
		t.Errorf("the metadata is %v", e.GetMetadata())
	}
}

func TestStateRoundTrip(t *testing.T) {
	state, meta := &anypb.Any{TypeUrl: "type.googleapis.com/bank.Account", Value: []byte{1}}, &cospb.MetaData{EntityId: "a", RevisionNumber: 3}
	s, err := EncodeState(state, meta)
	if err != nil || s.Type != StateType {
		t.Fatal(s, err)
	}
	w, err := DecodeState(s.Data)
	if err != nil || !proto.Equal(w.GetState(), state) || !proto.Equal(w.GetMeta(), meta) {
		t.Errorf("%v %v", w, err)
	}
}
