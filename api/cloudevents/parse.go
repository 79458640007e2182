package cloudevents

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// ErrMalformed is wrapped by the errors for input that is not a valid CloudEvent 1.0.
var ErrMalformed = errors.New("malformed CloudEvent")

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
}

// ParseJSON parses one CloudEvent 1.0 in JSON, and returns its subject as the stream's key. Although CloudEvents
// requires an id, a missing one is left empty for the caller to derive. The result shares no memory with line. Errors
// wrap ErrMalformed.
func ParseJSON(line []byte) (key string, e eventwire.Event, err error) {
	p := parser{}
	if err := p.parse(line); err != nil {
		return "", e, err
	}
	return p.key, p.event, nil
}

// ParseRecorded is like ParseJSON, for lines written by MarshalJSON. It also returns the fields needed to import a
// history: State, and Begins with its Revision.
func ParseRecorded(line []byte) (eventwire.Recorded, error) {
	p := parser{history: true}
	if err := p.parse(line); err != nil {
		return eventwire.Recorded{}, err
	}
	r := eventwire.Recorded{Event: p.event, Key: p.key, State: p.state, Begins: p.begins}
	if p.begins {
		r.Revision = p.revision
	}
	return r, nil
}

func (p *parser) parse(line []byte) error {
	line, err := jsondata.Parse(line)
	if err != nil {
		return malformed("the line %w", err)
	}
	p.seen = make(map[string]bool, 12)
	if err := members(line, p.member); err != nil {
		return err
	}
	return p.finish()
}

// parser collects the attributes of one event.
type parser struct {
	key   string
	event eventwire.Event
	seen  map[string]bool
	data  []byte   // raw JSON value; its interpretation depends on the content type
	typed []string // names of attributes that are not strings

	history  bool // whether to parse the fields below
	begins   bool
	revision uint64
	state    *eventwire.State
}

func (p *parser) member(name string, value []byte) (err error) {
	if p.seen[name] {
		return malformed("duplicate attribute %s", name)
	}
	if string(value) == "null" && name != attrData {
		return nil // null means unset
	}
	p.seen[name] = true
	switch name {
	case attrData:
		p.data = value
	case attrDataBase64:
		p.event.Data, err = parseBase64(value)
	case attrTopic, attrRevision, attrOffset, attrRecorded, attrBegins, attrState, attrCommitEnd:
		if p.history { // otherwise ignore them, as they describe another log
			err = p.historyAttribute(name, value)
		}
	case attrSchemaVersion:
		var v uint64
		v, err = parseUint(name, value, 32)
		p.event.SchemaVersion = uint32(v)
	case attrTags:
		err = parseEmbedded(name, value, &p.event.Tags)
	case attrMetadata:
		err = p.others(value)
	default:
		err = p.attribute(name, value)
	}
	return err
}

// historyAttribute parses an attribute that is used only when importing a history.
func (p *parser) historyAttribute(name string, value []byte) (err error) {
	switch name {
	case attrRevision:
		p.revision, err = parseUint(name, value, 64)
	case attrBegins:
		p.begins = string(value) == "true"
	case attrState:
		var s writtenState
		if err = parseEmbedded(name, value, &s); err == nil {
			p.state = &eventwire.State{Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data}
		}
	}
	return err
}

func (p *parser) attribute(name string, value []byte) error {
	text, isString, err := scalar(name, value)
	if err != nil {
		return err
	}
	to := p.field(name)
	switch {
	case to == nil && name != attrSpecVersion && name != attrTime:
		p.set(metadataName(name), text)
		if !isString && !hasType(name, text) && isLiteral(text) {
			p.typed = append(p.typed, name)
		}
		return nil
	case !isString:
		return malformed("%s must be a string, not %.40s", name, value)
	case name == attrSpecVersion && text != "1.0":
		return malformed("specversion is %.40q; only 1.0 is supported", text)
	case name == attrSpecVersion:
		return nil
	case name == attrTime:
		return p.time(text)
	}
	*to = text
	return nil
}

// field returns the destination of a string attribute, or nil if it has no field of its own.
func (p *parser) field(attr string) *string {
	switch attr {
	case attrID:
		return &p.event.ID
	case attrSource:
		return &p.event.Source
	case attrType:
		return &p.event.Type
	case attrSubject:
		return &p.key
	case attrContentType:
		return &p.event.ContentType
	}
	return nil
}

func (p *parser) set(name, value string) {
	if p.event.Metadata == nil {
		p.event.Metadata = map[string]string{}
	}
	p.event.Metadata[name] = value
}

func (p *parser) time(text string) error {
	t, err := ParseTime(text)
	if err != nil {
		return malformed("time %w", err)
	}
	if p.event.Time = t.UTC(); p.event.Time.IsZero() {
		return malformed("time %s is the zero time; omit the attribute", text)
	}
	return nil
}

func (p *parser) others(value []byte) error {
	var others map[string]string
	if err := parseEmbedded(attrMetadata, value, &others); err != nil {
		return err
	}
	for name, v := range others {
		p.set(name, v)
	}
	return nil
}

func missing(name string) error {
	return malformed("%s is missing: a line must be a CloudEvent 1.0 with specversion, source and type", name)
}

// finish checks the required attributes and decodes the data.
func (p *parser) finish() error {
	for _, name := range []string{attrSpecVersion, attrSource, attrType} {
		if !p.seen[name] {
			return missing(name)
		}
	}
	switch {
	case p.event.Type == "":
		return malformed("type is empty")
	case p.event.Source == "":
		return malformed("source is empty")
	case p.seen[attrData] && p.seen[attrDataBase64]:
		return malformed("data and data_base64 are mutually exclusive")
	case isPlaceholderSource(p.event.Source):
		p.event.Source = ""
	}
	if _, given := p.event.Metadata[eventwire.AttributeTypes]; !given && len(p.typed) > 0 {
		slices.Sort(p.typed)
		p.set(eventwire.AttributeTypes, strings.Join(p.typed, " "))
	}
	if !p.seen[attrData] {
		return nil
	}
	return p.setData()
}

func (p *parser) setData() error {
	if isJSON(p.event.ContentType) || p.data[0] != '"' {
		p.event.Data = bytes.Clone(p.data)
		return nil
	}
	text, _, err := scalar(attrData, p.data)
	p.event.Data = []byte(text)
	return err
}

func parseBase64(value []byte) ([]byte, error) {
	text, isString, err := scalar(attrDataBase64, value)
	if err != nil {
		return nil, err
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil || !isString {
		return nil, malformed("data_base64 is not base64")
	}
	return data, nil
}

// parseUint parses an unsigned integer, which may be quoted.
func parseUint(name string, value []byte, bits int) (uint64, error) {
	text, _, err := scalar(name, value)
	if err != nil {
		return 0, err
	}
	v, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return 0, malformed("%s %.40q is not a number from 0 to %d", name, text, uint64(1)<<bits-1)
	}
	return v, nil
}

// parseEmbedded unmarshals JSON that is either embedded in a string or given directly.
func parseEmbedded(name string, value []byte, to any) error {
	if value[0] == '"' {
		var text string
		if err := json.Unmarshal(value, &text); err != nil {
			return malformed("%s: %v", name, err)
		}
		value = []byte(text)
	}
	if err := json.Unmarshal(value, to); err != nil {
		return malformed("%s: %v", name, err)
	}
	return nil
}

// scalar returns the text of a string, number or boolean.
func scalar(name string, value []byte) (text string, isString bool, err error) {
	switch value[0] {
	case '{', '[':
		return "", false, malformed("%s must be a string, a number or a boolean, not %.40s", name, value)
	case '"':
		unquoted := jsonwalk.Unquote(value)
		if !utf8.Valid(unquoted) {
			return "", false, malformed("%s contains an unpaired surrogate", name)
		}
		return string(unquoted), true, nil
	}
	return string(value), false, nil
}
