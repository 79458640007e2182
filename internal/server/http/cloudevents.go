package http

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/event"
)

// cloudEvent is a parsed CloudEvent with its subject, which is the key, and its index in the request.
type cloudEvent struct {
	key   string
	event eventwire.Event
	index int
}

// parseStructured parses a body that is a single CloudEvent in JSON.
func (req *appendRequest) parseStructured(body []byte) error {
	if len(body) == 0 || body[0] != '{' {
		return invalidField("body", "body must be a single CloudEvent (a JSON object)")
	}
	one, err := parseCloudEvent(body, "body")
	if err != nil {
		return err
	}
	return req.groupBySubject([]cloudEvent{one})
}

// parseBatch parses a body that is a JSON array of CloudEvents, which form one commit.
func (req *appendRequest) parseBatch(body []byte) error {
	list, ok := jsonwalk.List(body)
	if !ok {
		return invalidField("body", "body must be a batch of CloudEvents (a JSON array)")
	}
	var events []cloudEvent
	for {
		v, ok := list.Next()
		if !ok {
			break
		}
		field := batchField(len(events), "")
		if v[0] != '{' {
			return invalidField(field, "%s must be a CloudEvent (a JSON object)", field)
		}
		one, err := parseCloudEvent(v, field)
		if err != nil {
			return err
		}
		one.index = len(events)
		events = append(events, one)
	}
	return req.groupBySubject(events)
}

// parseCloudEvent parses one CloudEvent in JSON. Errors are attributed to field.
func parseCloudEvent(v []byte, field string) (one cloudEvent, err error) {
	if one.key, one.event, err = cloudevents.ParseJSON(v); err != nil {
		return one, invalidField(field, "%s is not a valid CloudEvent 1.0: %w", field, err)
	}
	return one, nil
}

// groupBySubject groups events by subject, preserving their order. Each subject becomes one stream of the commit.
func (req *appendRequest) groupBySubject(events []cloudEvent) error {
	var streams [][]cloudEvent
	indexOf := map[string]int{}
	for _, e := range events {
		if req.scope == scopeStream {
			if e.key != "" && e.key != req.path[1] {
				field := "subject"
				if req.format == bodyBatch {
					field = batchField(e.index, field)
				}
				return invalidField(field, "subject %.100q does not match key %.100q in the path; omit the subject, or post to /v1/topics/%s/events", e.key, req.path[1], req.path[0])
			}
			e.key = ""
		}
		i, known := indexOf[e.key]
		if !known {
			i = len(streams)
			indexOf[e.key], streams = i, append(streams, nil)
		}
		streams[i] = append(streams[i], e)
	}
	if len(streams) > 1 && req.condition.header {
		return invalidField("If-Match", "If-Match and If-None-Match apply to a single stream, but the events have %d subjects (stream keys); use /v1/commits to set an expected revision for each stream", len(streams))
	}
	req.byStream = streams
	return nil
}

// cloudCommit returns the commit for the parsed CloudEvents.
func (req *appendRequest) cloudCommit(traceparent string) *event.CommitSpec {
	spec := &event.CommitSpec{CommandID: string(req.command), NoCreate: req.noCreate, Traceparent: traceparent}
	for _, events := range req.byStream {
		s := event.AppendSpec{Topic: req.path[0], Key: events[0].key, Expect: req.condition.expect()}
		if req.scope == scopeStream {
			s.Key = req.path[1]
		}
		for i := range events {
			s.Events = append(s.Events, events[i].event)
		}
		spec.Streams = append(spec.Streams, s)
	}
	return spec
}

// parseBinary parses a CloudEvent in binary mode: the body is the event's data, and the Ce-* headers are its
// attributes. Only the type is required.
func (req *appendRequest) parseBinary(body []byte, h http.Header) error {
	if h.Get("Ce-Type") == "" {
		return invalidField("Ce-Type", "missing Ce-Type header: with Content-Type %.80q, the body is the event's data and Ce-Type is its type; to send events as JSON, use Content-Type: application/json", h.Get("Content-Type"))
	}
	line, err := headersToCloudEvent(h)
	if err != nil {
		return err
	}
	one, err := parseCloudEvent(line, "Ce-*")
	if err != nil {
		return err
	}
	if len(body) > 0 {
		if one.event.Data, one.event.ContentType, err = dataOf(body, one.event.ContentType); err != nil {
			return err
		}
	}
	return req.groupBySubject([]cloudEvent{one})
}

// dataOf returns the data and content type to store for a raw body. CloudEvents readers treat data without a content
// type as JSON, so other text gets an explicit type.
func dataOf(body []byte, declaredType string) (data []byte, contentType string, err error) {
	if data, contentType, err = jsondata.Classify(body, declaredType); err != nil {
		return nil, "", invalidField("body", "request body %w", err)
	}
	if contentType == jsondata.TypeText {
		return data, contentType, nil
	}
	return data, declaredType, nil
}

// headersToCloudEvent converts the Ce-* headers to a JSON CloudEvent without data.
func headersToCloudEvent(h http.Header) ([]byte, error) {
	line := []byte(`{"specversion":"1.0"`)
	if h.Get("Ce-Source") == "" {
		line = append(line, `,"source":"urn:gesta:unstated"`...) // package cloudevents treats this source as absent
	}
	if contentType := h.Get("Content-Type"); contentType != "" {
		line = jsonquote.Append(append(line, `,"datacontenttype":`...), contentType)
	}
	for name, values := range h {
		attr, isAttribute := strings.CutPrefix(name, "Ce-")
		attr = strings.ToLower(attr)
		switch {
		case !isAttribute:
			continue
		case len(values) > 1:
			return nil, invalidField(name, "duplicate header %.80q", name)
		case attr == "specversion" && unquoteHeader(values[0]) != "1.0":
			return nil, invalidField(name, "unsupported Ce-Specversion %.40q; use 1.0", values[0])
		case attr == "specversion" || attr == "source" && values[0] == "":
			continue
		case slices.Contains([]string{"data", "data_base64", "datacontenttype"}, attr):
			return nil, invalidField(name, "header %s is not allowed; send the data in the body and its media type in Content-Type", name)
		}
		value, err := attributeValue(name, values[0])
		if err != nil {
			return nil, err
		}
		line = jsonquote.Append(append(jsonquote.Append(append(line, ','), attr), ':'), value)
	}
	return append(line, '}'), nil
}

// attributeValue decodes a header value as the CloudEvents HTTP binding specifies (section 3.1.3.2): first unquoting,
// then percent-decoding.
func attributeValue(name, header string) (string, error) {
	value, err := url.PathUnescape(unquoteHeader(header))
	switch {
	case err != nil:
		return "", invalidField(name, "header %.80q contains a %% that is not valid percent-encoding", name)
	case !utf8.ValidString(value):
		return "", invalidField(name, "header %.80q is not valid UTF-8; percent-encode its UTF-8 bytes, as in caf%%C3%%A9", name)
	}
	return value, nil
}

// unquoteHeader unquotes a header value that consists of a single quoted-string. Quotes in any other value are literal.
func unquoteHeader(header string) string {
	if text, rest, quoted := cutQuoted(header); quoted && rest == "" {
		return text
	}
	return header
}

// cutQuoted splits a header value after its leading quoted-string (RFC 9110, section 5.6.4), and returns the unquoted
// text and the remainder.
func cutQuoted(header string) (text, rest string, quoted bool) {
	if header == "" || header[0] != '"' {
		return "", header, false
	}
	var unquoted []byte
	for i := 1; i < len(header); i++ {
		if header[i] == '"' {
			return string(unquoted), header[i+1:], true
		}
		if header[i] == '\\' {
			if i++; i == len(header) {
				break
			}
		}
		unquoted = append(unquoted, header[i])
	}
	return "", header, false
}
