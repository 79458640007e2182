package schema

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

const orders = `syntax = "proto3";
package shop;
import "shop/money.proto";
import "google/protobuf/timestamp.proto";
// Placed has a comment.
message Placed {
  string buyer = 1;
  Money total = 2;
  repeated int64 counts = 3;
  map<string, Money> parts = 4;
  google.protobuf.Timestamp at = 5;
  repeated Placed within = 6;
  double weight = 7;
}`

const money = `syntax = "proto3"; package shop; message Money { int64 amount = 1; string currency = 2; }`

func placed(t testing.TB) (*Set, *Message) {
	t.Helper()
	files := map[string]string{"shop/orders.proto": orders, "shop/money.proto": money}
	text, err := Compile(context.Background(), "shop/orders.proto", files)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	m, ok := s.Message("shop.Placed")
	if !ok {
		t.Fatal("message not found")
	}
	return s, m
}

func TestMessageViolations(t *testing.T) {
	s, m := placed(t)
	data, _, err := s.Encode("shop.Placed",
		[]byte(`{"buyer": "ann", "total": {"amount": "5"}, "counts": ["1", "2"], "parts": {"a": {"currency": "EUR"}}, "within": [{}]}`))
	if err != nil {
		t.Fatal(err)
	}
	if problem := m.Check(data); problem != nil {
		t.Errorf("a message of its own: %s", problem.Error())
	}
	later := protowire.AppendVarint(protowire.AppendTag(bytes.Clone(data), 99, protowire.VarintType), 5)
	if problem := m.Check(later); problem != nil {
		t.Errorf("a field of a later version: %s", problem.Error())
	}
	text := func(number protowire.Number, value string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	for want, data := range map[string][]byte{
		"data.weight (field number 7) has a wire type that does not match the schema":       text(7, "4111"),
		"data.buyer is not valid UTF-8":                                                     text(1, "\xff"),
		"data.total.amount (field number 1) has a wire type that does not match the schema": text(2, string(text(1, "4111"))),
		"data.counts has a truncated packed value":                                          text(3, "\x80"),
		"data.within.buyer is not valid UTF-8":                                              text(6, string(text(1, "\xff"))),
		"data is not a valid Protobuf message: a field is truncated":                        data[:len(data)-1],
		"data is not a valid Protobuf message: field number 536870912 is out of range":      text(1<<29, ""),
	} {
		if got := m.Check(data); got == nil || got.Error() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// The library treats a string in a numeric field as an unknown field. Everything that it rejects must be rejected here
// too.
func TestWireCheckAgreesWithLibrary(t *testing.T) {
	_, m := placed(t)
	rapid.Check(t, func(t *rapid.T) {
		data := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 2, 4, 8, 10, 18, 26, 34, 50, 57, 11, 12, 0x80, 0xff,
			'a'}), 0, 12).Draw(t, "data")
		err := proto.Unmarshal(data, dynamicpb.NewMessage(m.descriptor))
		if problem := m.Check(data); err != nil && problem == nil {
			t.Fatalf("%x was accepted, but the library reports: %s", data, err)
		}
	})
}

func TestDescriptorsAreCanonical(t *testing.T) {
	s, _ := placed(t)
	one, err := s.Subset("shop.Placed")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"shop/orders.proto": strings.ReplaceAll(orders, "// Placed has a comment.\n", "\n\n"),
		"shop/money.proto": money}
	other, err := Compile(context.Background(), "shop/orders.proto", files)
	if err != nil || !bytes.Equal(one, other) {
		t.Errorf("comments and whitespace change the descriptors: %v", err)
	}
	if _, err := s.Subset("shop.Placd"); err == nil || !strings.Contains(err.Error(),
		"available messages: shop.Money, shop.Placed") {
		t.Errorf("an unknown message: %v", err)
	}
	_, err = Compile(context.Background(), "a.proto",
		map[string]string{"a.proto": "syntax = \"proto3\";\nmessage A { string a = 1 }"})
	if err == nil || !strings.Contains(err.Error(), "a.proto:2:") {
		t.Errorf("a compile error has no line number: %v", err)
	}
}

func TestRequiredFields(t *testing.T) {
	text, err := Compile(context.Background(), "a.proto",
		map[string]string{"a.proto": `syntax = "proto2"; message A { required string a = 1; }`})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	m, _ := s.Message("A")
	if problem := m.Check(nil); problem == nil {
		t.Error("a missing required field was accepted")
	}
}
