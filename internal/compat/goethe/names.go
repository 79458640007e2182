package goethe

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// SharedTopic is the topic that stores all Goethe topics whose names are invalid in Gesta, with the name as the stream
// key.
const SharedTopic = "goethe"

// streamOf returns the Gesta topic and key that store a Goethe topic.
func streamOf(topic string) (name, key string) {
	if event.CheckTopic(topic) == nil {
		return topic, ""
	}
	return SharedTopic, topic
}

// cursorPrefix starts the name of every consumer cursor.
const cursorPrefix = "goethe."

// cursorOf returns the cursor name for a consumer and topic. It uses a hash if the combined name is too long.
func cursorOf(consumer, topic string) string { return nameOf(cursorPrefix, consumer, topic) }

// groupOf returns the name of a shared consumer's subscription, and of the topic and source that feed it.
func groupOf(consumer, topic string) string { return nameOf("goethe-shared.", consumer, topic) }

func nameOf(prefix, consumer, topic string) string {
	name := prefix + escape(consumer) + "." + escape(topic)
	if event.CheckTopic(name) == nil {
		return name
	}
	sum := sha256.Sum256([]byte(strconv.Itoa(len(consumer)) + " " + consumer + topic))
	return prefix + hex.EncodeToString(sum[:])
}

// escape keeps lowercase letters, digits and hyphens, and encodes any other byte as an underscore and two hex digits.
func escape(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' {
			b.WriteByte(c)
			continue
		}
		b.WriteByte('_')
		b.WriteString(hex.EncodeToString([]byte{c}))
	}
	return b.String()
}

// parseCursorName is the inverse of cursorOf. It returns false for hashed names and for other cursors.
func parseCursorName(cursor string) (consumer, topic string, ok bool) {
	rest, ours := strings.CutPrefix(cursor, cursorPrefix)
	one, other, whole := strings.Cut(rest, ".")
	if !ours || !whole {
		return "", "", false
	}
	consumer, whole = unescape(one)
	topic, ok = unescape(other)
	return consumer, topic, ok && whole
}

func unescape(s string) (string, bool) {
	parts := strings.Split(s, "_")
	b := []byte(parts[0])
	for _, p := range parts[1:] {
		if len(p) < 2 {
			return "", false
		}
		c, err := hex.DecodeString(p[:2])
		if err != nil {
			return "", false
		}
		b = append(append(b, c...), p[2:]...)
	}
	return string(b), true
}
