package schema

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

func TestMergeDescriptorSets(t *testing.T) {
	type fileSet = descriptorpb.FileDescriptorSet
	// compile returns a set of money.proto and app.proto, which defines a message.
	compile := func(message string, edit func(*fileSet)) []byte {
		encoded, err := Compile(t.Context(), "app.proto", map[string]string{
			"money.proto": `syntax = "proto3"; message Money { int64 whole_cents = 1; }`,
			"app.proto":   `syntax = "proto3"; import "money.proto"; message ` + message + ` { Money total = 1; }`,
		})
		var set fileSet
		if err == nil {
			err = proto.Unmarshal(encoded, &set)
		}
		if err == nil {
			edit(&set)
			encoded, err = proto.Marshal(&set)
		}
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	cents := func(s *fileSet) *descriptorpb.FieldDescriptorProto { return s.File[0].MessageType[0].Field[0] }
	move := func(s *fileSet) {
		s.File[0].Name = new("common/money.proto")
		s.File[1].Dependency[0] = "common/money.proto"
	}
	paid := compile("Paid", func(*fileSet) {})
	for name, c := range map[string]struct {
		edit      func(*fileSet)
		conflicts bool
	}{
		"the same import":    {edit: func(*fileSet) {}},
		"another directory":  {edit: move},
		"no imports":         {edit: func(s *fileSet) { s.File = s.File[1:] }},
		"implied JSON names": {edit: func(s *fileSet) { cents(s).JsonName = nil }},
		"removed options":    {edit: func(s *fileSet) { cents(s).Options = &descriptorpb.FieldOptions{} }},
		"another JSON name":  {edit: func(s *fileSet) { cents(s).JsonName = new("c") }, conflicts: true},
		"another number":     {edit: func(s *fileSet) { cents(s).Number = new(int32(2)) }, conflicts: true},
	} {
		sent := compile("Sent", c.edit)
		for _, sets := range [][][]byte{{paid, sent}, {sent, paid}} {
			got, err := mergedMessages(sets)
			if c.conflicts && (err == nil || !strings.Contains(err.Error(), "both define Money")) {
				t.Errorf("%s: got %v, want a conflict", name, err)
			}
			if want := []string{"Money", "Paid", "Sent"}; !c.conflicts && !slices.Equal(got, want) {
				t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
			}
		}
	}
}

func mergedMessages(sets [][]byte) ([]string, error) {
	m := NewMerger()
	for _, set := range sets {
		if err := m.Add("file", set); err != nil {
			return nil, err
		}
	}
	merged, err := m.Result()
	if err != nil {
		return nil, err
	}
	set, err := Parse(merged)
	return slices.Sorted(slices.Values(set.MessageNames())), err
}
