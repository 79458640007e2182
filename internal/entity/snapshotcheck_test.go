package entity

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

func TestSnapshotCheckIgnoresOrderOfProtobufMaps(t *testing.T) {
	encode := func(m proto.Message) []byte {
		data, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	file := protodesc.ToFileDescriptorProto(structpb.File_google_protobuf_struct_proto)
	messages, err := schema.Parse(encode(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file}}))
	if err != nil {
		t.Fatal(err)
	}
	entry := func(name string) []byte {
		return encode(&structpb.Struct{Fields: map[string]*structpb.Value{name: structpb.NewBoolValue(true)}})
	}
	state := func(first, second string) *event.State {
		data := slices.Concat(entry(first), entry(second))
		return &event.State{Payload: event.Payload{ContentType: typeProtobuf, Type: "google.protobuf.Struct", Data: data}}
	}
	folds, conf := &foldRunner{env: &env{}}, &KindConfig{Schema: messages}
	if !folds.reproduces(conf, state("a", "b"), state("b", "a")) {
		t.Error("maps in different orders differ")
	}
	if folds.reproduces(conf, state("a", "b"), state("a", "c")) {
		t.Error("maps with different keys are equal")
	}
}

func TestWhatTheChecksAccept(t *testing.T) {
	state := func(data string) *event.State { return &event.State{Payload: event.Payload{Data: []byte(data)}} }
	folds, conf := &foldRunner{env: &env{}}, &KindConfig{}
	for data, want := range map[string]struct{ replay, audit bool }{
		`[1, null]`:  {true, true},
		`[1.0,null]`: {false, true},
		`[1,[]]`:     {false, true},
		`[null,1]`:   {false, true},
		`binary`:     {false, true},
		`[2,null]`:   {false, false},
	} {
		replay := folds.reproduces(conf, state(data), state(`[1,null]`))
		audit := conf.auditAccepts(state(data), state(`[1,null]`))
		if replay != want.replay || audit != want.audit {
			t.Errorf("%s: got replay:%t audit:%t, want %+v", data, replay, audit, want)
		}
	}
}
