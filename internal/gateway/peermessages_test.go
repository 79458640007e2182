package gateway

import (
	"bytes"
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// Every field of a command is forwarded, with the encoding of the generated code, which earlier releases use.
func TestForwardedCommandEncoding(t *testing.T) {
	message := &gestav1.ExecuteRequest{
		Kind: "k", Key: "a", Command: "Do", Id: "c", ExpectedRevision: proto.Uint64(0), ReturnState: true, AsJson: true,
		Payload:  &gestav1.Payload{ContentType: "a/b", Type: "T", Data: []byte("d")},
		Metadata: map[string]string{"a": "1", "b": ""}, Strict: true, StateVersion: proto.Uint32(0),
	}
	fields := message.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if !message.ProtoReflect().Has(fields.Get(i)) {
			t.Errorf("the test does not cover the field %s", fields.Get(i).Name())
		}
	}
	var generated []byte
	extras := &peerv1.CommandLosses{Losses: 1, Hops: 2, Receipt: &peerv1.Receipt{Key: "r"}}
	for _, m := range []proto.Message{message, extras} {
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		generated = append(generated, b...)
	}
	call := &entity.Call{
		Request: entity.Request{
			Kind: "k", Key: "a", Command: "Do", ID: "c", Expects: true, ReturnState: true, AsJSON: true,
			Payload:  event.Payload{ContentType: "a/b", Type: "T", Data: []byte("d")},
			Metadata: []event.Pair{{Name: "a", Value: "1"}, {Name: "b"}}, Strict: true, StateVersion: proto.Uint32(0),
		},
		Crashes: 1, Hops: 2, Receipt: &event.Receipt{Key: "r"}, Forwarded: true,
	}
	if got, err := encodeForwarded(call); err != nil || !bytes.Equal(got, generated) {
		t.Errorf("encoded %q with the error %v, want %q", got, err, generated)
	}
	generated = append(generated, "\xa0\x06\x01"...) // a field of a later release
	got, err := decodeForwarded(generated)
	clear(generated)
	if err != nil || !reflect.DeepEqual(got, call) {
		t.Errorf("decoded %+v with the error %v, want %+v", got, err, call)
	}
}
