package apply

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestExtendedSchemasNeedSupportOnAllNodes(t *testing.T) {
	unsupported := errors.New("a node is too old")
	s := New(Options{AllowExtendedSchema: func(context.Context) error { return unsupported }})
	for version, want := range map[string]error{
		`{json: {type: object, x-owner: shop, properties: {a: {format: uuid, pattern: "^a"}}}}`: nil,
		`{json: {$ref: a.json}, refs: {a.json: {type: object}}}`:                                nil,
		`{json: {discriminator: {}}}`:                                                           unsupported,
		`{json: {format: int64}}`:                                                               unsupported,
		`{json: {$defs: {a: {pattern: "(?!a)"}}}}`:                                              unsupported,
		`{json: {$id: "https://a.example/b", $ref: a.json}, refs: {a.json: {type: object}}}`:    unsupported,
	} {
		all, err := resource.Read(resource.File{Text: []byte(`{kind: schema, name: s, topic: t, type: E, versions: {0: ` + version + `}}`)})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.checkSchemaSupport(t.Context(), all, []resource.Effect{{Action: resource.Created}}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", version, err, want)
		}
	}
}
