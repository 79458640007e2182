package http

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// problem is an RFC 9457 problem document.
type problem struct {
	Type    string            `json:"type"`
	Title   string            `json:"title"`
	Status  int               `json:"status"`
	Detail  string            `json:"detail"`
	Code    errs.Code         `json:"code"`
	Field   string            `json:"field,omitempty"`
	Details map[string]string `json:"details,omitempty"`
}

// problemType is the content type of a problem document.
const problemType = "application/problem+json"

// statusError overrides the HTTP status that an error's code maps to.
type statusError struct {
	error
	status int
	title  string
}

func (e statusError) Unwrap() error { return e.error }

// withStatus wraps err so that its problem document has the given status and title.
func withStatus(status int, title string, err error) error { return statusError{err, status, title} }

// problemOf converts an error to a problem document. All HTTP errors go through it.
func problemOf(err error) problem {
	var own statusError
	e := errs.As(err)
	row := errs.RowOf(e.Code)
	p := problem{
		Type:  "https://github.com/gesta-db/gesta/blob/main/docs/reference/errors.md#" + string(e.Code),
		Title: row.Meaning, Status: row.HTTP, Detail: e.Message, Code: e.Code, Field: e.Details["field"], Details: e.Details,
	}
	if isHandlerFailure(e) {
		p.Title = "the application's handler failed"
	}
	if errors.As(err, &own) {
		p.Status, p.Title = own.status, own.title
	}
	return p
}

// isHandlerFailure reports whether an internal error was caused by an entity's handler, and not by Gesta.
func isHandlerFailure(e *errs.Error) bool {
	reason := e.Details["reason"]
	violatesSchema := e.Details["schema"] != ""
	return e.Code == errs.Internal && (strings.HasPrefix(reason, "handler_") || reason == "replay" || violatesSchema)
}

// writeProblem responds with the problem document for err and related headers, such as Retry-After.
func writeProblem(w http.ResponseWriter, err error) {
	p := problemOf(err)
	h := w.Header()
	h.Set("Content-Type", problemType)
	h.Set("Cache-Control", "no-store")
	if retry := errs.RowOf(p.Code).Retry; retry == errs.RetryLater || retry == errs.RetryYes {
		h.Set("Retry-After", "1")
	}
	if actual := cmp.Or(p.Details["actual_revision"], p.Details["actual_position"]); actual != "" && p.Code == errs.Conflict {
		h.Set("ETag", `"`+actual+`"`)
	}
	if p.Code == errs.Unauthenticated {
		h.Set("WWW-Authenticate", challenge(p.Details["reason"]))
	}
	if p.Field == "Content-Encoding" {
		h.Set("Accept-Encoding", "identity")
	}
	w.WriteHeader(p.Status)
	writeJSON(w, p)
}

// challenge returns the WWW-Authenticate value (RFC 6750), which indicates whether a token was presented.
func challenge(reason string) string {
	if reason == "no_credentials" || reason == "scheme" {
		return "Bearer"
	}
	return `Bearer error="invalid_token"`
}

// invalidField returns an Invalid error about a field, a header or the whole body.
func invalidField(field, format string, args ...any) *errs.Error {
	return errs.New(errs.Invalid, format, args...).With("field", field)
}

// respond writes v as JSON.
func respond(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	writeJSON(w, v)
}

// writeJSON writes v as indented JSON. It ignores write errors, which mean that the client is gone.
func writeJSON(w http.ResponseWriter, v any) {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	_ = e.Encode(v)
}
