package http

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/cost"
	"github.com/gesta-db/gesta/internal/errs"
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
		return memberStreams | memberCommandID | memberNoCreate
	case scopeStream:
		return memberExpectation | memberEvents | memberCommandID | memberNoCreate
	}
	return memberKey | memberExpectation | memberEvents | memberCommandID | memberNoCreate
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
	scope     scope
	format    bodyFormat
	condition condition  // from the headers
	command   []byte     // command ID; empty if there is none
	noCreate  bool       // fail instead of creating a missing topic
	out       wire.Codec // receives the transcoded native JSON

	// Indexes of the stream and event being parsed, used in field names of errors; -1 outside a stream or event.
	stream, event int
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
		if q.condition.header && errs.CodeOf(err) == errs.Conflict {
			return withStatus(http.StatusPreconditionFailed, "precondition failed", err)
		}
		return err
	}
	buf.out = writeAppendResponse(w, buf.out[:0], commit, &outcome, created)
	return nil
}

// decode builds the commit. It returns nil for an empty batch of CloudEvents, which is valid.
func (q *appendRequest) decode(body []byte) (*event.Commit, error) {
	if err := q.parseHeaders(); err != nil {
		return nil, err
	}
	if err := q.parseBody(body); err != nil {
		return nil, err
	}
	if q.format == bodyBatch && len(q.byStream) == 0 {
		return nil, event.CheckTopic(q.path[0])
	}
	traceparent := q.Header.Get("Traceparent")
	if q.format != bodyNative {
		return event.New(q.cloudCommit(traceparent), q.gw.Limits(), rand.Text)
	}
	q.out.EndAppend(string(q.command), q.noCreate, false)
	return event.DecodeTraced(q.out.Bytes(), q.gw.Limits(), rand.Text, traceparent)
}

// parseHeaders sets the condition, format and options of the request from its headers and query.
func (q *appendRequest) parseHeaders() (err error) {
	if q.condition, err = headerCondition(q.Header); err != nil {
		return err
	}
	if q.scope == scopeCommit && q.condition.given {
		return invalidField("If-Match", "If-Match and If-None-Match apply to a single stream, but a commit can have several; set each stream's expectation in the body")
	}
	if q.URL.RawQuery != "" {
		values, err := parseQuery(q.Request, "no_create")
		if err != nil {
			return err
		}
		if q.noCreate, err = values.boolean("no_create", false); err != nil {
			return err
		}
	}
	q.format, err = q.detectFormat()
	if err == nil && len(q.Header["Idempotency-Key"]) > 0 {
		err = q.setIdempotencyKey()
	}
	return err
}

// detectFormat determines the body's format from the headers.
func (q *appendRequest) detectFormat() (bodyFormat, error) {
	f := bodyBinary
	switch contentType := q.Header.Get("Content-Type"); mediaType(contentType) {
	case typeCloudEvent:
		f = bodyStructured
	case typeCloudBatch:
		f = bodyBatch
	case typeJSON:
		if _, isData := q.Header["Ce-Type"]; !isData {
			f = bodyNative
		}
	}
	if err := checkEncoding(q.Header); err != nil {
		return f, err
	}
	if q.scope == scopeCommit && f != bodyNative {
		return f, withStatus(http.StatusUnsupportedMediaType, "unsupported media type", invalidField("Content-Type", "unsupported Content-Type %.80q; a commit must be %s", q.Header.Get("Content-Type"), typeJSON))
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
func (q *appendRequest) setIdempotencyKey() error {
	key, err := idempotencyKey(q.Header)
	if err != nil {
		return err
	}
	return q.setCommand("Idempotency-Key", []byte(key))
}

// setCommand sets the command ID, which deduplicates retries. It rejects an ID that differs from one already set, and
// attributes the error to field.
func (q *appendRequest) setCommand(field string, id []byte) error {
	if len(q.command) > 0 && string(q.command) != string(id) {
		return invalidField(field, "Idempotency-Key and command_id differ; set only one")
	}
	q.command = id
	return nil
}

// parseBody parses the body according to q.format.
func (q *appendRequest) parseBody(body []byte) error {
	if q.format == bodyBinary {
		return q.parseBinary(body, q.Header)
	}
	body, err := checkJSON(body)
	if err != nil {
		return err
	}
	if q.format == bodyNative {
		return q.nativeRequest(body) // transcoded in place, without a struct per element
	}
	if err := cost.CheckJSON(body, cost.MaxMessage, "data"); err != nil {
		return errs.As(err).With("field", "body")
	}
	if q.format == bodyStructured {
		return q.parseStructured(body)
	}
	return q.parseBatch(body)
}

// typicalStreamBytes is the estimated encoded size of one stream in a request.
const typicalStreamBytes = 512

// openStream starts encoding a stream with the values from the path and headers. q.out.Close ends it.
func (q *appendRequest) openStream() {
	if q.scope == scopeCommit {
		q.out.BeginStream("", "", wire.Expectation{}, typicalStreamBytes)
		return
	}
	key := ""
	if q.scope == scopeStream {
		key = q.path[1]
	}
	q.out.BeginStream(q.path[0], key, q.condition.expect().OnWire(), typicalStreamBytes)
}

// fieldPath returns the full name of a field at the current parse position, in the format of package event.
func (q *appendRequest) fieldPath(name string) string {
	var path string
	if q.stream >= 0 {
		path = "streams[" + strconv.Itoa(q.stream) + "]"
	}
	if q.event >= 0 {
		path += ".events[" + strconv.Itoa(q.event) + "]"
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
func (q *appendRequest) translateError(err error) error {
	e := errs.As(err)
	field := e.Details["field"]
	name := q.requestFieldName(field)
	if name == field || q.format == bodyNative && q.scope == scopeCommit {
		return err
	}
	translated := e.With("field", name)
	if rest, named := strings.CutPrefix(e.Message, field); named {
		translated.Message = name + rest
	}
	return translated
}

// requestFieldName maps a field path of gesta.v1.AppendRequest to its name in the HTTP request.
func (q *appendRequest) requestFieldName(field string) string {
	rest, inStream := strings.CutPrefix(field, "streams[")
	if !inStream {
		if field == "streams" && q.scope != scopeCommit {
			return "body"
		}
		return field
	}
	number, rest, _ := strings.Cut(rest, "]")
	stream, _ := strconv.Atoi(number)
	name := strings.TrimPrefix(rest, ".")
	if q.format == bodyNative {
		return orBody(name)
	}
	return q.cloudName(stream, name)
}

// cloudName returns the name of a stream's field in terms of the CloudEvent that it came from.
func (q *appendRequest) cloudName(stream int, name string) string {
	var eventAt int
	if _, err := fmt.Sscanf(name, "events[%d]", &eventAt); err == nil {
		_, name, _ = strings.Cut(name, "]")
		name = strings.TrimPrefix(name, ".")
	}
	if stream >= len(q.byStream) || eventAt >= len(q.byStream[stream]) {
		return orBody(name)
	}
	at := q.byStream[stream][eventAt].index
	if attr, ok := cloudAttributes[name]; ok && (name != "key" || q.scope == scopeTopic) {
		name = attr
	}
	switch {
	case q.format == bodyBatch && name != "topic" && name != "key":
		return batchField(at, name)
	case q.format == bodyBinary && name == "datacontenttype":
		return "Content-Type"
	case q.format == bodyBinary && (name == "data" || name == ""):
		return "body"
	case q.format == bodyBinary && name != "topic" && name != "key":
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
	dst = strconv.AppendBool(append(dst, `","repeated":`...), o.Repeated)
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
	if o.Overtaken {
		dst = append(dst, `,"overtaken":true`...)
	}
	dst = append(dst, "}\n"...)
	h := w.Header()
	h["Content-Type"] = jsonHeader
	status := http.StatusCreated
	if o.Repeated {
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
