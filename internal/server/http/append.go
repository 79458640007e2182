package http

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/event"
)

// scope is the target that the path of an append names: a stream, a topic or neither.
type scope uint8

const (
	scopeStream scope = iota // the path names the topic and the key
	scopeTopic               // the path names the topic
	scopeCommit              // the body names the streams
)

// allows returns the JSON keys that the top-level object of a body may have in this scope.
func (s scope) allows() memberSet {
	switch s {
	case scopeCommit:
		return memberStreams | memberGuards | memberConditions | memberCommandID | memberNoCreate
	case scopeStream:
		return memberExpectation | memberEvents | memberGuards | memberConditions | memberCommandID | memberNoCreate
	}
	return memberKey | memberExpectation | memberEvents | memberGuards | memberConditions | memberCommandID | memberNoCreate
}

// Content types with a special meaning. A body of any other type is event data.
const (
	typeJSON       = "application/json"
	typeCloudEvent = "application/cloudevents+json"
	typeCloudBatch = "application/cloudevents-batch+json"
)

// bodyFormat is the format of an append request's body.
type bodyFormat uint8

const (
	bodyNative     bodyFormat = iota // native JSON
	bodyStructured                   // one CloudEvent in JSON
	bodyBatch                        // a JSON array of CloudEvents
	bodyBinary                       // one CloudEvent whose data is the body and whose attributes are headers
)

// appendRequest is an append being parsed. Native JSON is transcoded to the wire encoding of gesta.v1.AppendRequest,
// which package event decodes. CloudEvents are parsed into Go values.
type appendRequest struct {
	*call
	scope      scope
	format     bodyFormat
	condition  condition  // from the headers
	command    []byte     // command ID; empty if there is none
	noCreate   bool       // fail instead of creating a missing topic
	guards     []byte     // the JSON value of "guards"; nil if there is none
	conditions []byte     // likewise for "conditions"
	out        wire.Codec // receives the transcoded native JSON

	// Indexes of the stream and event being parsed, used in field names of errors; -1 outside a stream or event.
	stream, event int
	inGuards      bool // stream is the index of a guard
	// byStream holds the CloudEvents of each stream, so that errors can name an event by its index in the request.
	byStream [][]cloudEvent
}

// appendStream serves an append to the stream that the path names.
func (srv *Server) appendStream(w http.ResponseWriter, c *call) error {
	return srv.append(w, c, scopeStream)
}

// appendTopic serves an append to the topic that the path names. The body provides the key.
func (srv *Server) appendTopic(w http.ResponseWriter, c *call) error {
	return srv.append(w, c, scopeTopic)
}

// appendCommit serves an atomic append to the streams that the body lists.
func (srv *Server) appendCommit(w http.ResponseWriter, c *call) error {
	return srv.append(w, c, scopeCommit)
}

// append parses an append request, commits it and writes the outcome.
func (srv *Server) append(w http.ResponseWriter, c *call, s scope) error {
	buf := newScratch()
	defer buf.free()
	q := appendRequest{call: c, scope: s, out: wire.Write(buf.out[:0]), event: -1}
	if s == scopeCommit {
		q.stream = -1
	}
	done, err := srv.readBody(w, c, buf)
	if err != nil {
		return err
	}
	defer done()
	commit, err := q.decode(buf.in)
	buf.out = q.out.Bytes()
	if err != nil {
		return q.translateError(err)
	}
	if commit == nil {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	if len(q.condition.oneOf) > 0 {
		s := &commit.Streams[0]
		if err := q.condition.choose(c, s.Topic, s.Key); err != nil {
			return err
		}
		s.Expect.Revision = q.condition.revision
	}
	outcome, created, err := c.gw.Append(c.Context(), c.caller, commit)
	if err != nil {
		if q.condition.header && errs.CodeOf(err) == errs.Conflict && isStreamConflict(commit, err) {
			return withStatus(http.StatusPreconditionFailed, "precondition failed", err)
		}
		return err
	}
	buf.out = writeAppendResponse(w, buf.out[:0], commit, &outcome, created)
	return nil
}

// isStreamConflict reports whether a conflict is that of a stream's expectation, and not of a guard or a condition.
func isStreamConflict(commit *event.Commit, err error) bool {
	details := errs.As(err).Details
	return details[event.ConditionDetail] == "" && !slices.ContainsFunc(commit.Guards, func(g event.Append) bool {
		return string(g.Topic) == details["topic"] && string(g.Key) == details["key"]
	})
}

// decode builds the commit. It returns nil for an empty batch of CloudEvents, which is valid.
func (req *appendRequest) decode(body []byte) (*event.Commit, error) {
	if err := req.parseHeaders(); err != nil {
		return nil, err
	}
	if err := req.parseBody(body); err != nil {
		return nil, err
	}
	if req.format == bodyBatch && len(req.byStream) == 0 {
		return nil, event.CheckTopic(req.path[0])
	}
	traceparent := req.Header.Get("Traceparent")
	if req.format != bodyNative {
		return event.New(req.cloudCommit(traceparent), req.gw.Limits(), rand.Text)
	}
	if err := req.nativeGuards(); err != nil {
		return nil, err
	}
	if err := req.nativeConditions(); err != nil {
		return nil, err
	}
	req.out.EndAppend(string(req.command), req.noCreate, false)
	return event.DecodeTraced(req.out.Bytes(), req.gw.Limits(), rand.Text, traceparent)
}

// parseHeaders sets the condition, format and options of the request from its headers and query.
func (req *appendRequest) parseHeaders() (err error) {
	if req.condition, err = headerCondition(req.Header); err != nil {
		return err
	}
	if req.scope == scopeCommit && req.condition.given {
		return invalidField("If-Match", "If-Match and If-None-Match apply to a single stream, but a commit can have several; set each stream's expectation in the body")
	}
	if req.URL.RawQuery != "" {
		values, err := parseQuery(req.Request, "no_create")
		if err != nil {
			return err
		}
		if req.noCreate, err = values.boolean("no_create", false); err != nil {
			return err
		}
	}
	req.format, err = req.detectFormat()
	if err == nil && len(req.Header["Idempotency-Key"]) > 0 {
		err = req.setIdempotencyKey()
	}
	return err
}

// detectFormat determines the body's format from the headers.
func (req *appendRequest) detectFormat() (bodyFormat, error) {
	f := bodyBinary
	switch contentType := req.Header.Get("Content-Type"); mediaType(contentType) {
	case typeCloudEvent:
		f = bodyStructured
	case typeCloudBatch:
		f = bodyBatch
	case typeJSON:
		if _, isData := req.Header["Ce-Type"]; !isData {
			f = bodyNative
		}
	}
	if err := checkEncoding(req.Header); err != nil {
		return f, err
	}
	if req.scope == scopeCommit && f != bodyNative {
		return f, withStatus(http.StatusUnsupportedMediaType, "unsupported media type", invalidField("Content-Type", "unsupported Content-Type %.80q; a commit must be %s", req.Header.Get("Content-Type"), typeJSON))
	}
	return f, nil
}

// checkEncoding rejects a body with a Content-Encoding other than identity.
func checkEncoding(h http.Header) error {
	encoding := h.Get("Content-Encoding")
	if encoding == "" || encoding == "identity" {
		return nil
	}
	return withStatus(http.StatusUnsupportedMediaType, "unsupported media type", invalidField("Content-Encoding", "unsupported Content-Encoding %.40q; send the body uncompressed", encoding))
}

// setIdempotencyKey uses the Idempotency-Key header as the command ID.
func (req *appendRequest) setIdempotencyKey() error {
	key, err := idempotencyKey(req.Header)
	if err != nil {
		return err
	}
	return req.setCommand("Idempotency-Key", []byte(key))
}

// setCommand sets the command ID, which deduplicates retries. It rejects an ID that differs from one already set, and
// attributes the error to field.
func (req *appendRequest) setCommand(field string, id []byte) error {
	if len(req.command) > 0 && string(req.command) != string(id) {
		return invalidField(field, "Idempotency-Key and command_id differ; set only one")
	}
	req.command = id
	return nil
}

// parseBody parses the body according to req.format.
func (req *appendRequest) parseBody(body []byte) error {
	if req.format == bodyBinary {
		return req.parseBinary(body, req.Header)
	}
	body, err := checkJSON(body)
	if err != nil {
		return err
	}
	if req.format == bodyNative {
		return req.nativeRequest(body) // transcoded in place, without a struct per element
	}
	if err := cost.CheckJSON(body, cost.MaxMessage, "data"); err != nil {
		return errs.As(err).With("field", "body")
	}
	if req.format == bodyStructured {
		return req.parseStructured(body)
	}
	return req.parseBatch(body)
}

// typicalStreamBytes is the estimated encoded size of one stream in a request.
const typicalStreamBytes = 512

// openStream starts encoding a stream with the values from the path and headers. req.out.Close ends it.
func (req *appendRequest) openStream() {
	if req.scope == scopeCommit {
		req.out.BeginStream("", "", wire.Expectation{}, typicalStreamBytes)
		return
	}
	key := ""
	if req.scope == scopeStream {
		key = req.path[1]
	}
	req.out.BeginStream(req.path[0], key, req.condition.expect().ToProto(), typicalStreamBytes)
}

// fieldPath returns the full name of a field at the current parse position, in the format of package event.
func (req *appendRequest) fieldPath(name string) string {
	var path string
	if req.inGuards {
		path = "guards[" + strconv.Itoa(req.stream) + "]"
	} else if req.stream >= 0 {
		path = "streams[" + strconv.Itoa(req.stream) + "]"
	}
	if req.event >= 0 {
		path += ".events[" + strconv.Itoa(req.event) + "]"
	}
	switch {
	case path == "":
		return name
	case name == "":
		return path
	}
	return path + "." + name
}

// translateError rewrites an error about a field of gesta.v1.AppendRequest to name the corresponding field of the body.
func (req *appendRequest) translateError(err error) error {
	e := errs.As(err)
	field := e.Details["field"]
	name := req.requestFieldName(field)
	if name == field || req.format == bodyNative && req.scope == scopeCommit {
		return err
	}
	return errfield.Rename(e, name)
}

// requestFieldName maps a field path of gesta.v1.AppendRequest to its name in the HTTP request.
func (req *appendRequest) requestFieldName(field string) string {
	rest, inStream := strings.CutPrefix(field, "streams[")
	if !inStream {
		if field == "streams" && req.scope != scopeCommit {
			return "body"
		}
		return field
	}
	number, rest, _ := strings.Cut(rest, "]")
	stream, _ := strconv.Atoi(number)
	name := strings.TrimPrefix(rest, ".")
	if req.format == bodyNative {
		return orBody(name)
	}
	return req.cloudEventFieldName(stream, name)
}

// cloudEventFieldName returns the name of a stream's field in terms of the CloudEvent that it came from.
func (req *appendRequest) cloudEventFieldName(stream int, name string) string {
	var eventAt int
	if _, err := fmt.Sscanf(name, "events[%d]", &eventAt); err == nil {
		_, name, _ = strings.Cut(name, "]")
		name = strings.TrimPrefix(name, ".")
	}
	if stream >= len(req.byStream) || eventAt >= len(req.byStream[stream]) {
		return orBody(name)
	}
	at := req.byStream[stream][eventAt].index
	if attr, ok := cloudAttributes[name]; ok && (name != "key" || req.scope == scopeTopic) {
		name = attr
	}
	switch {
	case req.format == bodyBatch && name != "topic" && name != "key":
		return batchField(at, name)
	case req.format == bodyBinary && name == "datacontenttype":
		return "Content-Type"
	case req.format == bodyBinary && (name == "data" || name == ""):
		return "body"
	case req.format == bodyBinary && name != "topic" && name != "key":
		return "Ce-" + strings.ToUpper(name[:1]) + name[1:]
	}
	return orBody(name)
}

// cloudAttributes maps event fields to their CloudEvents attributes, where the names differ.
var cloudAttributes = map[string]string{"content_type": "datacontenttype", "schema_version": "gestaschemaversion", "key": "subject"}

// batchField returns the field name of an attribute of the i-th event in a batch.
func batchField(i int, name string) string {
	field := "[" + strconv.Itoa(i) + "]"
	if name != "" {
		field += "." + name
	}
	return field
}

// orBody returns name, or "body" if name is empty.
func orBody(name string) string {
	if name == "" {
		return "body"
	}
	return name
}

// jsonHeader is a shared Content-Type value, which saves an allocation per response.
var jsonHeader = []string{typeJSON}

// writeAppendResponse writes the outcome of a commit. It builds the body in dst and returns that buffer for reuse.
func writeAppendResponse(w http.ResponseWriter, dst []byte, commit *event.Commit, o *event.Outcome, created []string) []byte {
	dst = append(dst, `{"streams":[`...)
	for i := range commit.Streams {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendOutcome(dst, &commit.Streams[i], &o.Streams[i])
	}
	dst = append(dst, `],"position":"`...)
	dst = o.Position.Append(dst)
	dst = strconv.AppendBool(append(dst, `","repeated":`...), o.Duplicate)
	for i, name := range created {
		if i == 0 {
			dst = append(dst, `,"created_topics":[`...)
		} else {
			dst = append(dst, ',')
		}
		dst = jsonquote.Append(dst, name)
	}
	if len(created) > 0 {
		dst = append(dst, ']')
	}
	if o.Interleaved {
		dst = append(dst, `,"overtaken":true`...)
	}
	dst = append(dst, "}\n"...)
	h := w.Header()
	h["Content-Type"] = jsonHeader
	status := http.StatusCreated
	if o.Duplicate {
		status = http.StatusOK
	}
	if len(commit.Streams) == 1 {
		s := &o.Streams[0]
		h["Etag"] = []string{etag(s.LastRevision)}
		h["Location"] = []string{streamPath(commit.Streams[0].Topic, commit.Streams[0].Key) + "?from=" + strconv.FormatUint(s.FirstRevision, 10)}
	}
	w.WriteHeader(status)
	_, _ = w.Write(dst) // a write error means that the client is gone
	return dst
}

// streamPath returns the URL path from which a stream can be read.
func streamPath(topic, key []byte) string {
	escaped := url.PathEscape(string(key))
	if escaped == "." || escaped == ".." {
		escaped = strings.ReplaceAll(escaped, ".", "%2E") // clients would otherwise resolve it as a dot segment
	}
	return "/v1/streams/" + string(topic) + "/" + escaped + "/events"
}

// appendOutcome appends a JSON object with the revisions and offsets that one stream's events received.
func appendOutcome(dst []byte, s *event.Append, o *event.StreamOutcome) []byte {
	dst = jsonquote.Append(append(dst, `{"topic":`...), string(s.Topic))
	dst = jsonquote.Append(append(dst, `,"key":`...), string(s.Key))
	dst = strconv.AppendUint(append(dst, `,"first_revision":`...), o.FirstRevision, 10)
	dst = strconv.AppendUint(append(dst, `,"last_revision":`...), o.LastRevision, 10)
	dst = strconv.AppendUint(append(dst, `,"first_offset":`...), o.FirstOffset, 10)
	dst = strconv.AppendUint(append(dst, `,"last_offset":`...), o.LastOffset, 10)
	return append(dst, '}')
}
