package schema

import (
	"strings"
	"testing"
)

// messageEdits lists edits of the message M0, with the rules that buf 1.57.2 reports for them in the category WIRE_JSON.
// The syntax is proto3 unless it is stated.
var messageEdits = []struct{ name, bufRules, was, now string }{
	{"add a field", "",
		`message M0 { string a = 1; }`,
		`message M0 { string a = 1; string b = 2; }`},
	{"reorder fields", "",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string b = 2; string a = 1; }`},
	{"swap numbers", "FIELD_SAME_JSON_NAME FIELD_SAME_NAME",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 2; string b = 1; }`},
	{"insert a field and renumber", "FIELD_SAME_JSON_NAME FIELD_SAME_NAME",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 1; string c = 2; string b = 3; }`},
	{"renumber and reserve", "FIELD_NO_DELETE_UNLESS_NAME_RESERVED",
		`message M0 { string a = 1; }`,
		`message M0 { reserved 1; string a = 2; }`},
	{"rename a field", "FIELD_SAME_JSON_NAME FIELD_SAME_NAME",
		`message M0 { string a = 1; }`,
		`message M0 { string b = 1; }`},
	{"rename a field but keep its JSON name", "FIELD_SAME_NAME",
		`message M0 { string a = 1; }`,
		`message M0 { string b = 1 [json_name = "a"]; }`},
	{"change a JSON name", "FIELD_SAME_JSON_NAME",
		`message M0 { string a = 1; }`,
		`message M0 { string a = 1 [json_name = "b"]; }`},
	{"state the default JSON name", "",
		`message M0 { string a_b = 1; }`,
		`message M0 { string a_b = 1 [json_name = "aB"]; }`},
	{"deprecate a field", "",
		`message M0 { string a = 1; }`,
		`message M0 { string a = 1 [deprecated = true]; }`},
	{"remove a field", "FIELD_NO_DELETE_UNLESS_NAME_RESERVED FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 1; }`},
	{"remove a field and reserve its name", "FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 1; reserved "b"; }`},
	{"remove a field and reserve its number", "FIELD_NO_DELETE_UNLESS_NAME_RESERVED",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 1; reserved 2; }`},
	{"remove a field and reserve both", "",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { string a = 1; reserved 2; reserved "b"; }`},
	{"free a reserved number", "RESERVED_MESSAGE_NO_DELETE",
		`message M0 { reserved 2; }`,
		`message M0 {  }`},
	{"use a reserved number", "RESERVED_MESSAGE_NO_DELETE",
		`message M0 { reserved 1; }`,
		`message M0 { string a = 1; }`},
	{"free a reserved name", "RESERVED_MESSAGE_NO_DELETE",
		`message M0 { reserved "a"; }`,
		`message M0 {  }`},
	{"shrink a reserved range", "RESERVED_MESSAGE_NO_DELETE",
		`message M0 { reserved 2 to 5; }`,
		`message M0 { reserved 2 to 4; }`},
	{"open a gap in a reserved range", "RESERVED_MESSAGE_NO_DELETE",
		`message M0 { reserved 2 to 5; }`,
		`message M0 { reserved 2, 4 to 5; }`},
	{"split a reserved range", "",
		`message M0 { reserved 2 to max; }`,
		`message M0 { reserved 4 to max, 2, 3; }`},
	{"merge reserved ranges", "",
		`message M0 { reserved 2, 3; }`,
		`message M0 { reserved 1 to 9; }`},
	{"int32 to int64", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { int32 a = 1; }`,
		`message M0 { int64 a = 1; }`},
	{"int64 to int32", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { int64 a = 1; }`,
		`message M0 { int32 a = 1; }`},
	{"int32 to uint32", "",
		`message M0 { int32 a = 1; }`,
		`message M0 { uint32 a = 1; }`},
	{"uint64 to int64", "",
		`message M0 { uint64 a = 1; }`,
		`message M0 { int64 a = 1; }`},
	{"fixed32 to sfixed32", "",
		`message M0 { fixed32 a = 1; }`,
		`message M0 { sfixed32 a = 1; }`},
	{"int32 to sint32", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { int32 a = 1; }`,
		`message M0 { sint32 a = 1; }`},
	{"int32 to bool", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { int32 a = 1; }`,
		`message M0 { bool a = 1; }`},
	{"float to double", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { float a = 1; }`,
		`message M0 { double a = 1; }`},
	{"string to bytes", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { string a = 1; }`,
		`message M0 { bytes a = 1; }`},
	{"bytes to string", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { bytes a = 1; }`,
		`message M0 { string a = 1; }`},
	{"string to repeated string", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY",
		`message M0 { string a = 1; }`,
		`message M0 { repeated string a = 1; }`},
	{"repeated int32 to int32", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY",
		`message M0 { repeated int32 a = 1; }`,
		`message M0 { int32 a = 1; }`},
	{"int32 to optional int32", "",
		`message M0 { int32 a = 1; }`,
		`message M0 { optional int32 a = 1; }`},
	{"optional int32 to int32", "",
		`message M0 { optional int32 a = 1; }`,
		`message M0 { int32 a = 1; }`},
	{"map<string, int32> to map<int32, int32>", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { map<string, int32> a = 1; }`,
		`message M0 { map<int32, int32> a = 1; }`},
	{"map<string, int32> to map<string, int64>", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { map<string, int32> a = 1; }`,
		`message M0 { map<string, int64> a = 1; }`},
	{"unpack a list", "",
		`message M0 { repeated int32 a = 1; }`,
		`message M0 { repeated int32 a = 1 [packed = false]; }`},
	{"map to list", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { map<string, string> a = 1; }`,
		`message M0 { repeated P a = 1; message P { string key = 1; string value = 2; } }`},
	{"int32 to enum", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { int32 e = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; }`},
	{"timestamp to duration", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto"; message M0 { google.protobuf.Timestamp a = 1; }`,
		`import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto"; message M0 { google.protobuf.Duration a = 1; }`},
	{"rename the type of a field", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { A a = 1; } message A {}`,
		`message M0 { B a = 1; } message B {}`},
	{"edit a nested message", "FIELD_SAME_JSON_NAME FIELD_SAME_NAME",
		`message M0 { repeated A a = 1; message A { string b = 1; } }`,
		`message M0 { repeated A a = 1; message A { string c = 1; } }`},
	{"edit the value of a map", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { map<string, A> a = 1; message A { string b = 1; } }`,
		`message M0 { map<string, A> a = 1; message A { bytes b = 1; } }`},
	{"extend a recursive message", "",
		`message M0 { M0 a = 1; }`,
		`message M0 { M0 a = 1; M0 b = 2; }`},
	{"edit a message for an Any", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`import "google/protobuf/any.proto"; message M0 { google.protobuf.Any a = 1; } message A { string b = 1; }`,
		`import "google/protobuf/any.proto"; message M0 { google.protobuf.Any a = 1; } message A { int32 b = 1; }`},
	{"change the package", "FILE_SAME_PACKAGE",
		`package a; message M0 { string a = 1; }`,
		`package b; message M0 { string a = 1; }`},
	{"move fields into a oneof", "FIELD_SAME_ONEOF",
		`message M0 { string a = 1; string b = 2; }`,
		`message M0 { oneof o { string a = 1; string b = 2; } }`},
	{"move one field into a oneof", "FIELD_SAME_ONEOF",
		`message M0 { string a = 1; }`,
		`message M0 { oneof o { string a = 1; } }`},
	{"move an optional field into a oneof", "FIELD_SAME_ONEOF",
		`message M0 { optional string a = 1; }`,
		`message M0 { oneof o { string a = 1; } }`},
	{"move a field out of a oneof", "FIELD_SAME_ONEOF",
		`message M0 { oneof o { string a = 1; string b = 2; } }`,
		`message M0 { oneof o { string a = 1; } string b = 2; }`},
	{"merge oneofs", "FIELD_SAME_ONEOF",
		`message M0 { oneof o { string a = 1; } oneof p { string b = 2; } }`,
		`message M0 { oneof o { string a = 1; string b = 2; } }`},
	{"rename a oneof", "FIELD_SAME_ONEOF",
		`message M0 { oneof o { string a = 1; string b = 2; } }`,
		`message M0 { oneof p { string a = 1; string b = 2; } }`},
	{"add a field to a oneof", "",
		`message M0 { oneof o { string a = 1; } }`,
		`message M0 { oneof o { string a = 1; string b = 2; } }`},
	{"add an enum value", "",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; Z = 2; }`},
	{"insert an enum value and renumber", "ENUM_VALUE_SAME_NAME",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; Z = 1; Y = 2; }`},
	{"swap enum values", "ENUM_VALUE_SAME_NAME",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; Z = 2; }`,
		`message M0 { E e = 1; } enum E { X = 0; Z = 1; Y = 2; }`},
	{"renumber an enum value and reserve", "ENUM_VALUE_NO_DELETE_UNLESS_NAME_RESERVED",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; reserved 1; Y = 2; }`},
	{"rename an enum value", "ENUM_VALUE_SAME_NAME",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; Z = 1; }`},
	{"add an enum alias", "",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { option allow_alias = true; X = 0; Y = 1; Z = 1; }`},
	{"remove an enum alias", "ENUM_VALUE_SAME_NAME",
		`message M0 { E e = 1; } enum E { option allow_alias = true; X = 0; Y = 1; Z = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`},
	{"remove an enum value", "ENUM_VALUE_NO_DELETE_UNLESS_NAME_RESERVED ENUM_VALUE_NO_DELETE_UNLESS_NUMBER_RESERVED",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; }`},
	{"remove an enum value and reserve its number", "ENUM_VALUE_NO_DELETE_UNLESS_NAME_RESERVED",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; reserved 1; }`},
	{"remove an enum value and reserve both", "",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; reserved 1; reserved "Y"; }`},
	{"use a reserved enum number", "RESERVED_ENUM_NO_DELETE",
		`message M0 { E e = 1; } enum E { X = 0; reserved 1; }`,
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`},
	{"free a reserved enum name", "RESERVED_ENUM_NO_DELETE",
		`message M0 { E e = 1; } enum E { X = 0; reserved "Y"; }`,
		`message M0 { E e = 1; } enum E { X = 0; }`},
	{"rename an enum", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { F e = 1; } enum F { X = 0; Y = 1; }`},
	{"move an enum into the message", "",
		`message M0 { E e = 1; } enum E { X = 0; Y = 1; }`,
		`message M0 { E e = 1; enum E { X = 0; Y = 1; } }`},
	{"add a required field", "MESSAGE_SAME_REQUIRED_FIELDS",
		`syntax = "proto2"; message M0 {  }`,
		`syntax = "proto2"; message M0 { required string a = 1; }`},
	{"require a field", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY MESSAGE_SAME_REQUIRED_FIELDS",
		`syntax = "proto2"; message M0 { optional string a = 1; }`,
		`syntax = "proto2"; message M0 { required string a = 1; }`},
	{"make a required field optional", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY MESSAGE_SAME_REQUIRED_FIELDS",
		`syntax = "proto2"; message M0 { required string a = 1; }`,
		`syntax = "proto2"; message M0 { optional string a = 1; }`},
	{"remove a required field", "MESSAGE_SAME_REQUIRED_FIELDS",
		`syntax = "proto2"; message M0 { required string a = 1; }`,
		`syntax = "proto2"; message M0 { reserved 1; reserved "a"; }`},
	{"add a default", "FIELD_SAME_DEFAULT",
		`syntax = "proto2"; message M0 { optional string a = 1; }`,
		`syntax = "proto2"; message M0 { optional string a = 1 [default = "x"]; }`},
	{"change a default", "FIELD_SAME_DEFAULT",
		`syntax = "proto2"; message M0 { optional int32 a = 1 [default = 1]; }`,
		`syntax = "proto2"; message M0 { optional int32 a = 1 [default = 2]; }`},
	{"state the zero default", "",
		`syntax = "proto2"; message M0 { optional bytes a = 1; }`,
		`syntax = "proto2"; message M0 { optional bytes a = 1 [default = ""]; }`},
	{"keep a NaN default", "",
		`syntax = "proto2"; message M0 { optional double a = 1 [default = nan]; }`,
		`syntax = "proto2"; message M0 { optional double a = 1 [default = nan]; optional bool b = 2; }`},
	{"change the first enum value", "FIELD_SAME_DEFAULT",
		`syntax = "proto2"; message M0 { optional E e = 1; enum E { X = 1; Y = 2; } }`,
		`syntax = "proto2"; message M0 { optional E e = 1; enum E { Y = 2; X = 1; } }`},
	{"change an extension", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`syntax = "proto2"; message M0 { extensions 9; } extend M0 { optional string x = 9; }`,
		`syntax = "proto2"; message M0 { extensions 9; } extend M0 { optional bool x = 9; }`},
	{"proto2 to proto3", "",
		`syntax = "proto2"; message M0 { optional string a = 1; }`,
		`message M0 { optional string a = 1; }`},
	{"proto3 to proto2", "MESSAGE_SAME_JSON_FORMAT",
		`message M0 { optional string a = 1; }`,
		`syntax = "proto2"; message M0 { optional string a = 1; }`},
	{"proto3 to an edition", "",
		`message M0 { string a = 1; }`,
		`edition = "2023"; message M0 { string a = 1; }`},
	{"give up JSON support", "MESSAGE_SAME_JSON_FORMAT",
		`edition = "2023"; message M0 { string a = 1; }`,
		`edition = "2023"; option features.json_format = LEGACY_BEST_EFFORT; message M0 { string a = 1; }`},
	{"change the message encoding", "FIELD_WIRE_JSON_COMPATIBLE_TYPE",
		`edition = "2023"; message M0 { M0 a = 1; }`,
		`edition = "2023"; message M0 { M0 a = 1 [features.message_encoding = DELIMITED]; }`},
	{"require a field in an edition", "FIELD_WIRE_JSON_COMPATIBLE_CARDINALITY",
		`edition = "2023"; message M0 { string a = 1; }`,
		`edition = "2023"; message M0 { string a = 1 [features.field_presence = LEGACY_REQUIRED]; }`},
}

// differsFromBuf holds the edits for which BreakingChanges deliberately disagrees with buf.
var differsFromBuf = map[string]bool{
	"int32 to uint32": true, "uint64 to int64": true, "fixed32 to sfixed32": true,
	"remove a field and reserve its number": true, "remove an enum value and reserve its number": true,
}

func messageM0(t *testing.T, source string) *Message {
	t.Helper()
	if !strings.HasPrefix(source, "syntax") && !strings.HasPrefix(source, "edition") {
		source = proto3 + source
	}
	description, err := Compile(t.Context(), "a.proto", map[string]string{"a.proto": source})
	if err != nil {
		t.Fatal(err)
	}
	set, err := Parse(description)
	if err != nil {
		t.Fatal(err)
	}
	file, _ := set.FindFileByPath("a.proto")
	m, _ := set.Message(string(file.Package().Append("M0")))
	return m
}

func TestMessageEditsAgreeWithBuf(t *testing.T) {
	for _, e := range messageEdits {
		t.Run(e.name, func(t *testing.T) {
			was, now := messageM0(t, e.was), messageM0(t, e.now)
			breaking := (e.bufRules != "") != differsFromBuf[e.name]
			if got := was.BreakingChanges(now); (len(got) > 0) != breaking {
				t.Errorf("got %v; buf reports %q", got, e.bufRules)
			}
			if got := append(now.BreakingChanges(now), now.ForwardBreakingChanges(now)...); len(got) > 0 {
				t.Errorf("the message differs from itself: %v", got)
			}
		})
	}
}

func TestMessageChangesNameTheField(t *testing.T) {
	const source = `message M0 { B b = 1; } message B { string payer = 1; string payee = 2; E e = 3; } enum E { X = 0; Y = 1; }`
	was := messageM0(t, source)
	for edit, want := range map[[2]string]Change{
		{"payer = 1; string payee = 2", "payer = 2; string payee = 1"}: {Field: "data.b.payer", Old: "field number 1", New: "field number 2"},
		{"Y = 1", "Z = 1; Y = 2"}:                                      {Field: "data.b.e", Old: "Y = 1", New: "Y = 2"},
		{"string payee = 2;", "oneof o { string payee = 2; }"}:         {Field: "data.b.payee", Old: "not in a oneof", New: "in oneof o"},
	} {
		if got := was.BreakingChanges(messageM0(t, strings.Replace(source, edit[0], edit[1], 1))); len(got) == 0 || got[0] != want {
			t.Errorf("%s: got %v, want %v", edit[1], got, want)
		}
	}
	renamed := messageM0(t, strings.Replace(source, "X = 0; Y = 1;", "option allow_alias = true; X = 0; Z = 1; Y = 1;", 1))
	if got := was.BreakingChanges(renamed); len(got) != 1 || got[0].Old != "Y = 1" {
		t.Errorf("an alias before the existing name: got %v", got)
	}
	extended := messageM0(t, strings.Replace(source, "Y = 1; }", "Y = 1; Z = 2; }", 1))
	if got := was.ForwardBreakingChanges(extended); len(got) != 1 || got[0].Field != "data.b.e" {
		t.Errorf("a new enum value under full compatibility: got %v", got)
	}
}
