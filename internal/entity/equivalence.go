package entity

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// equivalent reports whether two states may be encodings of the same value. It is more lenient than SameData, because an
// audit must not report a correct application: it ignores the order of arrays, which may be sets, the notation of
// numbers and the offsets of times. States that it cannot decode may always be equal, since their encoding is unknown.
func (k *KindConfig) equivalent(a, b *event.State) bool {
	if bytes.Equal(a.Data, b.Data) {
		return true
	}
	x, okX := k.canonicalJSON(a)
	y, okY := k.canonicalJSON(b)
	return !okX || !okY || x == y
}

// canonicalJSON returns a text that is the same for equivalent states. ok is false if the state is neither JSON nor a
// described Protobuf message.
func (k *KindConfig) canonicalJSON(s *event.State) (text string, ok bool) {
	p := s.Payload
	if !k.Schema.Has(p.Type) {
		p.Type = k.State // the message may have been renamed
	}
	p = payloadAsJSON(k.Schema, p, false)
	var value any
	if !isJSON(p.ContentType) || json.Unmarshal(p.Data, &value) != nil {
		return "", false
	}
	return canonicalValue(value), true
}

// canonicalValue formats a decoded JSON value with the members of its objects and arrays sorted.
func canonicalValue(value any) string {
	var parts []string
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			parts = append(parts, strconv.Quote(name)+":"+canonicalValue(member))
		}
	case []any:
		for _, element := range value {
			parts = append(parts, canonicalValue(element))
		}
	case string:
		if t, err := time.Parse(time.RFC3339, value); err == nil {
			value = t.UTC().Format(time.RFC3339Nano)
		}
		return strconv.Quote(value)
	case nil:
	default:
		text, _ := json.Marshal(value) // it is a decoded scalar
		return string(text)
	}
	slices.Sort(parts)
	return "(" + strings.Join(parts, ",") + ")" // null equals an empty collection, which decoding may not distinguish
}
