package schema

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// field returns a field descriptor.
func field(name string, number int32, typ descriptorpb.FieldDescriptorProto_Type, of string) *descriptorpb.FieldDescriptorProto {
	f := &descriptorpb.FieldDescriptorProto{Name: &name, JsonName: &name, Number: &number, Type: &typ, Label: descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL.Enum()}
	if of != "" {
		f.TypeName = &of
	}
	return f
}

func file(name string, imports []string, messages ...*descriptorpb.DescriptorProto) *descriptorpb.FileDescriptorProto {
	return &descriptorpb.FileDescriptorProto{Name: &name, Package: proto.String("bank"), Syntax: proto.String("proto3"), Dependency: imports, MessageType: messages}
}

// bank returns a descriptor set whose files are not in dependency order and that omits the well-known files.
func bank() *descriptorpb.FileDescriptorSet {
	money := &descriptorpb.DescriptorProto{Name: proto.String("Money"), Field: []*descriptorpb.FieldDescriptorProto{
		field("cents", 1, descriptorpb.FieldDescriptorProto_TYPE_INT64, ""),
	}}
	deposit := &descriptorpb.DescriptorProto{Name: proto.String("Deposit"), Field: []*descriptorpb.FieldDescriptorProto{
		field("amount", 1, descriptorpb.FieldDescriptorProto_TYPE_MESSAGE, ".bank.Money"),
		field("note", 2, descriptorpb.FieldDescriptorProto_TYPE_STRING, ""),
		field("at", 3, descriptorpb.FieldDescriptorProto_TYPE_MESSAGE, ".google.protobuf.Timestamp"),
	}}
	return &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{
		file("bank/deposit.proto", []string{"bank/money.proto", "google/protobuf/timestamp.proto"}, deposit),
		file("bank/money.proto", nil, money),
	}}
}

func parse(t *testing.T, set *descriptorpb.FileDescriptorSet) (*Set, error) {
	t.Helper()
	b, err := proto.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	return Parse(b)
}

func TestRoundTrip(t *testing.T) {
	s, err := parse(t, bank())
	if err != nil {
		t.Fatal(err)
	}
	data, ok, err := s.Encode("bank.Deposit", []byte(` {"amount": {"cents": "1250"}, "at": "2026-02-03T04:05:06Z"} `))
	if !ok || err != nil {
		t.Fatal(ok, err)
	}
	text, ok := s.Decode("bank.Deposit", data)
	if want := `{"amount":{"cents":"1250"},"note":"","at":"2026-02-03T04:05:06Z"}`; !ok || string(text) != want {
		t.Errorf("%s, want %s", text, want)
	}
	again, _, err := s.Encode("bank.Deposit", text)
	if err != nil || string(again) != string(data) {
		t.Errorf("%x after %x: %v", again, data, err)
	}
	if none, ok, err := s.Encode("bank.Money", nil); !ok || err != nil || len(none) != 0 {
		t.Errorf("empty input encoded as %x, %v, %v", none, ok, err)
	}
}

func TestParseErrorNamesField(t *testing.T) {
	s, err := parse(t, bank())
	if err != nil {
		t.Fatal(err)
	}
	for text, field := range map[string]string{
		`{"amount": {"cents": "many"}}`: "data.cents",
		`{"amuont": {}}`:                "data.amuont",
		`{"note": 7}`:                   "data.note",
		`{"note": `:                     "data",
		`[]`:                            "data",
	} {
		_, ok, err := s.Encode("bank.Deposit", []byte(text))
		if !ok || errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != field {
			t.Errorf("%s: %v, %v: %v", text, ok, err, errs.As(err).Details)
		}
	}
	if _, ok := s.Decode("bank.Deposit", []byte{0xff}); ok {
		t.Error("corrupt data was converted to JSON")
	}
}

func TestUnknownMessages(t *testing.T) {
	s, err := parse(t, bank())
	if err != nil {
		t.Fatal(err)
	}
	var none *Set
	for _, s := range []*Set{s, none} {
		for _, name := range []string{"", "bank.Withdraw", "bank.Deposit.amount", "gesta.v1.Payload"} {
			if _, ok, err := s.Encode(name, []byte(`{}`)); ok || err != nil || s.Has(name) {
				t.Errorf("%q: %v %v", name, ok, err)
			}
			if _, ok := s.Decode(name, nil); ok {
				t.Errorf("%q was decoded", name)
			}
		}
	}
	if s, err := Parse(nil); s != nil || err != nil {
		t.Error("no description:", s, err)
	}
}

func TestInvalidDescriptorsAreRejected(t *testing.T) {
	lacking := bank()
	lacking.File = lacking.File[:1]
	ring := &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file("a.proto", []string{"b.proto"}), file("b.proto", []string{"a.proto"})}}
	untyped := &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file("a.proto", nil, &descriptorpb.DescriptorProto{
		Name: proto.String("A"), Field: []*descriptorpb.FieldDescriptorProto{field("b", 1, descriptorpb.FieldDescriptorProto_TYPE_MESSAGE, ".bank.B")}})}}
	twice := &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{
		file("a.proto", nil, &descriptorpb.DescriptorProto{Name: proto.String("A")}), file("b.proto", nil, &descriptorpb.DescriptorProto{Name: proto.String("A")})}}
	for name, set := range map[string]*descriptorpb.FileDescriptorSet{"a file is missing": lacking, "a ring": ring, "a type is missing": untyped, "a name twice": twice} {
		if _, err := parse(t, set); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Parse([]byte("no descriptor")); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
}

// FuzzSet parses arbitrary descriptor sets. Each must be rejected or usable, and encoding must be deterministic.
func FuzzSet(f *testing.F) {
	b, err := proto.Marshal(bank())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b, "bank.Deposit", []byte(`{"note":"x"}`))
	f.Add(b[:len(b)/2], "bank.Money", []byte(`{}`))
	f.Fuzz(func(t *testing.T, description []byte, name string, text []byte) {
		s, err := Parse(description)
		if err != nil {
			return
		}
		data, ok, err := s.Encode(name, text)
		if !ok || err != nil {
			return
		}
		if again, _, err := s.Encode(name, text); err != nil || string(again) != string(data) {
			t.Errorf("%x after %x: %v", again, data, err)
		}
		s.Decode(name, data)
	})
}
