package http

import (
	"embed"
	"math"
	"net/http"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/server/apidocs"
)

// docFiles holds the OpenAPI document. Admin API calls that it does not describe are added on the first request.
//
//go:embed openapi.yaml
var docFiles embed.FS

var documentation = apidocs.Files(openAPIYAML)

// serveDocs returns the handler for a path of the documentation.
func serveDocs(path string) handler {
	return func(w http.ResponseWriter, _ *call) error { return documentation[path](w) }
}

// openAPI returns the complete OpenAPI document.
var openAPI = sync.OnceValue(func() (document map[string]any) {
	text, err := docFiles.ReadFile("openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &document)
	}
	if err != nil {
		panic(err) // tests catch an invalid embedded file
	}
	admin.Describe(document)
	addImpliedTypes(document)
	return document
})

// openAPIYAML returns the OpenAPI document as YAML.
var openAPIYAML = sync.OnceValues(func() ([]byte, error) { return yaml.Marshal(apidocs.JSONFirst(openAPI())) })

// addImpliedTypes adds to every schema what code generators do not infer: that an integer may need 64 bits, and that
// an enumeration or a constant is a string.
func addImpliedTypes(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			addImpliedTypes(element)
		}
	case map[string]any:
		maximum, bounded := value["maximum"].(int)
		if firstOf(value["type"]) == "integer" && (!bounded || maximum > math.MaxInt32) {
			value["format"] = "int64"
		}
		_, isEnum := firstOf(value["enum"]).(string)
		_, isConst := value["const"].(string)
		if value["type"] == nil && (isEnum || isConst) {
			value["type"] = "string"
		}
		for _, member := range value {
			addImpliedTypes(member)
		}
	}
}

// firstOf returns the first element of a list, and any other value unchanged.
func firstOf(value any) any {
	if list, ok := value.([]any); ok && len(list) > 0 {
		return list[0]
	}
	return value
}
