package schema

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

const proto3 = `syntax = "proto3"; `

// stored returns the descriptors that a schema stores for the message M of a.proto, and that message.
func stored(t *testing.T, files map[string]string) ([]byte, *Message) {
	t.Helper()
	description, err := Compile(t.Context(), "a.proto", files)
	if err != nil {
		t.Fatal(err)
	}
	var set *Set
	for round := range 3 {
		if set, err = Parse(description); err != nil {
			t.Fatal(err)
		}
		only, err := set.Subset("M")
		if err != nil || round > 0 && !bytes.Equal(only, description) {
			t.Fatalf("storing the descriptors again fails or changes them: %v", err)
		}
		description = only
	}
	m, _ := set.Message("M")
	return description, m
}

func TestLargeDescriptorsArePruned(t *testing.T) {
	libraries := map[string]string{
		"rules.proto": `syntax = "proto2"; package rules; import "google/protobuf/descriptor.proto";
			extend google.protobuf.FieldOptions { optional Rules field = 50001; optional string meaning = 50002; }
			message Violation { optional string rule = 1 [(meaning) = "the rule"]; }
			message Rules {` + repeatFormat(200, `optional bool rule{i} = {n} [(meaning) = "`+strings.Repeat("text ", 50)+`"];`) + `}`,
		"common.proto": proto3 + `import public "money.proto";` + repeatFormat(400, "message Unused{i} { string some_field = 1; }"),
		"money.proto": proto3 + `import "google/protobuf/timestamp.proto"; enum Currency { EUR = 0; }
			message Outer { message Money { Currency currency = 1; google.protobuf.Timestamp at = 2; } }`,
		"coupon.proto": proto3 + `message Coupon { string code = 1; }`,
	}
	for name, c := range map[string]struct{ source, json string }{
		"options":                      {`import "rules.proto"; message M { string a = 1 [(rules.field).rule7 = true, json_name = "b"]; }`, `{"b":"x"}`},
		"a type from the options file": {`import "rules.proto"; message M { rules.Violation v = 1; }`, `{"v":{"rule":"x"}}`},
		"a public import":              {`import "common.proto"; message M { map<string, Outer.Money> m = 1; }`, `{"m":{"a":{"currency":"EUR"}}}`},
		"a service":                    {`import "common.proto"; message M { M m = 1; } service S { rpc Call(Unused1) returns (M); }`, `{"m":{}}`},
		"an Any": {`import "rules.proto"; import "coupon.proto"; import "google/protobuf/any.proto"; message M { google.protobuf.Any a = 1; }`,
			`{"a":{"@type":"x/Coupon","code":"c"}}`},
	} {
		t.Run(name, func(t *testing.T) {
			files := maps.Clone(libraries)
			files["a.proto"] = proto3 + c.source
			description, m := stored(t, files)
			data, problem := m.FromJSON([]byte(c.json))
			if got, _ := m.JSON(data, false); problem != nil || string(got) != c.json || len(description) > 1000 {
				t.Errorf("%d bytes of descriptors convert to %s (%v), want %s", len(description), got, problem, c.json)
			}
			// Earlier releases stored whole files.
			whole, _ := Compile(t.Context(), "a.proto", files)
			set, err := Parse(whole)
			if err != nil {
				t.Fatal(err)
			}
			if was, _ := set.Message("M"); was.BreakingChanges(m) != nil || was.ForwardBreakingChanges(m) != nil {
				t.Errorf("pruning is an incompatible change: %v", was.BreakingChanges(m))
			}
		})
	}
}

func TestLanguageFeatures(t *testing.T) {
	for language, option := range map[string]string{
		"java": "utf8_validation = VERIFY", "cpp": "string_type = VIEW", "go": "legacy_unmarshal_json_enum = true",
	} {
		for _, padding := range []string{"", repeatFormat(400, "message Unused{i} { string some_field = 1; }")} {
			_, m := stored(t, map[string]string{"a.proto": fmt.Sprintf(`edition = "2023"; import "google/protobuf/%s_features.proto";
				option features.(pb.%[1]s).%s; option features.field_presence = IMPLICIT; message M { string a = 1; } %s`, language, option, padding)})
			if got, _ := m.JSON(nil, false); string(got) != `{"a":""}` {
				t.Errorf("%s: got %s", language, got)
			}
		}
	}
}

func TestMissingImports(t *testing.T) {
	const validate = proto3 + `import "buf/validate/validate.proto"; `
	for source, want := range map[string]string{
		validate + `message M { string a = 1 [(buf.validate.field).string.email = true, json_name = "b"]; }`:              "",
		validate + `message M { option (buf.validate.message).cel = {id: "x"}; string b = 1; }`:                           "",
		validate + `message M { string b = 1; }`:                                                                          "",
		proto3 + `import "gogo.proto"; option (gogo.all) = true; message M { string b = 1; }`:                             "",
		validate + `message M { strng b = 1; }`:                                                                           "a.proto:1:70: field M.b: unknown type strng",
		proto3 + `import "money.proto"; message M { Money b = 1; }`:                                                       "imports not found: money.proto",
		proto3 + `import "typo.proto"; message M { string b = 1; }`:                                                       `cannot import "typo.proto"`,
		validate + `import "google/protobuf/typo.proto"; message M { string b = 1 [(buf.validate.field).required = 1]; }`: `cannot import "google/protobuf/typo.proto"`,
		`edition = "2024"; import option "b.proto";`:                                                                      "use descriptors",
		`edition = "2024"; message M {}`:                                                                                  "use descriptors",
	} {
		files := map[string]string{"a.proto": source}
		if want == "" {
			if _, m := stored(t, files); !slices.Equal(m.Fields(), []string{"b"}) {
				t.Errorf("%s: got the fields %v", source, m.Fields())
			}
		} else if _, err := Compile(t.Context(), "a.proto", files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", source, err, want)
		}
	}
}

func TestImportSearch(t *testing.T) {
	for _, c := range []struct {
		dir, name, source string
		files             []string // the first one is the import
	}{
		{".", "proto/shop/v1/a.proto", `package shop.v1; import "shop/v1/b.proto";`, []string{"proto/shop/v1/b.proto", "shop/v1/b.proto"}},
		{"deploy", "../proto/shop/a.proto", `package shop; import "common/b.proto";`, []string{"proto/common/b.proto"}},
		{".", "a.proto", `package shop.v1; import "common/b.proto";`, []string{"../../common/b.proto"}},
		{"/repo", "api/events/a.proto", `package com.example; import public 'types/b.proto' ;`, []string{"/repo/api/types/b.proto"}},
		{".", "v1/a.proto", `import "b.proto";`, []string{"b.proto", "v1/b.proto"}},
		{".", "a.proto", "// old line endings\rimport 'b.proto';\r", []string{"b.proto"}},
		{".", "a.proto", "\xff\xfe" + strings.Join(strings.Split("import 'b.proto';", ""), "\x00") + "\x00", []string{"b.proto"}},
		{".", "v1/a.proto", "\ufeff/* import \"c.proto\"; */ import /**/ \"b.proto\"; // package v1;", []string{"v1/b.proto", "c.proto"}},
	} {
		read := func(file string) ([]byte, bool) {
			if strings.HasSuffix(file, "a.proto") {
				return []byte(c.source), true
			}
			return nil, slices.Contains(c.files, file)
		}
		sources := ProtoSources(c.dir, c.name, read)
		delete(sources, c.name)
		if got := slices.Collect(maps.Values(sources)); len(got) != 1 || got[0].Path != c.files[0] {
			t.Errorf("%s in %s: got %v, want %s", c.source, c.name, got, c.files[0])
		}
	}
}
