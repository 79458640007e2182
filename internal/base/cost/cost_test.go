package cost

import (
	"bytes"
	"regexp/syntax"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestCheckJSON(t *testing.T) {
	list := func(element string) string { return "[" + strings.Repeat(element+",", 1000) + element + "]" }
	for doc, want := range map[string]errs.Code{
		list("{}"): errs.TooLarge,
		list("0"):  errs.TooLarge,
		`{"a": {` + strings.Repeat(`"":0,`, 1000) + `"":0}}`: errs.TooLarge,
		`{"data": "\"", "b": ` + list("0") + `}`:             errs.TooLarge,
		`{"a": "data", "b": ` + list("0") + `}`:              errs.TooLarge,
		`{"data": ` + list("{}") + `, "b": []}`:              "",
		`{"a": "\"` + list("{}") + `"}`:                      "",
	} {
		if err := CheckJSON([]byte(doc), 50_000, "data"); errs.CodeOf(err) != want {
			t.Errorf("%.30s: got %v, want %q", doc, err, want)
		}
	}
}

var messageType = new(descriptorpb.DescriptorProto).ProtoReflect().Descriptor()

func TestCheckProto(t *testing.T) {
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	const name, nestedType, reservedName, unknown = 1, 3, 10, 99
	var deep []byte
	for range MaxProtoDepth {
		deep = field(nestedType, deep)
	}
	for what, c := range map[string]struct {
		data  []byte
		limit string
	}{
		"empty messages": {field(nestedType, bytes.Repeat(field(nestedType, nil), 10_000)), "decoded_bytes"},
		"empty strings":  {bytes.Repeat(field(reservedName, nil), 100_000), "decoded_bytes"},
		"nesting":        {deep, "decoded_depth"},
		"a long string":  {field(name, make([]byte, 2<<20)), ""},
		"unknown fields": {bytes.Repeat(field(unknown, nil), 100_000), ""},
	} {
		got := ""
		if err := CheckProto(c.data, messageType, 1<<20, nil); err != nil {
			got = errs.As(err).Details["limit"]
		}
		if got != c.limit {
			t.Errorf("%s: got the limit %q, want %q", what, got, c.limit)
		}
	}
}

func TestRegexpSizeApproximatesProgramSize(t *testing.T) {
	for _, pattern := range []string{"^[a-z]{1,255}$", "(ab|cd){30}x*", "((a{10}){10}b){10}", `^\d+(\.\d{1,2})?$`} {
		re, _ := syntax.Parse(pattern, syntax.Perl)
		program, _ := syntax.Compile(re.Simplify())
		if size, err := RegexpSize(pattern); err != nil || size < len(program.Inst)/2 || size > 2*len(program.Inst) {
			t.Errorf("%s: estimated %d (%v), compiled %d", pattern, size, err, len(program.Inst))
		}
	}
}

func FuzzEstimates(f *testing.F) {
	f.Add([]byte(`{"data": [{"a": "\""}], "b": [1, 2]}`))
	f.Add(bytes.Repeat([]byte{0x1a, 2, 0x1a, 0}, 100))
	f.Fuzz(func(_ *testing.T, data []byte) {
		_ = CheckJSON(data, 4*len(data), "data")
		_ = CheckProto(data, messageType, MaxMessage, protoregistry.GlobalTypes)
		RegexpParseSteps(string(data))
	})
}
