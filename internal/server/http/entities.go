package http

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Entities is the part of the gateway that the entity routes use.
type Entities interface {
	ExecuteOne(context.Context, gateway.Caller, *entity.Call) (entity.Outcome, error)
	Transact(context.Context, gateway.Caller, *gateway.Transaction) error
	State(ctx context.Context, caller gateway.Caller, q *gateway.StateQuery) (entity.Outcome, error)
	States(context.Context, gateway.Caller, *gateway.StatesQuery) (gateway.States, error)
	DeleteEntity(context.Context, gateway.Caller, *gateway.Deletion) (event.Outcome, error)
}

// entities returns Options.Entities, or the gateway if that is nil.
func (srv *Server) entities(c *call) Entities {
	if srv.opts.Entities != nil {
		return srv.opts.Entities
	}
	return c.gw
}

// payloadJSON is a payload in a response. JSON data is embedded unchanged, and other data is base64-encoded.
type payloadJSON struct {
	Type        string          `json:"type,omitempty"`
	Version     uint32          `json:"version,omitempty"`
	ContentType string          `json:"content_type"`
	Data        json.RawMessage `json:"data,omitempty"`
	DataBase64  []byte          `json:"data_base64,omitempty"`
}

// newPayloadJSON converts a reply or state to its form in a response. version is 0 for a reply.
func newPayloadJSON(p event.Payload, version uint32) *payloadJSON {
	v := &payloadJSON{Type: p.Type, Version: version, ContentType: p.ContentType}
	if v.ContentType == "" {
		v.ContentType = typeJSON
	}
	if isJSONType(v.ContentType) {
		v.Data = jsondata.Value(p.Data)
	}
	if v.Data == nil {
		v.DataBase64 = p.Data
	}
	return v
}

// stateOf converts a state to its form in a response. It returns nil for nil.
func stateOf(s *event.State) *payloadJSON {
	if s == nil {
		return nil
	}
	return newPayloadJSON(s.Payload, s.Version)
}

// executeResponse is the response to a command.
type executeResponse struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Revision uint64       `json:"revision"`
	Position string       `json:"position,omitempty"`
	Events   int          `json:"events"`
	Repeated bool         `json:"repeated"`
	Reply    *payloadJSON `json:"reply,omitempty"`
	State    *payloadJSON `json:"state,omitempty"`
	// Overtaken reports an interleaved write to a Kafka-backed topic; see entity.Outcome.
	Overtaken bool `json:"overtaken,omitempty"`
}

// execute sends a command to an entity and writes the outcome.
func (srv *Server) execute(w http.ResponseWriter, c *call) error {
	req := &entity.Call{}
	expected, err := parseCommandHead(c, &req.Request)
	if err != nil {
		return err
	}
	if err := checkEncoding(c.Header); err != nil {
		return err
	}
	buf := newScratch()
	defer buf.free()
	done, err := srv.readBody(w, c, buf)
	if err != nil {
		return err
	}
	defer done()
	if req.Payload, err = payloadOf(c, buf.in); err != nil {
		return err
	}
	o, err := srv.entities(c).ExecuteOne(c.Context(), c.caller, req)
	if err != nil {
		return expected.mapConflict(err)
	}
	a := executeResponse{Kind: req.Kind, Key: req.Key, Revision: o.Revision, Events: o.Events, Repeated: o.Repeated, State: stateOf(o.State), Overtaken: o.Overtaken}
	if o.Position.Shard != 0 {
		a.Position = o.Position.String()
	}
	if o.Reply != nil {
		a.Reply = newPayloadJSON(*o.Reply, 0)
	}
	w.Header().Set("ETag", etag(o.Revision))
	respond(w, http.StatusOK, a)
	return nil
}

// payloadOf returns the body as a command's payload, which is JSON unless Content-Type specifies otherwise. It copies
// the data, because the command may be decided after the request has ended.
func payloadOf(c *call, body []byte) (event.Payload, error) {
	p := event.Payload{ContentType: c.Header.Get("Content-Type"), Type: c.Header.Get("Gesta-Type")}
	if len(body) == 0 {
		return p, nil
	}
	data, _, err := jsondata.Classify(body, cmp.Or(p.ContentType, typeJSON))
	if err != nil {
		return p, invalidField("body", "request body %w", err)
	}
	p.Data = bytes.Clone(data)
	return p, nil
}

// expectedRevision parses If-Match, If-None-Match or the expect parameter, which is a revision, "none" or "any".
func expectedRevision(c *call, q query) (x condition, err error) {
	if x, err = headerCondition(c.Header); err == nil {
		err = x.choose(c, []byte(c.path[0]), []byte(c.path[1]))
	}
	if err != nil {
		return x, err
	}
	switch {
	case x.given && q.has("expect"):
		return x, invalidField("expect", "expect cannot be combined with If-Match or If-None-Match")
	case x.given && !x.exact && c.Header.Get(ifMatch) != "":
		return x, invalidField(ifMatch, `If-Match: * is not supported for entities; use a revision such as "5"`)
	case !q.has("expect") || q.text("expect") == "any":
		return x, nil
	case q.text("expect") == "none":
		return condition{given: true}, nil
	}
	n, err := strconv.ParseUint(q.text("expect"), 10, 64)
	if err != nil {
		return x, invalidField("expect", "invalid expect %.40q: must be a revision, none or any", q.text("expect"))
	}
	return condition{given: true, exact: true, revision: n}, nil
}

// mapConflict turns a conflict into status 412 if the condition came from a header.
func (cond condition) mapConflict(err error) error {
	if cond.header && errs.CodeOf(err) == errs.Conflict {
		return withStatus(http.StatusPreconditionFailed, "precondition failed", err)
	}
	return err
}

// idempotencyKey returns the Idempotency-Key header, or "" if it is absent. The value is either a structured field
// string (RFC 9651), whose parameters are ignored, or an unquoted string.
func idempotencyKey(h http.Header) (string, error) {
	keys := h["Idempotency-Key"]
	if len(keys) == 0 {
		return "", nil
	}
	key := keys[0]
	if text, rest, quoted := cutQuoted(key); quoted && (rest == "" || rest[0] == ';') {
		key = text
	}
	if len(keys) > 1 || key == "" {
		return "", invalidField("Idempotency-Key", "Idempotency-Key must have exactly one non-empty value")
	}
	return key, nil
}

// eventOnlyHeaders lists the attributes that apply to events but not to commands.
var eventOnlyHeaders = []string{"Ce-Id", "Ce-Source", "Ce-Type", "Ce-Subject", "Ce-Time", "Ce-Gestatags", "Ce-Gestaschemaversion"}

// metadataOf returns a command's metadata. It consists of the Ce-* headers that would be event metadata in CloudEvents
// binary mode, and the caller's traceparent unless those headers set one.
func metadataOf(h http.Header) (pairs []event.Pair, err error) {
	m := map[string]string{}
	if t := eventwire.CheckTraceparent(h.Get("Traceparent")); t != "" {
		m[eventwire.Traceparent] = t
	}
	ceHeaders := http.Header{"Ce-Type": {"command"}}
	for name, values := range h {
		if slices.Contains(eventOnlyHeaders, name) {
			return nil, invalidField(name, "%s is an event attribute and is not allowed on a command; use Ce-* headers only for metadata such as Ce-Actor, and Idempotency-Key for the command ID", name)
		}
		if strings.HasPrefix(name, "Ce-") {
			ceHeaders[name] = values
		}
	}
	if len(ceHeaders) > 1 {
		line, err := headersToCloudEvent(ceHeaders)
		if err != nil {
			return nil, err
		}
		one, err := parseCloudEvent(line, "Ce-*")
		if err != nil {
			return nil, err
		}
		maps.Copy(m, one.event.Metadata)
	}
	return sortedPairs(m), nil
}

// sortedPairs returns metadata sorted by name.
func sortedPairs(m map[string]string) (pairs []event.Pair) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		pairs = append(pairs, event.Pair{Name: name, Value: m[name]})
	}
	return pairs
}

// stateResponse is the response to a state query.
type stateResponse struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Revision uint64       `json:"revision"`
	Position string       `json:"position,omitempty"`
	State    *payloadJSON `json:"state"`

	Warnings     []string `json:"warnings,omitempty"`
	WarningCodes []string `json:"warning_codes,omitempty"`
}

// entityState returns an entity's current state, or its state at the given revision or point.
func (srv *Server) entityState(w http.ResponseWriter, c *call) error {
	q, err := parseQuery(c.Request, "revision", "at", "state_version")
	if err != nil {
		return err
	}
	req := &gateway.StateQuery{Kind: c.path[0], Key: c.path[1], At: event.Point{Kind: event.End}, JSON: true}
	if req.StateVersion, err = q.stateVersion(); err != nil {
		return err
	}
	switch {
	case q.has("revision") && q.has("at"):
		return invalidField("at", "revision and at are mutually exclusive")
	case q.has("revision"):
		if req.Revision, err = strconv.ParseUint(q.text("revision"), 10, 64); err != nil || req.Revision == 0 {
			return invalidField("revision", "invalid revision %.40q: must be a positive integer", q.text("revision"))
		}
	case q.has("at"):
		if req.At, err = event.ParsePoint(q.text("at"), true); err != nil {
			return err
		}
	}
	o, err := srv.entities(c).State(c.Context(), c.caller, req)
	if err != nil {
		return err
	}
	a := stateResponse{Kind: req.Kind, Key: req.Key, Revision: o.Revision, State: stateOf(o.State)}
	a.Warnings, a.WarningCodes = notice.Split(req.Warnings)
	if o.Position.Shard != 0 {
		a.Position = o.Position.String()
	}
	w.Header().Set("ETag", etag(o.Revision))
	if fresh, err := checkPreconditions(w, c.Header); !fresh {
		return err
	}
	respond(w, http.StatusOK, a)
	return nil
}

// deleteEntity deletes an entity by appending a tombstone.
func (srv *Server) deleteEntity(w http.ResponseWriter, c *call) error {
	q, err := parseQuery(c.Request, "expect")
	if err != nil {
		return err
	}
	expected, err := expectedRevision(c, q)
	if err != nil {
		return err
	}
	req := &gateway.Deletion{Kind: c.path[0], Key: c.path[1], Expected: expected.revision, HasExpected: expected.given}
	if req.Metadata, err = metadataOf(c.Header); err != nil {
		return err
	}
	if req.ID, err = idempotencyKey(c.Header); err != nil {
		return err
	}
	o, err := srv.entities(c).DeleteEntity(c.Context(), c.caller, req)
	if err != nil {
		return expected.mapConflict(err)
	}
	last := o.Streams[0].LastRevision
	w.Header().Set("ETag", etag(last))
	respond(w, http.StatusOK, executeResponse{Kind: req.Kind, Key: req.Key, Revision: last, Position: o.Position.String(), Events: 1, Repeated: o.Duplicate})
	return nil
}
