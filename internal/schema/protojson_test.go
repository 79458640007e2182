package schema

import (
	"strings"
	"testing"
)

const paid = `syntax = "proto3";
package shop;
import "google/protobuf/wrappers.proto";
message Paid {
  string buyer = 1;
  int64 cents = 2;
  repeated uint64 parts = 3;
  map<string, int64> taxes = 4;
  Paid before = 5;
  google.protobuf.Int64Value tip = 6;
}`

func paidMessage(t *testing.T) *Message {
	t.Helper()
	description, err := Compile(t.Context(), "shop.proto", map[string]string{"shop.proto": paid})
	if err != nil {
		t.Fatal(err)
	}
	set, err := Parse(description)
	if err != nil {
		t.Fatal(err)
	}
	m, ok := set.Message("shop.Paid")
	if !ok {
		t.Fatal("message not found")
	}
	return m
}

func TestMessageToJSON(t *testing.T) {
	m := paidMessage(t)
	data, problem := m.FromJSON([]byte(`{"buyer": "A<b", "cents": 9007199254740993, "parts": ["1"], "taxes": {"de": "19"}, "before": {"cents": "2"}, "tip": "5"}`))
	if problem != nil {
		t.Fatal(problem)
	}
	for numbers, want := range map[bool]string{
		false: `{"buyer":"A<b","cents":"9007199254740993","parts":["1"],"taxes":{"de":"19"},"before":{"buyer":"","cents":"2","parts":[],"taxes":{}},"tip":"5"}`,
		true:  `{"before":{"buyer":"","cents":2,"parts":[],"taxes":{}},"buyer":"A<b","cents":9007199254740993,"parts":[1],"taxes":{"de":19},"tip":5}`,
	} {
		if got, ok := m.JSON(data, numbers); !ok || string(got) != want {
			t.Errorf("with numbers %v: %s; want %s", numbers, got, want)
		}
	}
	if text, ok := m.JSON([]byte(`{"buyer"`), true); ok {
		t.Errorf("invalid data was converted to %s", text)
	}
}

func TestInvalidJSONForMessage(t *testing.T) {
	m := paidMessage(t)
	for text, want := range map[string]string{
		`{"buyr": "4111"}`:                 "data.buyr is not a field of shop.Paid",
		`{"buyer": "a", "cents": "4111x"}`: "data.cents has a value that is invalid for shop.Paid",
	} {
		_, problem := m.FromJSON([]byte(text))
		if problem == nil || problem.Field+" "+problem.Rule != want || strings.Contains(problem.Rule, "4111") {
			t.Errorf("%s: %+v; want %s", text, problem, want)
		}
	}
}
