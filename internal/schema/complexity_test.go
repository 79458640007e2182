package schema

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// repeatFormat concatenates format for 0 to n-1. The format can refer to the number, and to the next one modulo n.
func repeatFormat(n int, format string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.NewReplacer("{i}", fmt.Sprint(i), "{n}", fmt.Sprint(i+1), "{next}", fmt.Sprint((i+1)%n)).Replace(format))
	}
	return b.String()
}

func TestSchemaComplexityLimits(t *testing.T) {
	for name, text := range map[string]string{
		"deep":        strings.Repeat(`{"not":`, 5000) + "{}" + strings.Repeat("}", 5000),
		"long name":   `{"$defs": {"` + strings.Repeat("x", 30_000) + `": {"allOf": [` + strings.Repeat("{},", 9000) + `{}]}}}`,
		"wide":        `{"allOf": [` + strings.Repeat("{},", 20_000) + `{}]}`,
		"repetitions": `{"pattern": "` + strings.Repeat("x{1000}", 3000) + `"}`,
		"folding":     `{"patternProperties": {"(?i)` + strings.Repeat(`[B-\\x{1e942}]`, 3000) + `": {}}}`,
	} {
		if err := new(Complexity).Add([]byte(text)); errs.CodeOf(err) != errs.TooLarge {
			t.Errorf("%s: got %v, want too_large", name, err)
		}
	}
	ordinary := `{"properties": {` + repeatFormat(200, `"p{i}": {"pattern": "^[\\p{L} ]{1,255}$"},`) + `"last": {}}}`
	if err := new(Complexity).Add([]byte(ordinary)); err != nil {
		t.Error(err)
	}
}

func compileMessage(t *testing.T, source string) (*Message, error) {
	t.Helper()
	description, err := Compile(t.Context(), "a.proto", map[string]string{"a.proto": `syntax = "proto3";` + source})
	if err != nil {
		return nil, err
	}
	set, err := Parse(description)
	if err != nil {
		t.Fatal(err)
	}
	m, _ := set.Message("M0")
	return m, nil
}

func mustCompile(t *testing.T, source string) *Message {
	t.Helper()
	m, err := compileMessage(t, source)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestSourceComplexityLimits(t *testing.T) {
	for name, source := range map[string]string{
		"nested messages": strings.Repeat("message M {", 100_000),
		"nested options":  "option (a) = " + strings.Repeat("{a:", 100_000),
		"tokens":          strings.Repeat(";", 1<<20),
		"package":         "package " + strings.Repeat("a /**/ .", 5000) + "a;",
		"comments":        "/*" + strings.Repeat(" ", maxSourceBytes) + "*/",
	} {
		if _, err := compileMessage(t, source); err == nil || !strings.Contains(err.Error(), "fixed limit") {
			t.Errorf("%s: got %v, want a limit", name, err)
		}
	}
	mustCompile(t, "// "+strings.Repeat("{ it's a comment", 50_000)+"\nmessage M0 {"+repeatFormat(500, "string f{i} = {n};")+"}")

	file := &descriptorpb.FileDescriptorProto{Name: new("a.proto"), Package: new(strings.Repeat("a", 10_000))}
	description, _ := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file}})
	if _, err := Parse(description); errs.CodeOf(err) != errs.TooLarge {
		t.Errorf("a long package name gives %v, want too_large", err)
	}
}

func TestMessageConversionLimits(t *testing.T) {
	m := mustCompile(t, `import "google/protobuf/any.proto";
		message M0 { repeated Wide wide = 1; google.protobuf.Any any = 2; }
		message Wide {`+repeatFormat(1000, "string field{i} = {n};")+"}")
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	inAny := func(message []byte) []byte { return field(2, append(field(1, []byte("x/M0")), field(2, message)...)) }
	empty := bytes.Repeat(field(1, nil), 100_000)
	var nested []byte
	for range 2000 {
		nested = inAny(nested)
	}
	for name, data := range map[string][]byte{"empty messages": empty, "inside Any": inAny(empty), "nested Any": nested} {
		if problem := m.Check(data); problem == nil || problem.Code() != errs.TooLarge {
			t.Errorf("%s: got %v, want too_large", name, problem)
		}
		if _, ok := m.JSON(data, false); ok {
			t.Errorf("%s: converted to JSON", name)
		}
	}
	if _, ok := m.JSON(empty[:400], false); !ok || m.Check(empty[:400]) != nil {
		t.Error("200 messages are refused")
	}
}

func TestComparisonsAreBounded(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	ring := func(n int, first string) *JSON {
		text := `{"$defs": {` + repeatFormat(n, `"d{i}": {"properties": {"next": {"$ref": "#/$defs/d{next}"}}},`) +
			`"x": {}}, "properties": {"a": {"$ref": "#/$defs/d0"}}}`
		return parsed(t, strings.Replace(text, `"next":`, first+`"next":`, 1))
	}
	if got := ring(300, `"b": {},`).BreakingChanges(ring(301, `"b": {}, "c": {},`)); !slices.Equal(got, []Change{tooComplexToCompare}) {
		t.Errorf("JSON rings of different lengths: %d changes", len(got))
	}
	if got := ring(300, "").BreakingChanges(ring(301, "")); got != nil {
		t.Errorf("equivalent JSON rings: %v", got)
	}
	chain := mustCompile(t, repeatFormat(2000, "message M{i} { M{next} the_next_message_in_a_very_long_chain = 1; }"))
	if got := chain.BreakingChanges(chain); !slices.Equal(got, []Change{tooComplexToCompare}) {
		t.Errorf("a long Protobuf chain: %d changes", len(got))
	}
	diamonds := func(last string) *Message {
		return mustCompile(t, repeatFormat(60, "message M{i} { M{n} a = 1; M{n} b = 2; }")+"message M60 { int32 "+last+" = 1; }")
	}
	if got := diamonds("x").Renamed(diamonds("x")); got != nil {
		t.Errorf("2^60 paths without a rename: %v", got)
	}
	if got := diamonds("x").Renamed(diamonds("y")); !slices.Equal(got, []string{root}) {
		t.Errorf("2^60 paths to a rename: %d places", len(got))
	}
}

func FuzzSourceComplexity(f *testing.F) {
	f.Add(`syntax = "proto3"; /* { */ message A { map<string, A> a = 1 [json_name = 'a\'']; } // }`)
	f.Fuzz(func(_ *testing.T, text string) { _ = new(sourceComplexity).add(text) })
}
