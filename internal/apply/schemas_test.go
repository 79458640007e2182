package apply

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// oneResource is a store with a single resource.
type oneResource struct {
	Store
	spec []byte
}

func (s oneResource) Resource(kind, name string) (resource.Resource, bool) {
	return resource.Resource{Kind: kind, Name: name, Versions: []resource.Version{{Spec: s.spec}}}, true
}

func TestUnprunedDescriptorsAreKeptUntilTheSchemaChanges(t *testing.T) {
	source := `syntax = "proto3"; message M { int32 a = 1; }`
	for i := range 400 {
		source += fmt.Sprintf("message Unused%d { string some_field = 1; }", i)
	}
	whole, err := schema.Compile(t.Context(), "a.proto", map[string]string{"a.proto": source})
	if err != nil {
		t.Fatal(err)
	}
	read := func(fields string) []*resource.Declaration {
		all, err := resource.Read(resource.File{Text: []byte(`{kind: schema, name: s, topic: t, type: E, ` + fields + `}`)})
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	old := read(`versions: {0: {message: M, descriptors: "` + base64.StdEncoding.EncodeToString(whole) + `"}}`)[0]
	if old, err = old.WithBody(old.Body); err != nil {
		t.Fatal(err)
	}
	store := oneResource{spec: old.Spec}
	for _, c := range []struct {
		fields, source string
		kept           bool
	}{
		{"", source, true},
		{"mode: enforce, ", source, false},
		{"", strings.Replace(source, "a = 1;", "a = 1; int32 b = 2;", 1), false},
	} {
		all, err := inlineAttachments(t.Context(), read(c.fields+`versions: {0: {message: M, proto: "@a.proto"}}`),
			[]*gestav1.ResourceFile{{Name: "a.proto", Text: []byte(c.source)}})
		if err != nil {
			t.Fatal(err)
		}
		if keepStoredDescriptors(store, all); bytes.Equal(all[0].Spec, old.Spec) != c.kept {
			t.Errorf("%q, %.70s: kept = %v, want %v", c.fields, c.source, !c.kept, c.kept)
		}
	}
}
