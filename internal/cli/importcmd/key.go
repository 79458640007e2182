package importcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// keyFrom computes the stream key of an imported event.
type keyFrom func(subject string, e *client.Event) (string, error)

// dataPath returns the field path of a --key-from value of the form data.FIELD, or nil for any other value.
func dataPath(s string) []string {
	if path, ok := strings.CutPrefix(s, "data."); ok && path != "" {
		return strings.Split(path, ".")
	}
	return nil
}

// parseKeyFrom parses --key-from: subject, none, another attribute of the event, or data.FIELD[.FIELD…].
func parseKeyFrom(s string) (keyFrom, error) {
	if path := dataPath(s); path != nil {
		return func(_ string, e *client.Event) (string, error) { return textAt(path, e, "key") }, nil
	}
	switch s {
	case "subject":
		return func(subject string, _ *client.Event) (string, error) { return subject, nil }, nil
	case "none":
		return func(string, *client.Event) (string, error) { return "", nil }, nil
	case "source":
		return func(_ string, e *client.Event) (string, error) { return nonEmpty(e.Source, "key", s) }, nil
	case "type":
		return func(_ string, e *client.Event) (string, error) { return e.Type, nil }, nil
	case "id":
		return func(_ string, e *client.Event) (string, error) { return nonEmpty(e.ID, "key", s) }, nil
	case "", "data", "time", "specversion", "datacontenttype", "dataschema":
		return nil, errs.New(errs.Invalid, "invalid --key-from %q: must be subject, none, source, type, id, an extension attribute or data.FIELD", s)
	}
	return keyFromExtension(s), nil
}

// keyFromExtension returns a keyFrom that uses a CloudEvents extension attribute.
func keyFromExtension(name string) keyFrom {
	return func(_ string, e *client.Event) (string, error) {
		key, ok := e.Metadata[name]
		if !ok {
			return "", errs.New(errs.Invalid, "cannot determine the key: the event has no attribute %q", name).With("field", name)
		}
		return nonEmpty(key, "key", name)
	}
}

// textAt returns the string, number or boolean at path in the JSON payload. purpose is "key" or "ID".
func textAt(path []string, e *client.Event, purpose string) (string, error) {
	name := "data." + strings.Join(path, ".")
	value, err := valueAt(path, e)
	if err != nil {
		return "", errs.New(errs.Invalid, "cannot determine the %s: %s is missing, or is not a string or number", purpose, name).With("field", name)
	}
	if value[0] != '"' {
		return normalizeNumber(string(value)), nil
	}
	text := jsonwalk.Unquote(value)
	if !utf8.Valid(text) {
		return "", errs.New(errs.Invalid, "cannot determine the %s: %s contains an unpaired surrogate", purpose, name).With("field", name)
	}
	return nonEmpty(string(text), purpose, name)
}

// nonEmpty returns a key or ID that was taken from the named field, or an error if it is blank.
func nonEmpty(value, purpose, name string) (string, error) {
	if strings.TrimSpace(value) == "" {
		return "", errs.New(errs.Invalid, "cannot determine the %s: %s has no value", purpose, name).With("field", name)
	}
	return value, nil
}

var errNoScalar = errors.New("missing, or not a string or number")

// valueAt returns the raw JSON of the string, number or boolean at path in an event's payload.
func valueAt(path []string, e *client.Event) (json.RawMessage, error) {
	value := json.RawMessage(e.Data)
	for _, field := range path {
		var object map[string]json.RawMessage
		if json.Unmarshal(value, &object) != nil {
			return nil, errNoScalar
		}
		value = object[field]
	}
	value = bytes.TrimSpace(value)
	if len(value) == 0 || value[0] == '{' || value[0] == '[' || string(value) == "null" {
		return nil, errNoScalar
	}
	return value, nil
}

// maxExponent limits the exponents that normalizeNumber expands. No realistic key has more digits.
const maxExponent = 64

// normalizeNumber rewrites a number without an exponent or redundant zeros, so that 1001, 1001.0 and 1.001e3 all select
// the same stream. It loses no precision. Input that is not a number is returned unchanged.
func normalizeNumber(text string) string {
	rest, negative := strings.CutPrefix(text, "-")
	mantissa, power, _ := strings.Cut(strings.ToLower(rest), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.Atoi(cmp.Or(power, "0"))
	if err != nil || max(exponent, -exponent) > maxExponent || strings.Trim(whole+fraction, "0123456789") != "" {
		return text
	}
	digits := strings.Repeat("0", max(0, -exponent)) + whole + fraction + strings.Repeat("0", max(0, exponent))
	point := max(0, -exponent) + len(whole) + exponent
	whole, fraction = strings.TrimLeft(digits[:point], "0"), strings.TrimRight(digits[point:], "0")
	plain := cmp.Or(whole, "0")
	if fraction != "" {
		plain += "." + fraction
	}
	if negative && plain != "0" {
		return "-" + plain
	}
	return plain
}
