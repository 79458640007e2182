package entity

import (
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

type registeredSet struct {
	Descriptors
	set *schema.Set
}

func (r registeredSet) DescriptorSet(string) *schema.Set { return r.set }

// describePay returns a set with the message bank.Pay, whose field cents has the given number.
func describePay(t *testing.T, number string) *schema.Set {
	text := `file {name: "bank.proto" package: "bank" syntax: "proto3" message_type {
		name: "Pay" field {name: "cents" label: LABEL_OPTIONAL type: TYPE_INT64 number: ` + number + `}}}`
	var files descriptorpb.FileDescriptorSet
	if err := prototext.Unmarshal([]byte(text), &files); err != nil {
		t.Fatal(err)
	}
	encoded, _ := proto.Marshal(&files) // it has just been parsed
	set, err := schema.Parse(encoded)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestCommandsUseRegisteredDescriptors(t *testing.T) {
	registered, own := describePay(t, "1"), describePay(t, "2")
	const pay = `{"cents": 5}`
	for name, c := range map[string]struct {
		registered, own          *schema.Set
		command, typ, data, want string
		code                     errs.Code
	}{
		"declared type":     {registered, nil, "Pay", "bank.Pay", pay, "\x08\x05", ""},
		"qualified command": {registered, nil, "bank.Pay", "", pay, "\x08\x05", ""},
		"handler's message": {registered, own, "Pay", "bank.Pay", pay, "\x10\x05", ""},
		"no set":            {nil, nil, "bank.Pay", "", pay, pay, ""},
		"unknown message":   {registered, nil, "bank.Close", "", pay, pay, ""},
		"unknown field":     {registered, nil, "bank.Pay", "", `{"euros": 5}`, "", errs.Invalid},
	} {
		b := &binding{conf: &KindConfig{Schema: c.own}}
		call := &Call{Request: Request{Command: c.command, Payload: event.Payload{Data: []byte(c.data)}}}
		got, err := b.encodePayload(call, c.typ, registeredSet{set: c.registered})
		if errs.CodeOf(err) != c.code || (err == nil && string(got.Data) != c.want) {
			t.Errorf("%s: got %+v, %v; want %q, %q", name, got, err, c.want, c.code)
		}
	}
}
