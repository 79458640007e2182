// Package jsondata normalizes JSON input and detects the content type of unlabeled data.
//
// It accepts JSON with a byte order mark, in UTF-16 (identified by its mark), and with any whitespace. The output is
// UTF-8 without a mark, and is otherwise not reformatted. Bytes that are invalid in their encoding are rejected, never
// replaced.
//
// Error messages such as "is not valid UTF-8: …" are meant to follow a subject, for example "the data" or a file name.
//
// The package does not enforce size limits.
package jsondata

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"strings"
	"unicode/utf8"
)

// The content types that Classify assigns to unlabeled data.
const (
	TypeJSON  = "application/json"
	TypeText  = "text/plain"
	TypeBytes = "application/octet-stream"
)

// IsType reports whether a content type denotes JSON. It returns false for the empty string.
func IsType(contentType string) bool {
	if contentType == TypeJSON {
		return true
	}
	media := mediaType(contentType)
	return media == TypeJSON || media == "text/json" || strings.HasSuffix(media, "+json")
}

func mediaType(contentType string) string {
	media, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// Parse validates a JSON document and returns it in UTF-8 without a byte order mark.
func Parse(data []byte) ([]byte, error) {
	text, err := Text(data)
	if err != nil {
		return nil, err
	}
	if !Valid(text) {
		return nil, invalidJSON(text)
	}
	return text, nil
}

// Classify returns the data to store and its content type. A declared type is authoritative: JSON must be valid, and
// text must match its charset. Without one, data is treated as JSON if it is valid JSON or its first non-whitespace
// character is { or [. Other text is text/plain, and anything else is binary. Empty data gets no content type.
func Classify(data []byte, declared string) (kept []byte, contentType string, err error) {
	switch {
	case IsType(declared):
		kept, err = Parse(data)
		return kept, declared, err
	case declared != "":
		if isUnicode(declared) && !utf8.Valid(data) {
			data, err = Text(data)
		}
		return data, declared, err
	case len(data) == 0:
		return data, "", nil
	}
	text, err := Text(data)
	switch {
	case err == nil && Valid(text):
		return text, TypeJSON, nil
	case beginsLikeJSON(data):
		_, err = Parse(data)
		return nil, "", err
	case err != nil:
		return data, TypeBytes, nil
	case utf8.Valid(data):
		return data, TypeText, nil // plain text keeps its byte order mark
	}
	return text, TypeText, nil
}

// isUnicode reports whether a content type denotes UTF-8 text. It excludes other charsets, and formats whose documents
// declare their own.
func isUnicode(contentType string) bool {
	media, parameters, _ := mime.ParseMediaType(contentType)
	switch media {
	case "text/html", "text/xml", "text/css":
		return false
	}
	charset := strings.ToLower(parameters["charset"])
	return strings.HasPrefix(media, "text/") && (charset == "" || charset == "utf-8" || charset == "us-ascii")
}

// beginsLikeJSON reports whether the first non-whitespace character is { or [, in any supported encoding.
func beginsLikeJSON(data []byte) bool {
	for _, mark := range [][]byte{bomUTF8, bomUTF16LE, bomUTF16BE} {
		data = bytes.TrimPrefix(data, mark)
	}
	data = bytes.TrimLeft(data, " \t\r\n\x00")
	return len(data) > 0 && (data[0] == '{' || data[0] == '[')
}

// invalidJSON returns an error that locates the syntax error in text.
func invalidJSON(text []byte) error {
	if len(bytes.TrimSpace(text)) == 0 {
		return errors.New("is not valid JSON: it is empty")
	}
	err := json.Unmarshal(text, new(json.RawMessage))
	var wrong *json.SyntaxError
	if !errors.As(err, &wrong) {
		return fmt.Errorf("is not valid JSON: %w", err)
	}
	before := text[:max(wrong.Offset-1, 0)]
	location := fmt.Sprintf("column %d", utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])+1)
	if lines := bytes.Count(before, []byte("\n")); lines > 0 {
		location = fmt.Sprintf("line %d, %s", lines+1, location)
	}
	return fmt.Errorf("is not valid JSON: %s: %w", location, wrong)
}
