package http

import (
	"bytes"
	"embed"
	"encoding/json"
	"net/http"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/server/admin"
)

// docFiles holds the OpenAPI document and the page that renders it. Admin API calls that openapi.yaml does not describe
// are added on the first request.
//
//go:embed openapi.yaml docs.html docs.js docs.css
var docFiles embed.FS

// pageTypes maps the file extensions of the documentation routes to their content types.
var pageTypes = map[string]string{
	"yaml": "application/yaml", "json": typeJSON, "html": "text/html; charset=utf-8", "js": "text/javascript; charset=utf-8", "css": "text/css; charset=utf-8",
}

// serveFile returns a handler for one embedded file.
func serveFile(name string) handler {
	body, err := docFiles.ReadFile(name)
	if err != nil {
		panic(err) // the file is not embedded in the binary
	}
	return serveDocument(name, func() ([]byte, error) { return body, nil })
}

// serveDocument returns a handler for a generated document. Its content security policy forbids loading or running
// anything from other origins.
func serveDocument(name string, body func() ([]byte, error)) handler {
	_, kind, _ := strings.Cut(name, ".")
	return func(w http.ResponseWriter, _ *call) error {
		text, err := body()
		if err != nil {
			return err
		}
		h := w.Header()
		h.Set("Content-Type", pageTypes[kind])
		h.Set("Cache-Control", "no-cache")
		h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'")
		h.Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(text) // a write error means that the client is gone
		return nil
	}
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

// openAPIJSON returns the OpenAPI document as JSON.
var openAPIJSON = sync.OnceValues(func() ([]byte, error) {
	document, _ := openAPI()
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(document)
	return text.Bytes(), err
})
