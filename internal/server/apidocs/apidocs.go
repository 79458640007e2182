// Package apidocs serves an OpenAPI description, and a page that displays it and sends its requests. The page needs
// nothing from other origins, and its content security policy forbids them.
package apidocs

import (
	"bytes"
	"embed"
	"encoding/json"
	"net/http"
	"sync"

	"go.yaml.in/yaml/v3"
)

//go:embed docs.html docs.js docs.css
var page embed.FS

const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Files returns a function for each path, which writes the response or returns an error before it has written anything.
// description returns the OpenAPI description as YAML.
func Files(description func() ([]byte, error)) map[string]func(http.ResponseWriter) error {
	embedded := func(name string) func() ([]byte, error) {
		return func() ([]byte, error) { return page.ReadFile(name) }
	}
	return map[string]func(http.ResponseWriter) error{
		"/docs":         file("text/html; charset=utf-8", embedded("docs.html")),
		"/docs.js":      file("text/javascript; charset=utf-8", embedded("docs.js")),
		"/docs.css":     file("text/css; charset=utf-8", embedded("docs.css")),
		"/openapi.yaml": file("application/yaml", description),
		"/openapi.json": file("application/json", func() ([]byte, error) { return toJSON(description) }),
	}
}

func file(contentType string, body func() ([]byte, error)) func(http.ResponseWriter) error {
	body = sync.OnceValues(body)
	return func(w http.ResponseWriter) error {
		text, err := body()
		if err != nil {
			return err
		}
		h := w.Header()
		h.Set("Content-Type", contentType)
		h.Set("Cache-Control", "no-cache")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(text) // fails only if the client has gone
		return nil
	}
}

func toJSON(description func() ([]byte, error)) ([]byte, error) {
	var document map[string]any
	source, err := description()
	if err == nil {
		err = yaml.Unmarshal(source, &document)
	}
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err = e.Encode(JSONFirst(document))
	return text.Bytes(), err
}
