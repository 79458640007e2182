package cloudevents

import (
	"bytes"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonwalk"
)

// members calls each for every member of a valid JSON object, with the raw bytes of its value. encoding/json would need
// a map for this, which hides duplicate names.
func members(line []byte, each func(name string, value []byte) error) error {
	w, ok := jsonwalk.Object(bytes.TrimSpace(line))
	if !ok {
		return malformed("the line is not a JSON object; batches are not supported, put one event on each line")
	}
	for name, value, ok := w.Next(); ok; name, value, ok = w.Next() {
		text, err := nameOf(name)
		if err != nil {
			return err
		}
		if err := each(text, value); err != nil {
			if !has(line, attrSpecVersion) {
				return missing(attrSpecVersion) // not a CloudEvent at all
			}
			return err
		}
	}
	return nil
}

// nameOf decodes the escapes in an unquoted member name.
func nameOf(name []byte) (text string, err error) {
	text = string(jsonwalk.UnquoteName(name))
	if !utf8.ValidString(text) {
		return "", malformed("an attribute name contains an unpaired surrogate")
	}
	return text, nil
}

// has reports whether an object has a member with the given unescaped name.
func has(line []byte, name string) bool {
	w, _ := jsonwalk.Object(bytes.TrimSpace(line))
	for found, _, ok := w.Next(); ok; found, _, ok = w.Next() {
		if string(found) == name {
			return true
		}
	}
	return false
}
