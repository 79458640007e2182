package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// adminRoutes adds a route for each admin API call that has an HTTP binding.
func (srv *Server) adminRoutes(routes []route) []route {
	for _, c := range admin.Calls() {
		if c.Verb == "" {
			continue
		}
		i := slices.IndexFunc(routes, func(r route) bool { return r.pattern == c.Path })
		if i < 0 {
			i = len(routes)
			routes = append(routes, route{pattern: c.Path, needsGateway: true})
		}
		routes[i].set(c.Verb, srv.adminCall(c))
		if c.WhileGated {
			routes[i].whileGated = append(routes[i].whileGated, c.Verb)
		}
	}
	return routes
}

// adminCall returns the handler for an admin API call. It decodes the request, calls the gateway and encodes the
// response.
func (srv *Server) adminCall(a *admin.Call) handler {
	return func(w http.ResponseWriter, c *call) error {
		request := a.NewRequest()
		if err := srv.readRequest(w, c, a, request); err != nil {
			return err
		}
		c.caller.ReadHeaders(c.Header.Values)
		response, err := c.gw.Call(c.Context(), c.caller, a, request)
		if err != nil {
			return err
		}
		c.deliveriesToJSON(response)
		respondMessage(w, c, a, response)
		return nil
	}
}

// readRequest fills in request from the path, query and body.
func (srv *Server) readRequest(w http.ResponseWriter, c *call, a *admin.Call, request proto.Message) error {
	if err := readQuery(c, a, request); err != nil {
		return err
	}
	if err := a.SetPath(request, c.path[:]); err != nil || len(a.InBody) == 0 {
		return err
	}
	if a.File {
		return srv.readFile(w, c, a, request)
	}
	into, applyBody := a.Body(request)
	if err := srv.readObject(w, c, into); err != nil {
		return err
	}
	return applyBody()
}

// readFile reads the body verbatim and ignores its Content-Type, because clients send YAML and JSON under many media
// types.
func (srv *Server) readFile(w http.ResponseWriter, c *call, a *admin.Call, request proto.Message) error {
	if err := checkEncoding(c.Header); err != nil {
		return err
	}
	buf := newScratch()
	defer buf.free()
	free, err := srv.readBody(w, c, buf)
	if err != nil {
		return err
	}
	defer free()
	a.SetFile(request, bytes.Clone(buf.in))
	return nil
}

// readObject decodes a small JSON object into v and rejects unknown fields.
func (srv *Server) readObject(w http.ResponseWriter, c *call, v any) error {
	return srv.withObject(w, c, v, "", func() error { return nil })
}

// withObject is like readObject, and then calls use while the body still counts toward the memory limits. Members
// named raw may be large, because v does not decode them.
func (srv *Server) withObject(w http.ResponseWriter, c *call, v any, raw string, use func() error) error {
	if err := checkEncoding(c.Header); err != nil {
		return err
	}
	if contentType := c.Header.Get("Content-Type"); mediaType(contentType) != typeJSON {
		return withStatus(http.StatusUnsupportedMediaType, "unsupported media type", invalidField("Content-Type", "unsupported Content-Type %.80q; use %s", contentType, typeJSON))
	}
	buf := newScratch()
	defer buf.free()
	free, err := srv.readBody(w, c, buf)
	if err != nil {
		return err
	}
	defer free()
	body, err := checkJSON(buf.in)
	if err != nil {
		return err
	}
	if err := cost.CheckJSON(body, cost.MaxMessage, raw); err != nil {
		return errs.As(err).With("field", "body")
	}
	strict := json.NewDecoder(bytes.NewReader(body))
	strict.DisallowUnknownFields()
	if err := strict.Decode(v); err != nil {
		if typeErr := (*json.UnmarshalTypeError)(nil); errors.As(err, &typeErr) && typeErr.Field == "" {
			err = fmt.Errorf("expected a JSON object, got %s", typeErr.Value)
		}
		return errs.New(errs.Invalid, "invalid request body: %w; see /docs", err).With("field", "body")
	}
	return use()
}

// readQuery sets the request's fields from the query parameters.
func readQuery(c *call, a *admin.Call, request proto.Message) error {
	names := make([]string, len(a.InQuery))
	for i, f := range a.InQuery {
		names[i] = admin.Name(f)
	}
	q, err := parseQuery(c.Request, names...)
	if err != nil {
		return err
	}
	for i, f := range a.InQuery {
		if names[i] == "limit" {
			if _, err := q.pageLimit(gateway.DefaultPageSize); err != nil {
				return err
			}
		}
		for _, text := range q[names[i]] {
			if err := admin.SetText(request, f, text); err != nil {
				return err
			}
		}
	}
	return nil
}

// respondMessage writes a response as JSON, including the link to the next page of a list.
func respondMessage(w http.ResponseWriter, c *call, a *admin.Call, response proto.Message) {
	nextURL := ""
	if last, more := admin.LastListItem(response); more {
		nextURL = setNextLink(w, c, last)
	}
	status := http.StatusOK
	if a.Created {
		status = http.StatusCreated
	}
	if body := a.ResponseJSON(response, nextURL); body != nil {
		respond(w, status, body)
	} else {
		w.WriteHeader(http.StatusNoContent)
	}
}

// setNextLink sets the Link header to the URL of the next page, and returns that URL.
func setNextLink(w http.ResponseWriter, c *call, after string) string {
	address := withParam(c, "after", after)
	w.Header().Set("Link", "<"+address+`>; rel="next"`)
	return address
}
