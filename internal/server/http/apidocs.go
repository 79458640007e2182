package http

import (
	"embed"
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

// openAPI returns the complete OpenAPI document, and whether anything was added to openapi.yaml.
var openAPI = sync.OnceValues(func() (document map[string]any, more bool) {
	text, err := docFiles.ReadFile("openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &document)
	}
	if err != nil {
		panic(err) // tests catch an invalid embedded file
	}
	return document, admin.Describe(document)
})

// openAPIYAML returns the OpenAPI document as YAML. If admin.Describe added nothing to it, that is the embedded file.
var openAPIYAML = sync.OnceValues(func() ([]byte, error) {
	document, more := openAPI()
	if !more {
		return docFiles.ReadFile("openapi.yaml")
	}
	return yaml.Marshal(document)
})
