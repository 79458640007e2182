package committed

import (
	"cmp"
	"context"
	"mime"
	"net/http"
	"strconv"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// documentAPI serves the routes for one kind of document.
type documentAPI struct {
	kind   document.Kind
	legacy bool // the routes of release 0.4
}

// configuration is a document in a response.
type configuration struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	MimeType string `json:"mimeType"`
	Data     string `json:"data"`
}

func configurationOf(id string, v *version) configuration {
	return configuration{ID: id, Name: v.Name, MimeType: v.MimeType, Data: v.Text}
}

// find returns the entry of an existing document. If there is none, the error has the given code.
func (s *session) find(ctx context.Context, kind document.Kind, id, notFound string) (entry, error) {
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return entry{}, err
	}
	e := c.get(kind, id)
	if !e.exists() {
		return e, newProblem(http.StatusNotFound, notFound, "%s %.80q not found", kind, id)
	}
	return e, nil
}

func (a documentAPI) list(r *request) (any, error) {
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	all := []configuration{}
	for _, e := range c.list(a.kind) {
		all = append(all, configurationOf(e.id, e.current()))
	}
	return all, nil
}

// postedVersion returns the document in the request's body, without parsing it.
func (r *request) postedVersion() (*version, error) {
	text, err := r.body(document.MaxBytes, "request_too_large")
	if err != nil {
		return nil, err
	}
	mimeType, _, _ := mime.ParseMediaType(r.http.Header.Get("Content-Type")) // anything but JSON is TOML
	return &version{MimeType: cmp.Or(mimeType, "text/toml"), Text: string(text)}, nil
}

func (a documentAPI) post(r *request) (any, error) {
	v, err := r.postedVersion()
	if err != nil {
		return nil, err
	}
	return a.configure(r, v.MimeType, v.Text)
}

func (a documentAPI) configure(r *request, mimeType, text string) (any, error) {
	result, err := r.configure(r.ctx, a.kind, r.id(), &version{MimeType: mimeType, Text: text})
	if a.legacy {
		return r.id(), err
	}
	return result, err
}

func (a documentAPI) versions(r *request) (any, error) {
	type item struct {
		Version int  `json:"version"`
		Current bool `json:"current"`
	}
	e, err := r.find(r.ctx, a.kind, r.id(), string(a.kind)+"_not_found")
	var all []item
	for _, v := range e.versions {
		all = append(all, item{v.Number, v == e.current()})
	}
	return all, err
}

// findVersion returns the version of the request's document that has the given number.
func (a documentAPI) findVersion(r *request, number string) (*version, error) {
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil || n == 0 {
		return nil, newProblem(http.StatusBadRequest, "invalid_version", "version is %.40q; it must be a positive integer", number)
	}
	e, err := r.find(r.ctx, a.kind, r.id(), string(a.kind)+"_not_found")
	if err != nil {
		return nil, err
	}
	if n > uint64(len(e.versions)) {
		return nil, newProblem(http.StatusNotFound, "version_not_found", "%s %.80q has no version %d", a.kind, e.id, n)
	}
	return e.versions[n-1], nil
}

func (a documentAPI) version(r *request) (any, error) {
	v, err := a.findVersion(r, r.http.PathValue("version"))
	if err != nil {
		return nil, err
	}
	if a.legacy {
		return []configuration{configurationOf(r.id(), v)}, nil
	}
	return configurationOf(r.id(), v), nil
}

func (a documentAPI) rollback(r *request) (any, error) {
	to := r.http.URL.Query().Get("to")
	if to == "" {
		return nil, newProblem(http.StatusBadRequest, "missing_parameter", "the parameter to is missing; set it to the version to restore")
	}
	v, err := a.findVersion(r, to)
	if err != nil {
		return nil, err
	}
	return a.configure(r, v.MimeType, v.Text)
}

func (a documentAPI) delete(r *request) (any, error) {
	switch a.kind {
	case document.KindType:
		return nil, newProblem(http.StatusMethodNotAllowed, "types_are_version_only", "a type cannot be deleted; post a new version instead")
	case document.KindDatabase:
		return nil, newProblem(http.StatusMethodNotAllowed, "method_not_allowed", "a database cannot be deleted")
	case document.KindIngestable:
		return map[string]any{"id": r.id()}, r.remove(r.ctx, a.kind, r.id(), false)
	}
	text := "false"
	if query := r.http.URL.Query(); query.Has("keepData") {
		text = query.Get("keepData")
	}
	keep, err := strconv.ParseBool(text)
	if err != nil {
		return nil, newProblem(http.StatusBadRequest, "invalid_parameter", "keepData is %.40q; it must be true or false", text)
	}
	return map[string]any{"id": r.id(), "keepData": keep}, r.remove(r.ctx, a.kind, r.id(), !keep)
}

// page returns the query parameters of a list that is ordered by index.
func (r *request) page() (since, limit uint64, err error) {
	since, err = r.number("since", 0, 0)
	limit, invalid := r.number("limit", 100, 1)
	return since, limit, cmp.Or(err, invalid)
}

// index returns the index in the request's path.
func (r *request) index() (uint64, error) {
	index, err := strconv.ParseUint(r.http.PathValue("index"), 10, 64)
	if err != nil {
		return 0, newProblem(http.StatusBadRequest, "invalid_parameter", "index is %.40q; it must be an integer", r.http.PathValue("index"))
	}
	return index, nil
}

// number returns the value of an optional numeric query parameter.
func (r *request) number(name string, fallback, minimum uint64) (uint64, error) {
	text := r.http.URL.Query().Get(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n < minimum {
		return 0, newProblem(http.StatusBadRequest, "invalid_parameter", "%s is %.40q; it must be an integer of at least %d", name, text, minimum)
	}
	return n, nil
}
