package http

import (
	"net/http"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// cursorsOf returns a Cursors client that acts as the caller. The cursor routes have hand-written handlers because they
// support ETags and conditional requests.

func cursorsOf(c *call) gestav1.CursorsClient {
	return gestav1.NewCursorsClient(c.gw.AdminConn(c.caller))
}

// getCursor returns a cursor, with its position as the ETag.
func (srv *Server) getCursor(w http.ResponseWriter, c *call) error {
	if _, err := parseQuery(c.Request); err != nil {
		return err
	}
	found, err := cursorsOf(c).GetCursor(c.Context(), &gestav1.GetCursorRequest{Name: c.path[0]})
	if err != nil {
		return err
	}
	w.Header().Set("ETag", quotedTag(found.GetCursor().GetPosition()))
	if fresh, err := checkPreconditions(w, c.Header); !fresh {
		return err
	}
	respond(w, http.StatusOK, admin.JSON(found.GetCursor()))
	return nil
}

// putCursor creates or moves a cursor. The expected position may come from a conditional header or the body.
func (srv *Server) putCursor(w http.ResponseWriter, c *call) error {
	if _, err := parseQuery(c.Request); err != nil {
		return err
	}
	inHeader, err := cursorCondition(c.Header)
	if err != nil {
		return err
	}
	to, expect, err := srv.readCursorUpdate(w, c)
	switch {
	case err != nil:
		return err
	case inHeader != nil && expect != nil:
		return invalidField("expected_position", "expected_position cannot be combined with If-Match or If-None-Match")
	case inHeader != nil:
		expect = inHeader
	}
	set, err := cursorsOf(c).SetCursor(c.Context(), &gestav1.SetCursorRequest{Name: c.path[0], Position: to, ExpectedPosition: expect})
	if inHeader != nil && errs.CodeOf(err) == errs.Conflict {
		return withStatus(http.StatusPreconditionFailed, "precondition failed", err)
	}
	if err != nil {
		return err
	}
	status := http.StatusOK
	if set.GetCreated() {
		status = http.StatusCreated
	}
	w.Header().Set("ETag", quotedTag(set.GetCursor().GetPosition()))
	respond(w, status, admin.JSON(set.GetCursor()))
	return nil
}

// readCursorUpdate reads a cursor's new and expected positions from the body. The result expect is nil if there is no
// expectation.
func (srv *Server) readCursorUpdate(w http.ResponseWriter, c *call) (to string, expect *string, err error) {
	if err := checkEncoding(c.Header); err != nil {
		return "", nil, err
	}
	if contentType := c.Header.Get("Content-Type"); mediaType(contentType) != typeJSON {
		return "", nil, withStatus(http.StatusUnsupportedMediaType, "unsupported media type", invalidField("Content-Type", "unsupported Content-Type %.80q; send the cursor position as %s", contentType, typeJSON))
	}
	buf := newScratch()
	defer buf.free()
	done, err := srv.readBody(w, c, buf)
	if err != nil {
		return "", nil, err
	}
	defer done()
	return parseCursorUpdate(buf.in)
}

// parseCursorUpdate parses {"position", "expected_position"}. The second member may be absent or null.
func parseCursorUpdate(body []byte) (to string, expect *string, err error) {
	if body, err = checkJSON(body); err != nil {
		return "", nil, err
	}
	w, ok := jsonwalk.Object(body)
	if !ok {
		return "", nil, invalidField("body", "body must be a JSON object")
	}
	given := map[string]*string{}
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		field := displayName(name)
		_, duplicate := given[field]
		switch {
		case field != "position" && field != "expected_position":
			return "", nil, invalidField(field, "unknown field %s; see /docs", field)
		case duplicate:
			return "", nil, invalidField(field, "duplicate field %s", field)
		case isNull(value):
			given[field] = nil
		case !isString(value):
			return "", nil, invalidField(field, "%s must be a string", field)
		default:
			text := string(jsonwalk.Unquote(value))
			given[field] = &text
		}
	}
	if given["position"] == nil {
		return "", nil, invalidField("position", "position is required; use one returned by an append or a read")
	}
	return *given["position"], given["expected_position"], nil
}

// deleteCursor deletes a cursor.
func (srv *Server) deleteCursor(w http.ResponseWriter, c *call) error {
	if _, err := parseQuery(c.Request); err != nil {
		return err
	}
	switch condition, _, err := conditionalHeader(c.Header); {
	case err != nil:
		return err
	case condition != "":
		return invalidField(condition, "%s is not supported when deleting a cursor", condition)
	}
	if _, err := cursorsOf(c).DeleteCursor(c.Context(), &gestav1.DeleteCursorRequest{Name: c.path[0]}); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// cursorCondition returns the expected position from If-Match: "POSITION" or If-None-Match: *. The latter requires that
// the cursor does not exist, and yields an empty position.
func cursorCondition(h http.Header) (expect *string, err error) {
	name, value, err := conditionalHeader(h)
	switch {
	case err != nil || name == "":
		return nil, err
	case name == ifNoneMatch && value == "*":
		return new(string), nil
	case name == ifNoneMatch:
		return nil, invalidField(name, "invalid If-None-Match %.80q: only * is supported, which requires that the cursor does not exist", value)
	}
	positions, _ := parseTags(value)
	if len(positions) != 1 {
		return nil, invalidField(name, `invalid If-Match %.80q: use one quoted position, as in the cursor's ETag`, value)
	}
	return &positions[0], nil
}

// quotedTag formats a position as an entity tag.
func quotedTag(position string) string { return `"` + position + `"` }
