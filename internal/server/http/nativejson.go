package http

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// nativeRequest transcodes a body in the native JSON format to req.out. The body of a commit is
//
//	{"streams": [{"topic", "key", "expectation", "events"}], "guards", "conditions", "command_id", "no_create"}
//
// An append to a topic or stream has the members of its single stream in place of "streams", except for those that the
// path provides.
func (req *appendRequest) nativeRequest(body []byte) error {
	allowed := req.scope.allows()
	w, ok := jsonwalk.Object(body)
	if !ok {
		return invalidField("body", "body must be a JSON object; allowed fields: %s", allowed.names())
	}
	if req.scope == scopeCommit {
		return req.nativeCommit(w)
	}
	req.openStream()
	if err := req.nativeStream(w, allowed); err != nil {
		return err
	}
	req.out.Close()
	return nil
}

// nativeCommit transcodes the top-level object of a commit.
func (req *appendRequest) nativeCommit(w jsonwalk.Members) error {
	seen := memberSet(0)
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		m, err := req.lookupMember(&seen, scopeCommit.allows(), name)
		if err != nil {
			return err
		}
		if isNull(value) {
			continue
		}
		if m != memberStreams {
			if err := req.nativeOption(m, value); err != nil {
				return err
			}
			continue
		}
		if err := req.nativeStreams(value); err != nil {
			return err
		}
	}
	return nil
}

// nativeStreams transcodes the "streams" array of a commit.
func (req *appendRequest) nativeStreams(v []byte) error {
	list, ok := jsonwalk.List(v)
	if !ok {
		return invalidField("streams", "streams must be an array")
	}
	for req.stream = 0; ; req.stream++ {
		one, ok := list.Next()
		if !ok {
			req.stream = -1
			return nil
		}
		w, ok := jsonwalk.Object(one)
		if !ok {
			return req.invalidField("", "must be an object")
		}
		req.openStream()
		if err := req.nativeStream(w, memberTopic|memberKey|memberExpectation|memberEvents); err != nil {
			return err
		}
		req.out.Close()
	}
}

// nativeStream transcodes the members of one stream, and any request-level members in the same object.
func (req *appendRequest) nativeStream(w jsonwalk.Members, allowed memberSet) error {
	seen := memberSet(0)
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		m, err := req.lookupMember(&seen, allowed, name)
		if err != nil {
			return err
		}
		if isNull(value) {
			continue
		}
		if err := req.nativeMember(m, value); err != nil {
			return err
		}
	}
	return nil
}

// nativeMember transcodes the value of member m of a stream object.
func (req *appendRequest) nativeMember(m memberSet, value []byte) error {
	switch m {
	case memberTopic:
		return req.nativeString(1, "topic", value)
	case memberKey:
		return req.nativeString(2, "key", value)
	case memberExpectation:
		x, ok := parseExpectation(value)
		if !ok {
			return req.invalidField("expectation", `has invalid value %.60s; use a revision, "any", "none" or "exists"`, value)
		}
		if req.condition.given {
			return req.invalidField("expectation", "cannot be combined with If-Match or If-None-Match")
		}
		req.out.Expect(x.expect().ToProto())
		return nil
	case memberEvents:
		return req.nativeEvents(value)
	}
	return req.nativeOption(m, value)
}

// nativeOption parses a member that applies to the whole request.
func (req *appendRequest) nativeOption(m memberSet, value []byte) error {
	if m == memberGuards {
		req.guards = value // transcoded last, outside the stream
		return nil
	}
	if m == memberConditions {
		req.conditions = value
		return nil
	}
	if m == memberCommandID {
		if !isString(value) {
			return invalidField("command_id", "command_id must be a string")
		}
		return req.setCommand("command_id", jsonwalk.Unquote(value))
	}
	noCreate, err := strconv.ParseBool(string(value))
	if err != nil || len(value) < len("true") {
		return invalidField("no_create", "no_create must be true or false")
	}
	req.noCreate = req.noCreate || noCreate
	return nil
}

// nativeGuards transcodes the "guards" array, whose elements have a stream's members except for the events.
func (req *appendRequest) nativeGuards() error {
	if req.guards == nil {
		return nil
	}
	list, ok := jsonwalk.List(req.guards)
	if !ok {
		return invalidField("guards", "guards must be an array")
	}
	guard := appendRequest{call: req.call, out: req.out, event: -1, inGuards: true}
	defer func() { req.out = guard.out }()
	for one, ok := list.Next(); ok; one, ok = list.Next() {
		w, ok := jsonwalk.Object(one)
		if !ok {
			return guard.invalidField("", "must be an object")
		}
		guard.out.Open(5, true)
		if err := guard.nativeStream(w, memberTopic|memberKey|memberExpectation); err != nil {
			return err
		}
		guard.out.Close()
		guard.stream++
	}
	return nil
}

// nativeString transcodes a JSON string to the given field number of the current message.
func (req *appendRequest) nativeString(number uint32, name string, value []byte) error {
	if !isString(value) {
		return req.invalidField(name, "must be a string, not %.60s", value)
	}
	text := jsonwalk.Unquote(value)
	req.out.Part(number, &text)
	return nil
}

// nativeEvents transcodes the "events" array of a stream.
func (req *appendRequest) nativeEvents(v []byte) error {
	list, ok := jsonwalk.List(v)
	if !ok {
		return req.invalidField("events", "must be an array")
	}
	for req.event = 0; ; req.event++ {
		one, ok := list.Next()
		if !ok {
			req.event = -1
			return nil
		}
		w, ok := jsonwalk.Object(one)
		if !ok {
			return req.invalidField("", "must be an object")
		}
		req.out.OpenAbout(4, typicalStreamBytes)
		if err := req.nativeEvent(w); err != nil {
			return err
		}
		req.out.Close()
	}
}

// nativeEvent transcodes one event. It handles the data last, because its meaning depends on the content type.
func (req *appendRequest) nativeEvent(w jsonwalk.Members) error {
	var data, contentType []byte
	seen := memberSet(0)
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		m, err := req.lookupMember(&seen, membersOfEvent, name)
		if err != nil {
			return err
		}
		if m == memberData {
			data = value
			continue
		}
		if isNull(value) {
			seen &^= m
			continue
		}
		if m == memberContentType && isString(value) {
			contentType = jsonwalk.Unquote(value)
		}
		if err := req.nativeEventMember(m, value); err != nil {
			return err
		}
	}
	if seen&(memberData|memberDataBase64) == memberData|memberDataBase64 {
		return req.invalidField("data_base64", "cannot be combined with data")
	}
	if data == nil {
		return nil
	}
	if isString(data) && !isJSONType(string(contentType)) { // the data is the string's content
		if data = jsonwalk.Unquote(data); !utf8.Valid(data) {
			return req.invalidField("data", "contains an unpaired UTF-16 surrogate")
		}
	}
	req.out.Part(5, &data)
	return nil
}

// isJSONType reports whether a content type denotes JSON. The empty type does.
func isJSONType(contentType string) bool { return contentType == "" || jsondata.IsType(contentType) }

// mediaType returns a content type in lowercase and without parameters.
func mediaType(contentType string) string {
	media, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// nativeEventMember transcodes the value of member m of an event. The numbers are the event's Protobuf field numbers.
func (req *appendRequest) nativeEventMember(m memberSet, v []byte) error {
	switch m {
	case memberID:
		return req.nativeString(1, "id", v)
	case memberType:
		return req.nativeString(2, "type", v)
	case memberContentType:
		return req.nativeString(4, "content_type", v)
	case memberSource:
		return req.nativeString(7, "source", v)
	case memberSchemaVersion:
		version, err := strconv.ParseUint(string(v), 10, 32)
		if err != nil {
			return req.invalidField("schema_version", "must be an integer from 0 to 4294967295, got %.40s", v)
		}
		wire.Number(&req.out, 3, &version)
		return nil
	case memberTime:
		return req.nativeTime(v)
	case memberMetadata:
		return req.nativeMetadata(v)
	case memberTags:
		return req.nativeTags(v)
	}
	return req.nativeBase64(v)
}

// nativeTime transcodes an event's time to a google.protobuf.Timestamp.
func (req *appendRequest) nativeTime(v []byte) error {
	if !isString(v) {
		return req.invalidField("time", "must be a string like 2006-01-02T15:04:05Z")
	}
	t, err := cloudevents.ParseTime(string(jsonwalk.Unquote(v)))
	if err != nil {
		return req.invalidField("time", "%w", err)
	}
	seconds, nanos := t.Unix(), t.Nanosecond()
	req.out.Open(6, true)
	wire.Number(&req.out, 1, &seconds)
	wire.Number(&req.out, 2, &nanos)
	req.out.Close()
	return nil
}

// nativeBase64 decodes "data_base64" into the event's data.
func (req *appendRequest) nativeBase64(v []byte) error {
	if !isString(v) {
		return req.invalidField("data_base64", "must be a string")
	}
	text, err := jsonwalk.Unquote(v), error(nil)
	req.out.Encoded(5, base64.StdEncoding.DecodedLen(len(text)), func(dst []byte) []byte {
		dst, err = base64.StdEncoding.AppendDecode(dst, text)
		return dst
	})
	if err != nil {
		return req.invalidField("data_base64", "is not valid base64 (standard alphabet, with padding): %w", err)
	}
	return nil
}

// nativeMetadata transcodes an event's metadata, which is an object of strings.
func (req *appendRequest) nativeMetadata(v []byte) error {
	w, ok := jsonwalk.Object(v)
	if !ok {
		return req.invalidField("metadata", "must be an object of strings")
	}
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		if !isString(value) {
			return req.invalidField("metadata", "entry %.80q must be a string", name)
		}
		name, value = jsonwalk.UnquoteName(name), jsonwalk.Unquote(value)
		req.out.Open(8, true)
		req.out.Part(1, &name)
		req.out.Part(2, &value)
		req.out.Close()
	}
	return nil
}

// nativeTags transcodes an event's tags, which are an array of strings.
func (req *appendRequest) nativeTags(v []byte) error {
	list, ok := jsonwalk.List(v)
	if !ok {
		return req.invalidField("tags", "must be an array of strings")
	}
	for i := 0; ; i++ {
		tag, ok := list.Next()
		if !ok {
			return nil
		}
		if !isString(tag) {
			return req.invalidField("tags["+strconv.Itoa(i)+"]", "must be a string")
		}
		tag = jsonwalk.Unquote(tag)
		req.out.Part(9, &tag)
	}
}

// memberSet is a bit set of the JSON object members (keys) that an append request can contain. It is used to detect
// unknown and duplicate keys without allocating.
type memberSet uint32

const (
	memberStreams memberSet = 1 << iota
	memberCommandID
	memberNoCreate
	memberTopic
	memberKey
	memberExpectation
	memberEvents
	memberID
	memberType
	memberSchemaVersion
	memberContentType
	memberData
	memberDataBase64
	memberTime
	memberSource
	memberMetadata
	memberTags
	memberGuards
	memberConditions

	membersOfEvent = memberID | memberType | memberSchemaVersion | memberContentType | memberData | memberDataBase64 | memberTime |
		memberSource | memberMetadata | memberTags
)

// memberNames maps each JSON key to its bit.
var memberNames = map[string]memberSet{
	"streams":        memberStreams,
	"command_id":     memberCommandID,
	"no_create":      memberNoCreate,
	"topic":          memberTopic,
	"key":            memberKey,
	"expectation":    memberExpectation,
	"events":         memberEvents,
	"guards":         memberGuards,
	"conditions":     memberConditions,
	"id":             memberID,
	"type":           memberType,
	"schema_version": memberSchemaVersion,
	"content_type":   memberContentType,
	"data":           memberData,
	"data_base64":    memberDataBase64,
	"time":           memberTime,
	"source":         memberSource,
	"metadata":       memberMetadata,
	"tags":           memberTags,
}

// names returns the members of the set as a sorted, comma-separated list.
func (m memberSet) names() string {
	var names []string
	for name, one := range memberNames {
		if m&one != 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// lookupMember returns the bit for the JSON object member with the given name, and adds it to seen. It rejects members
// that are duplicated or not allowed here.
func (req *appendRequest) lookupMember(seen *memberSet, allowed memberSet, name []byte) (memberSet, error) {
	m := memberNames[string(jsonwalk.UnquoteName(name))] & allowed
	switch {
	case m == 0:
		return 0, req.invalidField(displayName(name), "is not a known field; allowed fields: %s", allowed.names())
	case *seen&m != 0:
		return 0, req.invalidField(displayName(name), "is specified more than once")
	}
	*seen |= m
	return m, nil
}

// displayName unquotes and truncates a member name for use in an error message.
func displayName(name []byte) string {
	const limit = 80
	name = jsonwalk.UnquoteName(name)
	return strings.ToValidUTF8(string(name[:min(len(name), limit)]), "")
}

// invalidField returns an Invalid error for a field at the current parse position, named as in package event.
func (req *appendRequest) invalidField(name, format string, args ...any) error {
	field := req.fieldPath(name)
	return errs.New(errs.Invalid, "%s "+format, append([]any{field}, args...)...).With("field", field)
}
