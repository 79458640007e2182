package http

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// A single command has its fields in the URL and the headers, and a command of a transaction has them in a JSON object.
// Both are parsed into an entity.Request, which the gateway validates.

// parseCommandHead parses all of a single command except its payload. It returns the command's precondition.
func parseCommandHead(c *call, r *entity.Request) (expected condition, err error) {
	q, err := parseQuery(c.Request, "return_state", "state_version", "strict", "expect")
	if err != nil {
		return expected, err
	}
	*r = entity.Request{Kind: c.path[0], Key: c.path[1], Command: c.path[2], AsJSON: true}
	if r.Metadata, err = metadataOf(c.Header); err != nil {
		return expected, err
	}
	if r.ReturnState, err = q.boolean("return_state", false); err != nil {
		return expected, err
	}
	if r.Strict, err = q.boolean("strict", false); err != nil {
		return expected, err
	}
	if r.StateVersion, err = q.stateVersion(); err != nil {
		return expected, err
	}
	if !r.ReturnState {
		r.StateVersion = nil // in this API, it only selects the version of a returned state
	}
	if expected, err = expectedRevision(c, q); err != nil {
		return expected, err
	}
	r.Expected, r.Expects = expected.revision, expected.given
	r.ID, err = idempotencyKey(c.Header)
	return expected, err
}

// stateVersion returns the state_version parameter, or nil if it is absent.
func (q query) stateVersion() (*uint32, error) {
	n, err := q.integer("state_version", 0, 0, math.MaxUint32)
	if err != nil || !q.has("state_version") {
		return nil, err
	}
	version := uint32(n)
	return &version, nil
}

// parseCommandObject parses a command of a transaction from valid JSON, which r retains. It adds the entries of shared
// that the command's metadata lacks. As in package encoding/json, names match regardless of case, and the last
// duplicate wins.
func parseCommandObject(object []byte, shared []event.Pair, r *entity.Request) error {
	if isNull(object) {
		return nil
	}
	members, ok := jsonwalk.Object(object)
	if !ok {
		return invalidField("body", "invalid request body: a command must be a JSON object; see /docs")
	}
	var binary []byte
	var metadata map[string]string
	for name, value, ok := members.Next(); ok; name, value, ok = members.Next() {
		var err error
		switch strings.ToLower(string(jsonwalk.UnquoteName(name))) {
		case "kind":
			err = unmarshalString(value, &r.Kind)
		case "key":
			err = unmarshalString(value, &r.Key)
		case "command":
			err = unmarshalString(value, &r.Command)
		case "type":
			err = unmarshalString(value, &r.Payload.Type)
		case "content_type":
			err = unmarshalString(value, &r.Payload.ContentType)
		case "data":
			r.Payload.Data = value
		case "data_base64":
			binary, err = unmarshalBytes(value)
		case "expected_revision":
			r.Expects = !isNull(value)
			err = json.Unmarshal(value, &r.Expected)
		case "metadata":
			metadata, err = unmarshalValue(value, metadata)
		case "strict":
			err = json.Unmarshal(value, &r.Strict)
		default:
			err = errors.New("unknown field")
		}
		if err != nil {
			return invalidField("body", "invalid request body: %.80q: %w; see /docs", name, err)
		}
	}
	r.Metadata = mergeMetadata(shared, metadata)
	switch p := &r.Payload; {
	case p.Data != nil && binary != nil:
		return invalidField("data_base64", "data_base64 cannot be combined with data")
	case p.Data != nil && !isJSONType(p.ContentType):
		return invalidField("data", "data must be JSON, but content_type is %.80q; use data_base64", p.ContentType)
	case binary != nil:
		p.Data = binary
	}
	return nil
}

// unmarshalString is json.Unmarshal with a fast path for a string without escapes.
func unmarshalString(value []byte, s *string) error {
	if !isPlainString(value) {
		return json.Unmarshal(value, s)
	}
	*s = string(value[1 : len(value)-1])
	return nil
}

// unmarshalBytes is like unmarshalString, for base64. It returns nil only for null.
func unmarshalBytes(value []byte) ([]byte, error) {
	if !isPlainString(value) {
		return unmarshalValue[[]byte](value, nil)
	}
	return base64.StdEncoding.AppendDecode([]byte{}, value[1:len(value)-1])
}

// isPlainString reports whether a valid JSON value is a string without escapes.
func isPlainString(value []byte) bool { return isString(value) && bytes.IndexByte(value, '\\') < 0 }

// unmarshalValue returns v after unmarshaling into it, which keeps the caller's variable off the heap.
func unmarshalValue[T any](value []byte, v T) (T, error) {
	err := json.Unmarshal(value, &v)
	return v, err
}

// mergeMetadata returns the entries of own, which it modifies, and those of shared that own lacks, sorted by name.
func mergeMetadata(shared []event.Pair, own map[string]string) []event.Pair {
	if len(own) == 0 {
		return slices.Clone(shared)
	}
	for _, p := range shared {
		if _, ok := own[p.Name]; !ok {
			own[p.Name] = p.Value
		}
	}
	return sortedPairs(own)
}
