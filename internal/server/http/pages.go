package http

import (
	"bytes"
	"embed"
	"encoding/json"
	"net/http"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/admin"
)

// The documentation: the OpenAPI document, and a page of ours that shows it. What openapi.yaml does not say of the admin API is added to it
// when it is first asked for.
//
//go:embed openapi.yaml docs.html docs.js docs.css
var pages embed.FS

var pageTypes = map[string]string{
	"yaml": "application/yaml", "json": typeJSON, "html": "text/html; charset=utf-8", "js": "text/javascript; charset=utf-8", "css": "text/css; charset=utf-8",
}

// page serves one embedded file.
func page(name string) handler {
	body, err := pages.ReadFile(name)
	if err != nil {
		panic(err) // it was not built into the program
	}
	return made(name, func() ([]byte, error) { return body, nil })
}

// made serves a document. Nothing from elsewhere is loaded or run by it.
func made(name string, body func() ([]byte, error)) handler {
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
		_, _ = w.Write(text) // what fails here is the connection
		return nil
	}
}

// openAPI is the whole document, and whether it says more than openapi.yaml.
var openAPI = sync.OnceValues(func() (document map[string]any, more bool) {
	text, err := pages.ReadFile("openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &document)
	}
	if err != nil {
		panic(err) // no such program passes a test
	}
	return document, admin.Describe(document)
})

// openYAML is the file as it was written, as long as it says everything.
var openYAML = sync.OnceValues(func() ([]byte, error) {
	document, more := openAPI()
	if !more {
		return pages.ReadFile("openapi.yaml")
	}
	return yaml.Marshal(document)
})

var openJSON = sync.OnceValues(func() ([]byte, error) {
	document, _ := openAPI()
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(document)
	return text.Bytes(), err
})
