package importcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// A line without an ID gets one that depends on all lines before it. After an edit, the later lines therefore have new
// IDs, and only their content shows that they were imported. Content alone is not proof, because another file may
// contain an identical line that is a new event, so --on-duplicate decides.
//
// The import counts the stored events with generated IDs by content. Each line with the same content claims one of
// them. A line is a suspected duplicate if it claims one although its ID was not found.
//
// Erased events cannot be compared, so every line for a stream that ends in an erasure is a suspected duplicate.

// generatedID matches the IDs that an import generates.
var generatedID = regexp.MustCompile(`^(line|row)-\d+-[0-9a-f]{32}(-\d+)?$`)

// checksContent reports whether a line must be compared with the stored events by content.
func (im *importer) checksContent(l *parsedLine) bool {
	return im.hadEvents && l.hadNoID && im.onDuplicate != "import"
}

// countStored counts the events of a stream that have generated IDs, and records whether the stream ends in an erasure.
// It must finish before the import appends a line without an ID to the stream.
func (im *importer) countStored(key string) error {
	if im.streams.isEmpty(key) {
		return nil
	}
	r := im.server.Read(im.ctx, client.StreamScope(im.topic, key), client.ReadOptions{})
	defer r.Close()
	for erased := false; ; {
		e, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && erased:
			_, err = im.counts.add("erased "+key, 1)
			return err
		case errors.Is(err, io.EOF), client.CodeOf(err) == client.CodeNotFound:
			return nil
		case err == nil && generatedID.MatchString(e.ID):
			err = im.countEvent(key, &e.Event)
		}
		if err != nil {
			return err
		}
		erased = isErasure(&e.Event)
	}
}

// countEvent counts a stored event that has a generated ID.
func (im *importer) countEvent(key string, e *client.Event) error {
	if e.ContentType == "application/protobuf" {
		im.protobuf.needed.Store(true)
	}
	entries := []string{im.contentOf(key, e)}
	if im.checksRowVersions() {
		entries = append(entries, rowEntry(key, e), rowVersionEntry(key, e))
	}
	for _, entry := range entries {
		if _, err := im.counts.add(entry, 1); err != nil {
			return err
		}
	}
	return nil
}

// skipsDuplicate reports whether a line is a suspected duplicate that must be skipped, or returns the error that stops
// the import at it. known is true if the line's ID was found.
func (im *importer) skipsDuplicate(l *parsedLine, known bool) (bool, error) {
	if !im.checksContent(l) || known && !generatedID.MatchString(l.event.ID) {
		return false, nil
	}
	claimed, err := im.claim(l)
	if err != nil || known {
		return false, err
	}
	if !claimed {
		return im.skipsErased(l)
	}
	if im.onDuplicate == "skip" {
		im.count(func(t *Totals) { t.Known++ })
		return true, nil
	}
	const text = "line %d of %s: an earlier import wrote an identical event to %s/%s, from another file or another version of this file"
	return false, command.WithHint(errs.New(errs.Conflict, text, l.number, im.source.name, im.topic, l.key),
		"if the file was edited or overlaps an earlier one, pass --on-duplicate skip to import only the lines that are missing",
		"if the line is a new event, pass --on-duplicate import")
}

// claim claims a stored event that has a line's content, as written or as Protobuf, and reports whether there was one.
func (im *importer) claim(l *parsedLine) (bool, error) {
	unclaimed, err := im.counts.add(im.contentOf(l.key, &l.event), -1)
	if err != nil || unclaimed > 0 {
		return unclaimed > 0, err
	}
	encoded, err := im.asProtobuf(l.event)
	if encoded == nil {
		return false, err
	}
	unclaimed, err = im.counts.add(im.contentOf(l.key, encoded), -1)
	return unclaimed > 0, err
}

// contentOf returns a text that is equal for events with the same key and content, regardless of their IDs and of how
// their JSON is formatted. In a table, 12 equals "12", because an edit can change the inferred type of a column.
func (im *importer) contentOf(key string, e *client.Event) string {
	data := e.Data
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	if json.Valid(data) && decoder.Decode(&value) == nil {
		data, _ = json.Marshal(normalizeNumbers(value, im.rows != nil)) // a decoded value can be encoded
	}
	return fmt.Sprintf("event %q %q %q %s %d %q %q %s", key, e.Type, e.Source, e.Time.UTC(), e.SchemaVersion, e.Tags, e.Metadata, data)
}

// normalizeNumbers applies normalizeNumber to all numbers in a decoded JSON value, and converts them to strings if
// asText is true.
func normalizeNumbers(value any, asText bool) any {
	switch v := value.(type) {
	case json.Number:
		if asText {
			return normalizeNumber(string(v))
		}
		return json.Number(normalizeNumber(string(v)))
	case []any:
		for i := range v {
			v[i] = normalizeNumbers(v[i], asText)
		}
	case map[string]any:
		for name := range v {
			v[name] = normalizeNumbers(v[name], asText)
		}
	}
	return value
}
